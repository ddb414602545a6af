import { STARTING_LAG_MAX_MS } from './cluster-time-user.js';

/**
 * The wall-clock time that the members agree on, so that one wrong clock can neither advance nor delay schedules. Each
 * member publishes its wall clock. Every node records the offset of each clock from its own *monotonic* clock, and uses
 * the median. A jump of the local wall clock therefore has no effect until the other clocks jump too.
 */
export interface ClusterTime {
  readonly clocks: Map<string, ClockReading>;
  /** Clock readings that jumped backwards and are waiting for a second reading to confirm them, by member. */
  readonly unconfirmed: Map<string, ClockReading>;
  /** This node's published clock readings, oldest first. A reading stays here until the store watch delivers it. */
  readonly undelivered: { readonly wallMs: number; readonly sentMs: number }[];
  /** The offset to add to the monotonic clock, or null until enough members have published their clocks. */
  epochMs: number | null;
  /** Monotonic time since which the median has been more than `CLOCK_TOLERANCE_MS` behind this node's clock, or null. */
  laggingSinceMs: number | null;
}

interface ClockReading {
  /** The member's wall clock minus the local monotonic clock, at the time the reading arrived. */
  readonly epochMs: number;
  readonly receivedMs: number;
}

/** A member that has not published its clock for this long is considered gone. */
export const SILENT_MS = 30_000;
/** Changes in a clock's offset up to this size are treated as latency or drift, and are ignored. */
export const CLOCK_TOLERANCE_MS = 250;
/**
 * A clock reading that jumps back by more than this is accepted only after a second reading confirms the jump. The
 * second reading must arrive at least this long after the first.
 */
export const CONFIRM_MS = 1_000;
/** Maximum number of undelivered readings to track. The oldest one and the most recent ones are kept. */
const UNDELIVERED_MAX = 32;

export function newClusterTime(): ClusterTime {
  return { clocks: new Map(), unconfirmed: new Map(), undelivered: [], epochMs: null, laggingSinceMs: null };
}

/** Records a member's wall clock, received at local monotonic time `nowMs`. */
export function recordClock(time: ClusterTime, member: string, wallMs: number, nowMs: number): void {
  time.clocks.set(member, { epochMs: wallMs - nowMs, receivedMs: nowMs });
}

/** Records that this node has published a reading of its own clock. */
export function notePublished({ undelivered }: ClusterTime, wallMs: number, nowMs: number): void {
  if (undelivered.push({ wallMs, sentMs: nowMs }) > UNDELIVERED_MAX) undelivered.splice(1, 1);
}

/**
 * Call when the store watch delivers one of this node's own clock readings. Forgets that reading and all earlier ones.
 */
export function recordOwnReading({ undelivered }: ClusterTime, wallMs: number): void {
  undelivered.splice(0, undelivered.findIndex((reading) => reading.wallMs === wallMs) + 1);
}

/**
 * Records another member's wall-clock time. A delayed value looks like a clock that was set back, so two checks apply.
 * A later value must confirm any backward jump of more than `CONFIRM_MS`. If the store is delivering this node's own
 * values late, all backward jumps are ignored.
 */
export function recordPeerReading(time: ClusterTime, member: string, wallMs: number, nowMs: number): void {
  const { clocks, unconfirmed, undelivered } = time;
  const received = { epochMs: wallMs - nowMs, receivedMs: nowMs };
  const [known, first] = [clocks.get(member), unconfirmed.get(member)];
  const isLate = nowMs - (undelivered[0]?.sentMs ?? nowMs) > CONFIRM_MS;
  if (isLate && known !== undefined && received.epochMs < known.epochMs) return;
  if (known === undefined || known.epochMs - received.epochMs <= CONFIRM_MS) clocks.set(member, received);
  else if (first === undefined || received.epochMs - first.epochMs > CONFIRM_MS)
    return void unconfirmed.set(member, received);
  else if (nowMs - first.receivedMs < CONFIRM_MS) return;
  else clocks.set(member, { ...received, epochMs: Math.max(first.epochMs, received.epochMs) });
  unconfirmed.delete(member);
}

/**
 * Drops the clocks of members that have been silent for `SILENT_MS`. If half or more are missing, this node may be
 * isolated, so it drops none. If an even number of clocks remains, the current cluster time counts as an extra clock.
 * Otherwise, with one of three members down, one slow clock would be the median.
 */
