import type { Durable } from '../../runtime/actor/actor.js';
import type { Context } from '../../runtime/actor/context.js';
import type { SchedulerOptions } from '../options.js';
import { RETRY_WINDOW_MS } from '../store/expiring-key.js';

/**
 * Measures the age of store revisions with the monotonic clock. After a jump in cluster time, the timestamp of a record
 * can look expired while the request that wrote it is still being resent. Every member measures the revisions that its
 * clock actor reports, so a new planner already knows their ages.
 */
export interface RevisionAges {
  /** Writes up to this revision count as older than `RETRY_WINDOW_MS`. Null until the first revision is noted. */
  oldRevision: number | null;
  /** The later revisions, oldest first. `seenMs` is when they were first noted. See `estimateWrite` for `writtenMs`. */
  readonly recent: { revision: number; readonly seenMs: number; readonly writtenMs: number }[];
  /** When the revision of a response was last noted. */
  notedMs: number | null;
  /** On a sole node: the store's revision at each of the latest starts, oldest first. */
  startRevisions: readonly number[];
  isStartSaved: boolean;
}

/** Times are rounded up to a multiple of this value, which limits the length of `recent`. */
const RESOLUTION_MS = 100;
const PROTECTED_STARTS = 20;
const STARTS_CELL = 'starts';

export function newRevisionAges(durable?: Durable): RevisionAges {
  const startRevisions = (durable?.cells.get(STARTS_CELL) ?? []) as readonly number[];
  return { oldRevision: null, recent: [], notedMs: null, startRevisions, isStartSaved: false };
}

type KnowsAges = { readonly options: SchedulerOptions; readonly ages: RevisionAges };

/** Call with the revision of a response, before looking for expired records in it. `nowMs` is monotonic. */
export function noteRevision(state: KnowsAges, revision: number, nowMs: number): void {
  state.ages.oldRevision ??= noteStart(state, revision);
  noteWrite(state, revision, nowMs);
  state.ages.notedMs = roundUp(nowMs);
}

/** Returns the revision up to which a starting node trusts timestamps. See `SchedulerOptions.protectedStarts`. */
function noteStart({ options, ages }: KnowsAges, revision: number): number {
  if (options.isSole !== true) return 0;
  const { protectedStarts = PROTECTED_STARTS } = options;
  const revisions = [...ages.startRevisions, revision];
  ages.startRevisions = revisions.slice(-protectedStarts);
  return revisions.at(-1 - protectedStarts) ?? 0;
}

/** Call after `noteRevision`. It writes once per start. */
export function saveStart({ storage }: Pick<Context, 'storage'>, { options, ages }: KnowsAges): void {
  if (options.isSole !== true || ages.isStartSaved) return;
  ages.isStartSaved = true;
  storage.put(STARTS_CELL, ages.startRevisions);
}

/** Call with a revision from a watch. It may be out of date, so it does not show that an outage has ended. */
export function noteWrite({ options, ages }: KnowsAges, revision: number, nowMs: number): void {
  const { recent, notedMs, oldRevision } = ages;
  if (oldRevision === null) return;
  const [last, seenMs] = [recent.at(-1), roundUp(nowMs)];
  const writtenMs = estimateWrite(options, notedMs, seenMs);
  if (last?.seenMs === seenMs && last.writtenMs === writtenMs) last.revision = Math.max(last.revision, revision);
  else if (last === undefined || revision > last.revision) recent.push({ revision, seenMs, writtenMs });
  while (recent[0] && nowMs - recent[0].seenMs >= RETRY_WINDOW_MS) ages.oldRevision = recent.shift()!.revision;
}

function roundUp(ms: number): number {
  return Math.ceil(ms / RESOLUTION_MS) * RESOLUTION_MS;
}

/**
 * After a restart or an outage, a member cannot tell which writes are new. Counting all of them as new would pause the
 * removal of runs for `retentionLeastMs`, even in a full store. Counting them as old would leave the new ones
 * unprotected. So they count as at most half of `retentionLeastMs` old.
 */
function estimateWrite(options: SchedulerOptions, notedMs: number | null, seenMs: number): number {
  // An idle sole node notes nothing, but it cannot miss a write.
  if (options.isSole === true && notedMs !== null) return seenMs;
  // The clock actor writes every `clockEveryMs`. The factor allows for its jitter and for latency.
  const outageStartMs = (notedMs ?? -Infinity) + 1.5 * options.clockEveryMs;
  return Math.min(seenMs, Math.max(outageStartMs, seenMs - options.retentionLeastMs / 2));
}

/**
 * Returns the estimated monotonic time at which `revision` was written. Returns -Infinity if only the record's
 * timestamp counts: the revision was first seen more than `RETRY_WINDOW_MS` ago, or a sole node wrote it many starts ago.
 */
export function writtenMsOf({ oldRevision, recent }: RevisionAges, revision: number): number {
  if (revision <= (oldRevision ?? 0)) return -Infinity;
  let [low, high] = [0, recent.length - 1];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (recent[middle]!.revision < revision) low = middle + 1;
    else high = middle;
  }
  return recent[low]?.writtenMs ?? -Infinity;
}
