// A storage bug needs several faults in the right order, which independent random faults rarely have. Each pattern here
// arranges ordinary kinds of faults, so that a plan with a pattern is saved, minimised and replayed like any other.
import { nodeOf, type NodeId } from '../../runtime/actor/address.js';
import type { Random } from '../../runtime/ports.js';
import { randomStream } from '../../runtime/random.js';
import type { Scenario } from '../scenario.js';
import type { Setup, WorkItem } from '../setup.js';
import { longestLatencyUs } from '../timing.js';
import { drawDurationMs, pickOne, shuffled } from './draws.js';
import type { FaultParams } from './fault-entry.js';
import type { FaultPalette } from './palette.js';
import type { FaultTarget, PlannedFault } from './plan.js';
import { formedMsOf, hasFaultsDuringStart } from './raft-groups.js';

/** The multiples of this number have a pattern, so that even a short range of seeds has plans of both sorts. */
const PATTERN_EVERY = 3;
const EPISODES_MAX = 3;
/** A node with a healthy disk has started by then. */
const BOOT_MS = 10;
/** As slow as a random `slow-disk` gets. A slower disk is stalled, and would have to count towards `maxDown`. */
const SLOW_DISK_MS = 300;
const LOOP_CRASHES = 100;
const POWER = Object.freeze({ loss: 'power' });

/** A time at which the cluster probably has work to do. */
interface Moment {
  readonly startMs: number;
  /** The node that gets a request at `startMs`, if any. */
  readonly receiver?: NodeId;
  /** The next other node that gets a request, which may compete with the receiver. */
  readonly rival?: NodeId | undefined;
}

/** The inputs for one occurrence of a pattern. */
interface Episode extends Moment {
  readonly random: Random;
  readonly palette: FaultPalette;
  /** Makes the names of the faults unique in the plan. */
  readonly number: number;
  /** No fault starts before this time. */
  readonly formedMs: number;
  /** When the next episode starts, or else when the fault phase ends. */
  readonly endMs: number;
  /** The longest latency of a healthy link. */
  readonly latencyMs: number;
  /** Faults start and end at multiples of the minimum latency, so a shorter gap between two outages could vanish. */
  readonly tickMs: number;
  /** The nodes that can crash, in random order. */
  readonly servers: readonly NodeId[];
  readonly stores: readonly NodeId[];
}

/** When an episode's power fails, and on which nodes. */
interface PowerCut {
  readonly name: string;
  readonly victims: readonly NodeId[];
  readonly crashMs: number;
}

type Pattern = (episode: Episode) => readonly PlannedFault[];

/** The patterns that depend more on luck are listed more often. */
const PATTERNS: readonly Pattern[] = Object.freeze([
  restartInTurn,
  cutPowerInTurn,
  cutPowerDuringStall,
  cutPowerDuringStall,
  cutPowerDuringStall,
  restartSharedServer,
  restartSharedServer,
  restartSharedServer,
]);

/** Puts this seed's pattern, if any, before its other faults. The fault budget has not been applied yet. */
export function withRestartPattern(
  others: readonly PlannedFault[],
  scenario: Scenario,
  setup: Setup,
  palette: FaultPalette,
  seed: number,
): readonly PlannedFault[] {
  const { nodes, workload } = setup;
  const random = randomStream(`${seed}/swarm/pattern`);
  const { faultMs } = palette.context;
  const servers = palette.maxDown > 0 ? [...palette.servers] : [];
  const stores = nodes.filter(({ role }) => role === 'store').map(({ id }) => id);
  if (seed % PATTERN_EVERY !== 0 || servers.length + stores.length === 0) return others;
  const drawn = pickOne(random, PATTERNS);
  const pattern = drawn === restartSharedServer && servers.length < 3 ? cutPowerDuringStall : drawn;
  // This pattern fills the fault phase and leaves only bare majorities, so more faults would just stop the cluster.
  const isAlone = pattern === restartSharedServer;
  const count = isAlone ? 1 : random.between(1, EPISODES_MAX);
  // Under the shared server's partition, a group that has not formed would never vote.
  const formedMs = isAlone || !hasFaultsDuringStart(seed) ? formedMsOf(scenario, setup) : 0;
  const moments = drawMoments(random, workload, [formedMs, faultMs], count);
  const episodes = moments.map((moment, n) =>
    pattern({
      ...moment,
      random,
      palette,
      number: n + 1,
      formedMs,
      endMs: moments[n + 1]?.startMs ?? faultMs,
      latencyMs: Math.ceil(longestLatencyUs(scenario) / 1000),
      tickMs: Math.ceil(scenario.minLatencyMs ?? 1),
      servers: shuffled(random, servers),
      stores: shuffled(random, stores),
    }),
  );
  // Half of a pattern would only displace the other faults.
  if (episodes[0]!.length > palette.maxFaults) return others;
  return [...episodes.flat().filter(({ at }) => !('ms' in at) || at.ms < faultMs), ...(isAlone ? [] : others)];
}