export function forgetClocks({ clocks, epochMs }: ClusterTime, memberCount: number, nowMs: number): void {
  const silent = [...clocks].filter(([, { receivedMs }]) => nowMs - receivedMs > SILENT_MS);
  if (2 * (clocks.size - silent.length) <= memberCount) return;
  for (const [node] of silent) clocks.delete(node);
  const [gone] = silent;
  if (gone === undefined || epochMs === null || clocks.size % 2 === 1) return;
  const [node, { receivedMs }] = gone;
  clocks.set(node, { epochMs, receivedMs });
}

/**
 * The cluster time can be set while some clocks are still missing. They must be unable to move the median by more than
 * this.
 */
const AGREEMENT_MS = 5_000;

/**
 * True if the missing clocks cannot move the median much. For example, if two of three members disagree, the third is
 * needed to decide which one is wrong.
 */
export function isMedianSure({ clocks }: ClusterTime, memberCount: number): boolean {
  const receivedMs = [...clocks.values()].map(({ epochMs }) => epochMs);
  const medianWith = (ms: number): number =>
    lowerMedian([...receivedMs, ...Array<number>(Math.max(0, memberCount - clocks.size)).fill(ms)]);
  return medianWith(Number.MAX_VALUE) - medianWith(-Number.MAX_VALUE) <= AGREEMENT_MS;
}

/** Delayed readings can put the median this far behind a correct clock. */
const LAG_MAX_MS = 5_000;
/** A lag that lasts this long is blamed on the node's own clock, and no longer on delays. */
export const LAG_TIMEOUT_MS = 30_000;

/** True if a starting node needs more readings to know whether its clock is ahead or the first readings were late. */
export function isLagUnexplained(time: ClusterTime, node: string): boolean {
  const lagMs = lagOfMedianMs(time, node);
  return lagMs > STARTING_LAG_MAX_MS && lagMs <= LAG_MAX_MS;
}

/**
 * Sets the cluster time once `quorum` clocks are known, and returns true if it changed. Readings take time to arrive,
 * so the median lags behind correct clocks, and a delay that is counted from it would end early. The clock of `node`
 * has no such error, so it is used while latency can explain the difference.
 */
export function settleTime(time: ClusterTime, quorum: number, node: string, nowMs: number): boolean {
  if (time.clocks.size < Math.max(1, quorum)) return false;
  const [median, lagMs] = [medianOf(time), lagOfMedianMs(time, node)];
  time.laggingSinceMs = lagMs > CLOCK_TOLERANCE_MS ? (time.laggingSinceMs ?? nowMs) : null;
  const ownMs = median + lagMs;
  const epochMs = lagMs <= allowedLagMs(time, ownMs, nowMs) ? ownMs : median;
  if (isNear(time, epochMs)) return false;
  time.epochMs = Math.floor(epochMs);
  return true;
}

function allowedLagMs(time: ClusterTime, ownMs: number, nowMs: number): number {
  if (time.epochMs === null) return STARTING_LAG_MAX_MS;
  // A clock that has moved away from the cluster time needs the median's support.
  const isTrusted = isNear(time, ownMs) && nowMs - (time.laggingSinceMs ?? nowMs) < LAG_TIMEOUT_MS;
  return isTrusted ? LAG_MAX_MS : CLOCK_TOLERANCE_MS;
}

function isNear({ epochMs }: ClusterTime, otherMs: number): boolean {
  return epochMs !== null && Math.abs(otherMs - epochMs) <= CLOCK_TOLERANCE_MS;
}

function lagOfMedianMs(time: ClusterTime, node: string): number {
  return Math.max(0, (time.clocks.get(node)?.epochMs ?? -Infinity) - medianOf(time));
}

/** With an even number of clocks this is the lower median: a late tick can be caught up, but an early one cannot be undone. */
function medianOf({ clocks }: ClusterTime): number {
  return lowerMedian([...clocks.values()].map(({ epochMs }) => epochMs));
}

function lowerMedian(values: number[]): number {
  values.sort((a, b) => a - b);
  const middle = (values.length - 1) >> 1;
  return values[middle] ?? 0;
}
