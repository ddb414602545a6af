import type { Compare } from '../../protocols/coordinator/index.js';
import { plainEqual } from '../../protocols/store/index.js';
import { RETRY_WINDOW_MS } from '../store/expiring-key.js';

/**
 * Measures the age of store revisions with the monotonic clock. After a jump in cluster time, the timestamp of a record
 * can look expired while the request that wrote it is still being resent.
 */
export interface RevisionAges {
  /** Writes up to this revision count as older than `RETRY_WINDOW_MS`. Null until the first revision is noted. */
  oldRevision: number | null;
  /** The later revisions and when they were first seen, oldest first. */
  readonly recent: { revision: number; readonly seenMs: number }[];
  /** The planner's leadership condition, and the first revision that was noted under it. */
  leadership: { readonly guard: Compare; readonly firstRevision: number } | null;
}

/** Times are rounded up to this, which limits the length of `recent`. */
const RESOLUTION_MS = 100;

export function newRevisionAges(): RevisionAges {
  return { oldRevision: null, recent: [], leadership: null };
}

/** Call with the revision of a read or a change, before looking for expired records in it. `nowMs` is monotonic. */
export function noteRevision(
  { options, ages }: { readonly options: { readonly isSole?: boolean }; readonly ages: RevisionAges },
  guard: Compare,
  revision: number,
  nowMs: number,
): void {
  const { recent } = ages;
  // A sole node trusts the timestamps that it finds. Otherwise a short-lived process would never delete a receipt.
  ages.oldRevision ??= options.isSole === true ? revision : 0;
  if (!plainEqual(ages.leadership?.guard ?? null, guard)) ages.leadership = { guard, firstRevision: revision };
  const [last, seenMs] = [recent.at(-1), Math.ceil(nowMs / RESOLUTION_MS) * RESOLUTION_MS];
  if (last?.seenMs === seenMs) last.revision = Math.max(last.revision, revision);
  else if (last === undefined || revision > last.revision) recent.push({ revision, seenMs });
  while (recent[0] && nowMs - recent[0].seenMs >= RETRY_WINDOW_MS) ages.oldRevision = recent.shift()!.revision;
}

/**
 * Returns the monotonic time at which the planner saw the run that ended at `revision`. Returns -Infinity if only the
 * run's timestamp counts, because it ended more than `RETRY_WINDOW_MS` ago or before the planner's election. Otherwise
 * each election would stop the removal of runs, however full the store is.
 */
export function endSeenMs({ oldRevision, recent, leadership }: RevisionAges, revision: number): number {
  if (revision <= Math.max(oldRevision ?? 0, leadership?.firstRevision ?? Infinity)) return -Infinity;
  let [low, high] = [0, recent.length - 1];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (recent[middle]!.revision < revision) low = middle + 1;
    else high = middle;
  }
  return recent[low]?.seenMs ?? -Infinity;
}
