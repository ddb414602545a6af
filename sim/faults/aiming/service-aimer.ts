import type { NodeId } from '../../../runtime/actor/address.js';
import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import { required } from '../../../runtime/assert.js';
import { getOrInsert } from '../../../runtime/collections/lists.js';
import type { Random } from '../../../runtime/ports.js';
import { randomStream } from '../../../runtime/random.js';
import { pickOne } from '../draws.js';
import type { FaultPalette } from '../palette.js';
import type { OnObservation, PlannedFault } from '../plan.js';
import { drawEarlySnapshots, FORMED_MS, hasFaultsDuringStart } from '../raft-groups.js';
import { operationOf, type ActivityType, type PlacedActivity } from './activity.js';
import { timeoutMsAt } from './first-writes.js';
import { drawPattern, type Focus, type Moment, type Scene } from './service-patterns.js';

const MOMENTS: Readonly<Partial<Record<ActivityType, Moment>>> = Object.freeze({
  'actor:write': 'write',
  'socket:connect': 'call',
  'socket:request': 'call',
  'socket:response': 'response',
});

/** What a seed aims at. Without a moment, it leaves the service to the usual aimed faults. */
interface Style {
  readonly moment?: Moment;
  readonly focus?: Focus;
  /** If set, the first moment that comes this long after the start is taken, instead of a random one. */
  readonly fromMs?: number;
}

const STYLES: readonly Style[] = Object.freeze([
  { moment: 'write' },
  { moment: 'write' },
  { moment: 'write', focus: 'timeout' },
  { moment: 'write', focus: 'timeout' },
  { moment: 'call' },
  { moment: 'response' },
  {},
  {},
]);
/** These two focuses need an otherwise healthy cluster, so they get most of the seeds with an empty plan. */
const HOLDER_PERCENT = 65;
const TIMEOUT_PERCENT = 25;
/** This share of the remaining seeds deposes leaders. */
const LEADER_PERCENT = 20;
const SERVED_MAX_MS = 1_500;
/** A long fault leaves no time for later steps of the work. So each seed skips up to this many of the first operations. */
const SKIPPED_MAX = 4;
/** A service may have only a few operations, so a skipped one still gets patterns after this many occurrences. */
const SKIPPED_COUNT = 5;
/** Each seed picks the chance of a pattern at the first occurrence of an operation. The nth has 2 / (n + 1) of that. */
const PERCENTS = Object.freeze([40, 70, 100]);
/** A later fault can hide the damage of an earlier one, so some seeds stop early. */
const PATTERN_LIMITS = Object.freeze([1, 3, 6, 6]);
/** Once no client is running, work that has been repeated this often is left alone, so that the run can end. */
const ROUTINE_COUNT = 8;

/** Aims patterns of faults at a service whose processes call `startNode`. It generates nothing in other runs. */
export class ServiceAimer {
  private readonly random: Random;
  private readonly style: Style;
  private readonly skipped: number;
  private readonly percent: number;
  private readonly waitsForGroups: boolean;
  private patternsLeft: number;
  /** When the first process started its actors. */
  private startedUs: number | undefined;
  /** When the latest pattern ends. */
  private busyUntilUs = 0;
  private ttlMs = 0;
  /** By node index: the latest `timer:set`. */
  private readonly timers = new Map<number, PlacedActivity>();
  /** The actor names of the Raft groups. */
  private readonly groups = new Set<string>();
  private readonly leaders = new Map<string, NodeId>();
  /** Counts each node's activities as a fault's trigger does. */
  private readonly occurrences = new Map<string, number>();
  /** These counts cover all nodes, because the replicas of a service do the same work. */
  private readonly operations = new Map<string, { readonly isSkipped: boolean; count: number }>();

  constructor(
    private readonly palette: FaultPalette,
    planned: readonly PlannedFault[],
    seed: number,
  ) {
    this.random = randomStream(`${seed}/aim/service`);
    this.style = drawStyle(this.random, planned, seed);
    this.skipped = this.random.between(0, SKIPPED_MAX);
    this.percent = pickOne(this.random, PERCENTS);
    this.patternsLeft = pickOne(this.random, PATTERN_LIMITS);
    this.waitsForGroups = !hasFaultsDuringStart(seed);
  }

  observe({ node, actor, observation }: ObservedRecord): void {
    const { type } = observation;
    if (type === 'raft-recovered') this.groups.add(actor);
    else if (type === 'raft-became-leader') this.leaders.set(actor, node);
    else if (type === 'lease-granted' && typeof observation['ttlMs'] === 'number')
      this.ttlMs = Math.max(this.ttlMs, Math.ceil(observation['ttlMs']));
  }