/**
 * Picks up to `count` different moments, in order. A cluster with few requests is idle almost all the time, so most
 * moments are those of requests. The first request is preferred, because some protocols decide only once. The other
 * moments are for actors that start work by themselves.
 */
function drawMoments(
  random: Random,
  workload: readonly WorkItem[],
  [fromMs, faultMs]: readonly [number, number],
  count: number,
): readonly Moment[] {
  const requests = workload.filter(({ atMs }) => atMs >= fromMs && atMs < faultMs).sort((a, b) => a.atMs - b.atMs);
  const moments = Array.from({ length: count }, (): Moment => {
    const choice = random.between(0, 4);
    if (choice === 0 || requests.length === 0)
      return { startMs: random.between(0, 2) === 0 ? fromMs : random.between(fromMs, faultMs) };
    const { atMs, to } = choice === 1 ? requests[0]! : pickOne(random, requests);
    const next = requests.find((other) => other.atMs >= atMs && nodeOf(other.to) !== nodeOf(to));
    return { startMs: Math.floor(atMs), receiver: nodeOf(to), rival: next && nodeOf(next.to) };
  });
  moments.sort((a, b) => a.startMs - b.startMs);
  return moments.filter(({ startMs }, n) => startMs !== moments[n - 1]?.startMs);
}

/** Picks a time at which the replies to a request have probably just been sent. */
function drawRepliedMs({ random, startMs, latencyMs }: Episode): number {
  const messageDelays = pickOne(random, [2, 4, 8, 16]);
  return Math.max(startMs, BOOT_MS) + random.between((messageDelays / 2) * latencyMs, messageDelays * latencyMs);
}

/** Like `drawRepliedMs`, but often later. Without a request, only a longer wait makes it likely that some work was done. */
function drawCrashMs(episode: Episode): number {
  const { random, startMs, endMs, receiver } = episode;
  const isLate = receiver === undefined || random.between(0, 3) === 0;
  return drawRepliedMs(episode) + (isLate ? random.between(0, Math.floor((endMs - startMs) / 2)) : 0);
}

/** Every node restarts, one at a time. Afterwards no node has anything that was only in memory. */
function restartInTurn(episode: Episode): readonly PlannedFault[] {
  const { random, number, endMs, tickMs } = episode;
  const nodes = [...episode.servers, ...episode.stores];
  const firstMs = drawCrashMs(episode);
  // Quick restarts leave no time for repairs or new writes. Slow restarts let the cluster notice each one.
  const roomMs = Math.floor((endMs - firstMs) / (2 * nodes.length));
  const stepMs = Math.max(tickMs, Math.min(pickOne(random, [1, 5, 20, 300]), roomMs));
  const params = { loss: pickOne(random, ['power', 'process']) };
  const everyMs = stepMs + Math.max(stepMs, BOOT_MS);
  return nodes.map((node, n) =>
    timed(`rolling-restart-${number}-${n + 1}`, 'crash', only(node), firstMs + n * everyMs, stepMs, params),
  );
}

