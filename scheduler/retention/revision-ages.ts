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
  /** The planner's leadership condition. */
  guard: Compare | null;
  /** The first revision that was noted under `guard`. */
  firstRevision: number | null;
}

/** Times are rounded up to a multiple of this value, which limits the length of `recent`. */
const RESOLUTION_MS = 100;

export function newRevisionAges(): RevisionAges {
  return { oldRevision: null, recent: [], guard: null, firstRevision: null };
}

export function noteLeadership(ages: RevisionAges, guard: Compare): void {
  if (!plainEqual(ages.guard, guard)) [ages.guard, ages.firstRevision] = [guard, null];
}

/** Call with the revision of a read or a change, before looking for expired records in it. `nowMs` is monotonic. */
export function noteRevision(
  { options, ages }: { readonly options: { readonly isSole?: boolean }; readonly ages: RevisionAges },
  revision: number,
  nowMs: number,
): void {
  const { recent } = ages;
  // A sole node trusts the timestamps that it finds. Otherwise a short-lived process would never delete a receipt.
  ages.oldRevision ??= options.isSole === true ? revision : 0;
  ages.firstRevision ??= revision;
  const [last, seenMs] = [recent.at(-1), Math.ceil(nowMs / RESOLUTION_MS) * RESOLUTION_MS];
  if (last?.seenMs === seenMs) last.revision = Math.max(last.revision, revision);
  else if (last === undefined || revision > last.revision) recent.push({ revision, seenMs });
  while (recent[0] && nowMs - recent[0].seenMs >= RETRY_WINDOW_MS) ages.oldRevision = recent.shift()!.revision;
}

/**
 * Returns the monotonic time at which the planner saw the run that ended at `revision`. Returns -Infinity if only the
 * run's timestamp counts, because it ended more than `RETRY_WINDOW_MS` ago or before `firstRevision`. If the runs
 * of earlier planners counted as new, each election would pause their removal, even in a full store.
 */
export function endSeenMs({ oldRevision, recent, firstRevision }: RevisionAges, revision: number): number {
  if (revision <= Math.max(oldRevision ?? 0, firstRevision ?? Infinity)) return -Infinity;
  let [low, high] = [0, recent.length - 1];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (recent[middle]!.revision < revision) low = middle + 1;
    else high = middle;
  }
  return recent[low]?.seenMs ?? -Infinity;
}
