// The classic ways in which a replicated service fails. Each pattern consists of ordinary faults that start at one activity.
import type { NodeId } from '../../../runtime/actor/address.js';
import type { Random } from '../../../runtime/ports.js';
import type { NodePlan } from '../../setup.js';
import { mayCrash, pickOne } from '../draws.js';
import type { FaultParams } from '../fault-entry.js';
import type { FaultPalette } from '../palette.js';
import type { FaultTarget, PlannedFault } from '../plan.js';
import { isAimed } from './activity.js';

/** What is known at the activity that starts a pattern. */
export interface Scene {
  readonly random: Random;
  readonly palette: FaultPalette;
  /** The node that acted. */
  readonly self: NodePlan;
  /** The other end of its socket. */
  readonly peer: NodeId | undefined;
  /** The latest leader of each Raft group. */
  readonly leaders: readonly NodeId[];
  /** The longest TTL that the lease store has granted, or 0. */
  readonly ttlMs: number;
  /** The delay of a timer that the node has just set, which is probably the timeout of its request. */
  readonly timeoutMs: number | undefined;
  readonly phaseLeftMs: number;
}

type Part = Omit<PlannedFault, 'at'> & { readonly forMs: number };
/** Returns no faults if the pattern does not fit the scene. */
type Pattern = (scene: Scene) => readonly Part[];

/** The moments at which patterns start: before a write, during a call to another node, and at a response. */
export type Moment = 'write' | 'call' | 'response';

/** Some seeds only stop the holders of leases and the leaders, only make requests time out, or only depose leaders. */
export type Focus = 'holder' | 'timeout' | 'leader';

const PATTERN_NAMES = Object.freeze([
  'cut-off',
  'late-replies',
  'late-writes',
  'leader-crash',
  'long-pause',
  'lost-response',
  'restart',
  'short-pause',
  'stale-leader',
] as const);
type PatternName = (typeof PATTERN_NAMES)[number];

/** The pattern of each fault that a run has aimed at a service. A fault's name is that of its pattern and a number. */
export function patternsOf(faults: readonly PlannedFault[]): readonly string[] {
  const names = faults.filter(isAimed).map(({ name }) => name.replace(/-\d+$/, ''));
  return names.filter((name) => PATTERN_NAMES.includes(name as PatternName));
}

const LONG_SCALES_MS = Object.freeze([3_000, 6_000, 15_000, 45_000]);
const TIMEOUT_SCALES_MS = Object.freeze([600, 1_500, 3_000, 6_000, 12_000]);
/** After a lease has expired, the next holder needs some time to take over and to write. */
const TAKEOVER_MS = 1_000;
/** Time for an election, and for the requests that went to the old leader to time out and be repeated. */
const FAILOVER_MS = 6_000;

/** Long enough for a lease to pass to another node. The TTL of a lease that the service implements itself is unknown. */
function drawLeaseMs(scene: Scene): number {
  const { random, ttlMs } = scene;
  if (ttlMs > 0 && random.between(0, 3) > 0) return TAKEOVER_MS + random.between(ttlMs, 2 * ttlMs);
  return drawAtScale(scene, LONG_SCALES_MS);
}

function drawAtScale({ random, phaseLeftMs }: Scene, scalesMs: readonly number[]): number {
  const scaleMs = pickOne(
    random,
    scalesMs.filter((ms, index) => index === 0 || ms <= 2 * phaseLeftMs),
  );
  return random.between(scaleMs / 2, scaleMs);
}

/** Long enough for a request to time out, and often short enough for its caller to keep a lease. */
function drawTimeoutMs(scene: Scene): number {
  const { random, timeoutMs } = scene;
  if (timeoutMs !== undefined && random.between(0, 3) > 0)
    return Math.ceil((timeoutMs * random.between(105, 140)) / 100);
  return drawAtScale(scene, TIMEOUT_SCALES_MS);
}

function part(name: PatternName, fault: string, target: FaultTarget, forMs: number, params: FaultParams = {}): Part {
  return { name, fault, target, forMs, params };
}

function onLinks(
  name: PatternName,
  fault: 'hold' | 'partition' | 'reset',
  from: readonly NodeId[],
  to: readonly NodeId[],
  forMs: number,
): readonly Part[] {
  if (from.length === 0 || to.length === 0) return [];
  return [part(name, fault, { kind: 'links', from, to }, forMs, fault === 'hold' ? { order: 'sent' } : {})];
}

function othersThan({ palette }: Scene, node: NodeId, isWanted: (other: NodePlan) => boolean = () => true): NodeId[] {
  return palette.context.nodes.filter((other) => other.id !== node && isWanted(other)).map(({ id }) => id);
}

function mayGoDown({ palette }: Scene, node: NodeId): boolean {
  const isBudgeted = palette.maxDown > 0 || !palette.servers.has(node);
  return isBudgeted && palette.context.nodes.some((plan) => plan.id === node && mayCrash(plan));
}