/** Every disk is slow, and every node loses power in turn before its disk has synced the latest writes. */
function cutPowerInTurn(episode: Episode): readonly PlannedFault[] {
  const { random, number, startMs, receiver, tickMs } = episode;
  const firstMs = drawRepliedMs(episode) + (receiver === undefined ? random.between(0, 2 * SLOW_DISK_MS) : 0);
  const stepMs = tickMs + Math.max(tickMs, BOOT_MS);
  const nodes = [...episode.servers, ...episode.stores];
  const name = `rolling-power-cut-${number}`;
  return [
    loseUnsynced(name, startMs, firstMs + nodes.length * stepMs),
    ...nodes.flatMap((node, n) => [
      onDisk(`${name}-${n + 1}`, 'slow-disk', node, [startMs, firstMs + n * stepMs], { extraMs: SLOW_DISK_MS }),
      timed(`${name}-${n + 1}.crash`, 'crash', only(node), firstMs + n * stepMs, tickMs, POWER),
    ]),
  ];
}

/** Some disks stall, and their nodes lose power. The network often keeps the other nodes from hiding the loss. */
function cutPowerDuringStall(episode: Episode): readonly PlannedFault[] {
  const { random, palette, number, startMs, endMs, tickMs, receiver, servers, stores } = episode;
  const isStore = random.between(1, servers.length + stores.length) > servers.length;
  // The receiver of a request is often its coordinator, whose writes matter most.
  const first = random.between(0, 2) > 0 ? servers.filter((id) => id === receiver) : [];
  const victims = isStore
    ? [stores[0]!]
    : [...new Set([...first, ...servers])].slice(0, pickOne(random, [1, palette.maxDown]));
  const crashMs = Math.max(startMs, Math.min(drawCrashMs(episode), endMs - 2 * tickMs));
  const wantedMs = pickOne(random, [1, 1, 20, drawDurationMs(random, palette.context)]);
  const downMs = Math.max(tickMs, Math.min(wantedMs, endMs - crashMs - tickMs));
  const name = `power-cut-${number}`;
  const network = pickOne(random, [undefined, breakBroadcast, breakBroadcast, switchMajority, switchMajority]);
  return [
    loseUnsynced(name, startMs, crashMs + tickMs),
    ...victims.flatMap((node, n) => [
      onDisk(`${name}-${n + 1}`, 'stalled-disk', node, [startMs, crashMs + downMs], {}),
      timed(`${name}-${n + 1}.crash`, 'crash', only(node), crashMs, downMs, POWER),
    ]),
    ...(network?.(episode, { name, victims, crashMs }) ?? []),
  ];
}

/** Only some nodes get the last messages before the power cut, as if the power failed in the middle of a broadcast. */
function breakBroadcast(episode: Episode, { name, victims, crashMs }: PowerCut): readonly PlannedFault[] {
  const { random, palette, startMs, receiver, latencyMs, servers } = episode;
  if (receiver === undefined) {
    const links = { kind: 'links', from: victims, to: othersThan(palette, victims) } as const;
    return [timed(`${name}-drop`, 'drop', links, startMs, crashMs - startMs, { ppm: 250_000 })];
  }
  const to = servers.filter((id) => !victims.includes(id)).slice(-1);
  const ms = startMs + random.between(1, latencyMs * pickOne(random, [1, 1, 3]));
  if (to.length === 0 || ms >= crashMs) return [];
  return [timed(`${name}-link`, 'partition-one-way', { kind: 'links', from: victims, to }, ms, crashMs - ms, {})];
}

/** One bare majority works before the power cut, and another one after it. They share the servers that lost power. */
function switchMajority(
  { palette, startMs, endMs, servers }: Episode,
  { name, victims, crashMs }: PowerCut,
): readonly PlannedFault[] {
  const others = servers.filter((id) => !victims.includes(id));
  const shared = servers.length - others.length;
  const needed = Math.max(0, Math.floor(servers.length / 2) + 1 - shared);
  const isolate = (when: string, from: readonly NodeId[], ms: number, untilMs: number): PlannedFault[] => {
    const links = { kind: 'links', from, to: othersThan(palette, from) } as const;
    return from.length === 0 ? [] : [timed(`${name}-${when}`, 'partition', links, ms, untilMs - ms, {})];
  };
  if (shared === 0) return [];
  return [
    ...isolate('before', others.slice(needed), startMs, crashMs),
    ...isolate('after', others.slice(0, needed), crashMs, endMs),
  ];
}