  /** Whether the usual aimed faults must not start now. */
  excludesOtherFaults(atUs: number): boolean {
    return this.startedUs !== undefined && (this.style.moment !== undefined || this.isForming(atUs));
  }

  /** Counts an activity, and returns the faults to start now. Their names are not unique yet. */
  aimAt(activity: PlacedActivity, isClientRunning: boolean, phaseLeftMs: number): readonly PlannedFault[] {
    const { moment } = this.style;
    const { type, nodeIndex, peer, atUs } = activity;
    if (type === 'timer:set') this.timers.set(nodeIndex, activity);
    const isStart = type === 'actor:start' && this.startedUs === undefined;
    if (!isStart && (moment === undefined || MOMENTS[type] !== moment)) return [];
    const at = this.count(activity);
    if (isStart) this.startedUs = atUs;
    if (phaseLeftMs < 1 || this.startedUs === undefined) return [];
    if (isStart) return drawEarlySnapshots(this.random, at, this.palette.context.faultMs);
    if (moment === undefined || peer === at.node || this.patternsLeft === 0 || this.isForming(atUs)) return [];
    if (atUs < this.busyUntilUs || !this.isChosen(activity, isClientRunning)) return [];
    const scene = this.sceneOf(activity, phaseLeftMs);
    const { focus = moment } = this.style;
    const parts = drawPattern(fits(focus, scene) ? focus : moment, scene);
    if (parts.length > 0) this.patternsLeft--;
    this.busyUntilUs = atUs + 1000 * Math.max(0, ...parts.map(({ forMs }) => forMs));
    return parts.map((part) => ({ ...part, at }));
  }

  private sceneOf({ nodeIndex, peer, atUs }: PlacedActivity, phaseLeftMs: number): Scene {
    const { random, palette, ttlMs } = this;
    const self = required(palette.context.nodes[nodeIndex], 'the node of an activity');
    const timeoutMs = timeoutMsAt(atUs, this.timers.get(nodeIndex));
    return { random, palette, self, peer, leaders: [...this.leaders.values()], ttlMs, timeoutMs, phaseLeftMs };
  }

  private isChosen({ type, subject, atUs }: PlacedActivity, isClientRunning: boolean): boolean {
    const { operations, style, startedUs = 0 } = this;
    if (style.fromMs !== undefined && isClientRunning) return atUs >= startedUs + style.fromMs * 1000;
    const operation = `${type} ${operationOf(subject)}`;
    const seen = getOrInsert(operations, operation, () => ({ isSkipped: operations.size < this.skipped, count: 0 }));
    const count = ++seen.count;
    if ((seen.isSkipped && count <= SKIPPED_COUNT) || (count > ROUTINE_COUNT && !isClientRunning)) return false;
    return this.random.between(0, 50 * (count + 1) - 1) < this.percent;
  }

  /** Returns the trigger that matches this activity. */
  private count({ type, subject, nodeIndex }: PlacedActivity): OnObservation {
    const key = `${nodeIndex} ${type} ${subject}`;
    const occurrence = (this.occurrences.get(key) ?? 0) + 1;
    this.occurrences.set(key, occurrence);
    const { id } = required(this.palette.context.nodes[nodeIndex], 'the node of an activity');
    return { on: type, subject, occurrence, node: id };
  }

  /** A group that takes longer than usual is not waited for, because it may never get a leader. */
  private isForming(atUs: number): boolean {
    const { waitsForGroups, startedUs = 0, leaders, groups } = this;
    return waitsForGroups && leaders.size < groups.size && atUs < startedUs + FORMED_MS * 1000;
  }
}

function fits(focus: Moment | Focus, { ttlMs, leaders, self }: Scene): boolean {
  if (focus === 'holder') return ttlMs > 0 || leaders.includes(self.id);
  return focus !== 'leader' || leaders.length > 0;
}

function drawStyle(random: Random, planned: readonly PlannedFault[], seed: number): Style {
  const percentile = planned.length === 0 ? random.between(0, 99) : 100;
  if (percentile < HOLDER_PERCENT) return { moment: random.between(0, 5) === 0 ? 'call' : 'write', focus: 'holder' };
  const style = pickOne(random, STYLES);
  if (percentile < HOLDER_PERCENT + TIMEOUT_PERCENT) return { moment: 'write', focus: 'timeout' };
  const own = randomStream(`${seed}/aim/leader`);
  if (own.between(0, 99) >= LEADER_PERCENT) return style;
  // The leader must have served for a while, and a failover takes most of a usual fault phase.
  return { moment: 'response', focus: 'leader', fromMs: own.between(FORMED_MS, FORMED_MS + SERVED_MAX_MS) };
}
