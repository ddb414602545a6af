import { RETRY_WINDOW_MS } from '../store/expiring-key.js';

/**
 * Measures the age of store revisions with the monotonic clock. After a jump in cluster time, the timestamp of a record
 * can look expired while the request that wrote it is still being resent. Every member measures, with the revisions
 * that its clock actor reports, so a new planner already knows the ages.
 */
export interface RevisionAges {
  /** Writes up to this revision count as older than `RETRY_WINDOW_MS`. Null until the first revision is noted. */
  oldRevision: number | null;
  /** The later revisions and when they were first seen, oldest first. */
  readonly recent: { revision: number; readonly seenMs: number }[];
}

/** Times are rounded up to a multiple of this value, which limits the length of `recent`. */
const RESOLUTION_MS = 100;

export function newRevisionAges(): RevisionAges {
  return { oldRevision: null, recent: [] };
}

/** Call with the revision of a read or a change, before looking for expired records in it. `nowMs` is monotonic. */
export function noteRevision(
  { options, ages }: { readonly options: { readonly isSole?: boolean }; readonly ages: RevisionAges },
  revision: number,
  nowMs: number,
): void {
  const { recent } = ages;
  // A sole node trusts the timestamps that it finds. Otherwise a short-lived process would never delete anything.
  ages.oldRevision ??= options.isSole === true ? revision : 0;
  const [last, seenMs] = [recent.at(-1), Math.ceil(nowMs / RESOLUTION_MS) * RESOLUTION_MS];
  if (last?.seenMs === seenMs) last.revision = Math.max(last.revision, revision);
  else if (last === undefined || revision > last.revision) recent.push({ revision, seenMs });
  while (recent[0] && nowMs - recent[0].seenMs >= RETRY_WINDOW_MS) ages.oldRevision = recent.shift()!.revision;
}

/**
 * Returns the monotonic time at which this member first saw `revision`. Returns -Infinity if that was more than
 * `RETRY_WINDOW_MS` ago. Only the record's timestamp then counts.
 */
export function firstSeenMs({ oldRevision, recent }: RevisionAges, revision: number): number {
  if (revision <= (oldRevision ?? 0)) return -Infinity;
  let [low, high] = [0, recent.length - 1];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (recent[middle]!.revision < revision) low = middle + 1;
    else high = middle;
  }
  return recent[low]?.seenMs ?? -Infinity;
}
