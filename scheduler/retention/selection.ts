import type { KeyValue, StoreUsage } from '../../protocols/coordinator/index.js';
import type { SchedulerOptions } from '../options.js';
import { addTotals, oldestFirst, type FinishedRuns, type Totals } from './finished-runs.js';
import { deletionsAfter } from './pace.js';

/**
 * What to do with the runs of one index entry.
 * - `delete`: delete them.
 * - `mark`: delete them, but leave a marker for each dedupe key.
 * - `shrink`: replace them with receipts, because the store needs the space.
 * - `offload`: replace the large ones with receipts, but only if the archive has them.
 */
export type Removal = { readonly entry: KeyValue; readonly action: 'delete' | 'mark' | 'shrink' | 'offload' };

/** The index counts two bytes for a character, and the store counts one. */
export const INDEX_BYTES_PER_BYTE = 2;
/** With an archive, the store keeps only this much of the large runs, because every snapshot writes them again. */
const LARGE_BYTES_KEPT = 8_000_000;
/** The other members' archives get this long to read a large run. */
const PEERS_READ_MS = 3_000;
/** Between cleanups, a pass waits for this many runs beyond `retentionCount`, so that it fills a transaction. */
const COUNT_SLACK = 100;
/** A pass measures the store again once finished runs have added this share of its capacity. */
const MEASURE_AFTER_SHARE = 1 / 32;

/**
 * Chooses the runs to remove, oldest first.
 * @param usage Null until the store has reported its size. No run is then replaced with a receipt.
 * @param expiredMs The runs that ended before this time have reached the age limit.
 * @param measuredMsOf Returns when an entry's runs ended, measured with the monotonic clock (cluster time). Their age
 * counts from that time if it is later than `finishedMs`.
 */
export function selectRemovals(
  runs: FinishedRuns,
  options: SchedulerOptions,
  usage: StoreUsage | null,
  { nowMs, expiredMs }: { readonly nowMs: number; readonly expiredMs: number },
  measuredMsOf: (entry: KeyValue) => number,
): Removal[] {
  const { retentionCount, retentionLeastMs, isSole } = options;
  const removals: Removal[] = [];
  const left: Totals = { ...runs };
  let pacedCount = runs.count - deletionsAfter(runs.addedCount);
  let neededBytes = bytesToFree(runs, usage);
  for (const listed of oldestFirst(runs)) {
    const { entry, finishedMs, count, keyedCount, shrinkableBytes, largeBytes } = listed;
    const isSurplus =
      left.count - count >= retentionCount || (left.count > count && left.bytes > options.retentionBytes);
    const isForNextPass = left.count <= pacedCount && left.count > retentionCount + COUNT_SLACK;
    const isExcess = neededBytes > 0 || (isSurplus && !isForNextPass);
    const staysForUndo = listed.sagas.length === count && listed.sagas.every((id) => runs.openSagas.has(id));
    const keptFromMs = isExcess ? Math.max(expiredMs, nowMs - retentionLeastMs) : expiredMs;
    if (Math.max(finishedMs, measuredMsOf(entry)) < keptFromMs) {
      removals.push({ entry, action: keyedCount > 0 ? 'mark' : 'delete' });
      if (!staysForUndo) neededBytes -= listed.bytes;
    } else if (neededBytes > 0 && left.shrinkableBytes > 0) {
      if (shrinkableBytes > 0 && !staysForUndo) {
        removals.push({ entry, action: 'shrink' });
        neededBytes -= shrinkableBytes;
      }
    } else if (canOffload(left, options, usage) && (isSole === true || finishedMs < nowMs - PEERS_READ_MS)) {
      if (largeBytes > 0) removals.push({ entry, action: 'offload' });
    } else if (finishedMs >= keptFromMs) break;
    // A run that only looks old must not use up this pass's deletions.
    else pacedCount -= count;
    // A run whose removal is only delayed counts as removed. Otherwise a newer run would be deleted in its place.
    addTotals(left, listed, -1);
  }
  return removals;
}

/** Whether a pass may find something to remove, now or once the runs are old enough. */
export function hasExcess(runs: FinishedRuns, options: SchedulerOptions, usage: StoreUsage | null): boolean {
  if (runs.count > options.retentionCount + COUNT_SLACK) return true;
  return (runs.entries.size > 1 && runs.bytes > options.retentionBytes) || bytesToFree(runs, usage) > 0;
}

export function canOffload({ largeBytes }: Totals, options: SchedulerOptions, usage: StoreUsage | null): boolean {
  return options.hasArchive === true && usage !== null && largeBytes > LARGE_BYTES_KEPT;
}

export function isUsageStale({ addedBytes }: FinishedRuns, usage: StoreUsage | null): boolean {
  return usage !== null && addedBytes > INDEX_BYTES_PER_BYTE * MEASURE_AFTER_SHARE * usage.maxBytes;
}

/** Finished runs may take half of the space that open work leaves. The other half is free for new work. */
export function bytesToFree({ bytes }: Totals, usage: StoreUsage | null): number {
  if (usage === null) return 0;
  const freeBytes = INDEX_BYTES_PER_BYTE * (usage.maxBytes - usage.bytes);
  // The index overestimates small runs, which cannot take more than the whole store.
  const finishedBytes = Math.min(bytes, INDEX_BYTES_PER_BYTE * usage.bytes);
  return Math.min(bytes, (finishedBytes - freeBytes) / 2);
}