/**
 * Two halves of the servers reach each other only through one server, which loses power again and again. Its links are
 * slow, so it restarts between two messages of one exchange. It must remember what it has promised to the other half.
 */
function restartSharedServer(episode: Episode): readonly PlannedFault[] {
  const { random, formedMs, startMs, endMs, latencyMs, tickMs, receiver, rival, servers } = episode;
  // The receiver and its rival get the two ends of the line, and the shared server is in the middle.
  const placeOf = (id: NodeId): number => Number(id === rival) - Number(id === receiver);
  const line = random.between(0, 3) === 0 ? servers : servers.toSorted((a, b) => placeOf(a) - placeOf(b));
  const middle = Math.floor(line.length / 2);
  const shared = only(line[middle]!);
  const halves = { kind: 'links', from: line.slice(0, middle), to: line.slice(middle + 1) } as const;
  const hasSlowDisk = random.between(0, 2) === 0;
  const maxMs = latencyMs * pickOne(random, [6, 12]);
  // A node needs longer to start on a slow disk.
  const upMs = BOOT_MS + maxMs + (hasSlowDisk ? 30 * latencyMs : 0);
  const lengthMs = Math.min(endMs - formedMs, LOOP_CRASHES * (tickMs + Math.ceil(upMs / 2)));
  const ms = Math.max(formedMs, Math.min(startMs - random.between(0, lengthMs), endMs - lengthMs));
  const name = 'shared-server';
  const slowDisk = timed(`${name}-disk`, 'slow-disk', shared, ms, lengthMs, { extraMs: latencyMs });
  return [
    timed(name, 'crash-loop', shared, ms, lengthMs, { ...POWER, crashes: LOOP_CRASHES, downMs: tickMs, upMs }),
    // These outlast the crash loop, so that the shared server also gets to act on what it has recovered.
    timed(`${name}-bridge`, 'partition', halves, formedMs, endMs - formedMs, {}),
    timed(`${name}-latency`, 'latency-uniform', shared, formedMs, endMs - formedMs, { maxMs }),
    ...(hasSlowDisk ? [slowDisk, loseUnsynced(name, ms, ms + lengthMs)] : []),
  ];
}

/** A node syncs its disk while it starts, so an early fault waits until the node is up. */
function onDisk(
  name: string,
  fault: string,
  node: NodeId,
  [ms, untilMs]: readonly [number, number],
  params: FaultParams,
): PlannedFault {
  const planned = timed(name, fault, only(node), ms, untilMs - ms, params);
  if (ms >= BOOT_MS) return planned;
  // A slow disk that outlasted the crash would delay the restart, and the next node would go down before this one is up.
  const forMs = fault === 'slow-disk' ? Math.max(1, untilMs - BOOT_MS) : untilMs - ms;
  return { ...planned, at: { on: 'node-started', occurrence: 1, node }, forMs };
}

function loseUnsynced(name: string, ms: number, untilMs: number): PlannedFault {
  return timed(`${name}-unsynced`, 'unsynced-lost', { kind: 'all' }, ms, untilMs - ms, {});
}

function othersThan({ context }: FaultPalette, ids: readonly NodeId[]): readonly NodeId[] {
  return context.nodes.filter(({ id, role }) => role !== 'sink' && !ids.includes(id)).map(({ id }) => id);
}

function only(node: NodeId): FaultTarget {
  return { kind: 'node', node };
}

function timed(
  name: string,
  fault: string,
  target: FaultTarget,
  ms: number,
  forMs: number,
  params: FaultParams,
): PlannedFault {
  return { name, fault, at: { ms }, target, forMs, params };
}
