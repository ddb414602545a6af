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
  readonly recent: { revision: number; readonly seenMs: number; readonly writtenMs: number | null }[];
  /** When a revision was last noted. */
  notedMs: number | null;
}

/** Times are rounded up to a multiple of this value, which limits the length of `recent`. */
const RESOLUTION_MS = 100;

export function newRevisionAges(): RevisionAges {
  return { oldRevision: null, recent: [], notedMs: null };
}

/**
 * Call with the revision of a response, before looking for expired records in it. The revision of a watch may be out of
 * date, and would hide an outage. `nowMs` is monotonic.
 */
export function noteRevision(
  { options, ages }: { readonly options: SchedulerOptions; readonly ages: RevisionAges },
  revision: number,
  nowMs: number,
): void {
  const { recent, notedMs } = ages;
  // A sole node trusts the timestamps that it finds. Otherwise a short-lived process would never delete a receipt.
  ages.oldRevision ??= options.isSole === true ? revision : 0;
  const [last, seenMs] = [recent.at(-1), Math.ceil(nowMs / RESOLUTION_MS) * RESOLUTION_MS];
  const writtenMs = estimateWrite(options, notedMs, seenMs);
  ages.notedMs = seenMs;
  if (last?.seenMs === seenMs && last.writtenMs === writtenMs) last.revision = Math.max(last.revision, revision);
  else if (last === undefined || revision > last.revision) recent.push({ revision, seenMs, writtenMs });
  while (recent[0] && nowMs - recent[0].seenMs >= RETRY_WINDOW_MS) ages.oldRevision = recent.shift()!.revision;
}

/**
 * After a restart or an outage, a member cannot tell which writes are new. Counting all of them as new would pause the
 * removal of runs for `retentionLeastMs`, even in a full store. Counting them as old would leave the new ones
 * unprotected. So they count as at most half of `retentionLeastMs` old.
 */
function estimateWrite(options: SchedulerOptions, notedMs: number | null, seenMs: number): number | null {
  // An idle sole node notes nothing, but it cannot miss a write.
  if (options.isSole === true) return notedMs === null ? null : seenMs;
  // The clock actor writes every `clockEveryMs`. The factor allows for its jitter and for latency.
  const outageStartMs = (notedMs ?? -Infinity) + 1.5 * options.clockEveryMs;
  return Math.min(seenMs, Math.max(outageStartMs, seenMs - options.retentionLeastMs / 2));
}

/**
 * Returns the estimated monotonic time at which `revision` was written. Returns -Infinity if only the record's
 * timestamp counts: the revision was first seen more than `RETRY_WINDOW_MS` ago, or a sole node found it at startup.
 */
export function writtenMsOf({ oldRevision, recent, notedMs }: RevisionAges, revision: number): number {
  if (revision <= (oldRevision ?? 0)) return -Infinity;
  // A watch can show a write before any response does.
  if (revision > (recent.at(-1)?.revision ?? 0)) return notedMs ?? -Infinity;
  let [low, high] = [0, recent.length - 1];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (recent[middle]!.revision < revision) low = middle + 1;
    else high = middle;
  }
  return recent[low]!.writtenMs ?? -Infinity;
}