function pause(scene: Scene, name: PatternName, forMs: number): readonly Part[] {
  const node = scene.self.id;
  return mayGoDown(scene, node) ? [part(name, 'pause', { kind: 'node', node }, forMs)] : [];
}

/** A quick restart meets the retries. After a slow one, another node has taken over. */
function crash(scene: Scene, name: PatternName, node: NodeId): readonly Part[] {
  const { random } = scene;
  const forMs = pickOne(random, [20, 20, 200, drawLeaseMs(scene)]);
  const params = { loss: pickOne(random, ['power', 'process']) };
  return mayGoDown(scene, node) ? [part(name, 'crash', { kind: 'node', node }, forMs, params)] : [];
}

/** Clients still reach the node, so that it can serve them with what it wrongly believes. */
function cutOff(scene: Scene, name: PatternName, node: NodeId, forMs: number): readonly Part[] {
  if (!scene.palette.servers.has(node)) return [];
  return onLinks(name, 'partition', [node], othersThan(scene, node, mayCrash), forMs);
}

/** The node loses its lease while it is frozen, and then goes on as if it had not. */
const longPause: Pattern = (scene) => pause(scene, 'long-pause', drawLeaseMs(scene));
/** The node's request times out, and still takes effect. */
const shortPause: Pattern = (scene) => pause(scene, 'short-pause', drawTimeoutMs(scene));
/** The node's renewals and writes arrive after another node has taken over. */
const lateWrites: Pattern = (scene) =>
  onLinks('late-writes', 'hold', [scene.self.id], othersThan(scene, scene.self.id), drawLeaseMs(scene));
/** The node's request takes effect, and the reply comes after its timeout. */
const lateReplies: Pattern = (scene) => {
  const { self, peer } = scene;
  const from = peer === undefined ? othersThan(scene, self.id, mayCrash) : [peer];
  return onLinks('late-replies', 'hold', from, [self.id], drawTimeoutMs(scene));
};
const lostResponse: Pattern = ({ self, peer }) =>
  onLinks('lost-response', 'reset', [self.id], peer === undefined ? [] : [peer], 1);
const restart: Pattern = (scene) => crash(scene, 'restart', scene.self.id);
/** The retry finds a node that has forgotten the first request. */
const lostResponseAndRestart: Pattern = (scene) => [...lostResponse(scene), ...restart(scene)];
const isolation: Pattern = (scene) => cutOff(scene, 'cut-off', scene.self.id, drawLeaseMs(scene));
/**
 * A leader that is cut off usually steps down just after the others have elected a new one, which leaves clients too
 * little time to meet both. So it steps down late, as with a slow clock. A slow clock itself would break correct leases.
 */
const staleLeader: Pattern = (scene) => {
  if (scene.leaders.length === 0) return [];
  const node = pickOne(scene.random, scene.leaders);
  const forMs = Math.max(FAILOVER_MS, drawLeaseMs(scene));
  const params = { point: 'raft.step-down-late', ppm: 1_000_000 };
  const partition = cutOff(scene, 'stale-leader', node, forMs);
  if (partition.length === 0) return [];
  return [
    ...partition,
    { name: 'late-step-down', fault: 'fault-point', target: { kind: 'node', node }, forMs, params },
  ];
};
const leaderCrash: Pattern = (scene) =>
  scene.leaders.length === 0 ? [] : crash(scene, 'leader-crash', pickOne(scene.random, scene.leaders));

/** The patterns of each moment and of each focus, with their weights. */
const PATTERNS: Readonly<Record<Moment | Focus, readonly (readonly [Pattern, number])[]>> = Object.freeze({
  holder: [
    [longPause, 3],
    [lateWrites, 1],
  ],
  timeout: [
    [shortPause, 2],
    [lateReplies, 1],
  ],
  leader: [[staleLeader, 1]],
  write: [
    [restart, 6],
    [longPause, 4],
    [shortPause, 3],
    [lateWrites, 2],
    [lateReplies, 2],
    [isolation, 1],
    [staleLeader, 1],
    [leaderCrash, 1],
  ],
  call: [
    [lateWrites, 4],
    [longPause, 3],
    [restart, 2],
    [lateReplies, 2],
    [leaderCrash, 1],
  ],
  response: [
    [lostResponse, 3],
    [lostResponseAndRestart, 3],
    [restart, 2],
    [isolation, 2],
    [staleLeader, 2],
    [leaderCrash, 1],
  ],
});

/** Picks one of the patterns that fit the scene, and returns its faults. */
export function drawPattern(choice: Moment | Focus, scene: Scene): readonly Part[] {
  const fitting = PATTERNS[choice].flatMap(([pattern, weight]) => {
    const parts = pattern(scene);
    return parts.length === 0 ? [] : Array.from({ length: weight }, () => parts);
  });
  return fitting.length === 0 ? [] : pickOne(scene.random, fitting);
}
