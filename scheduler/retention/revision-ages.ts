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
  /** The later revisions, oldest first. `seenMs` is when they were first noted. See `writtenMsOf` for `writtenMs`. */
  readonly recent: { revision: number; readonly seenMs: number; readonly writtenMs: number | null }[];
  /** When a revision was last noted. */
  notedMs: number | null;
}

/** Times are rounded up to a multiple of this value, which limits the length of `recent`. */
const RESOLUTION_MS = 100;

export function newRevisionAges(): RevisionAges {
  return { oldRevision: null, recent: [], notedMs: null };
}

/** Call with the revision of a read or a change, before looking for expired records in it. `nowMs` is monotonic. */
export function noteRevision(
  { options, ages }: { readonly options: SchedulerOptions; readonly ages: RevisionAges },
  revision: number,
  nowMs: number,
): void {
  const { recent, notedMs } = ages;
  // A sole node trusts the timestamps that it finds. Otherwise a short-lived process would never delete a receipt.
  ages.oldRevision ??= options.isSole === true ? revision : 0;
  const [last, seenMs] = [recent.at(-1), Math.ceil(nowMs / RESOLUTION_MS) * RESOLUTION_MS];
  // An idle sole node notes nothing, but it cannot miss a write.
  const gapMaxMs = options.isSole === true ? Infinity : options.clockEveryMs;
  const writtenMs = notedMs === null ? null : Math.min(seenMs, notedMs + gapMaxMs);
  ages.notedMs = seenMs;
  if (last?.seenMs === seenMs && last.writtenMs === writtenMs) last.revision = Math.max(last.revision, revision);
  else if (last === undefined || revision > last.revision) recent.push({ revision, seenMs, writtenMs });
  while (recent[0] && nowMs - recent[0].seenMs >= RETRY_WINDOW_MS) ages.oldRevision = recent.shift()!.revision;
}

/**
 * Estimates the monotonic time at which `revision` was written. Returns -Infinity if it was written before this member
 * started or more than `RETRY_WINDOW_MS` ago. A write that the member missed during an outage counts from the start of
 * the outage. Otherwise each restart and outage would pause the removal of records, even in a full store.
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
