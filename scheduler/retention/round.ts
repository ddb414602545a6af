import type { Compare, Operation } from '../../protocols/coordinator/index.js';
import type { Reading } from '../store/pages.js';
import type { AgeSample } from './age-sample.js';

/**
 * The two groups of records, each with its own scan. One group holds finished runs. The other holds the records of
 * schedules, dedupe keys and rollouts, and can have millions of them.
 */
export const RECORDS = Object.freeze(['executions', 'others'] as const);
export type Records = (typeof RECORDS)[number];

/**
 * Cutoff times for deletion. `executionsMs` applies to finished runs, and `keysMs` applies to dedupe markers.
 */
type Bounds = { readonly executionsMs: number; readonly keysMs: number };

/** The runs that the index listed at one revision. */
export type IndexSnapshot = { readonly revision: number; readonly ids: Set<string> };

/** One scan through a group of records. */
export type Round = {
  readonly of: Records;
  guard: Compare;
  readonly nowMs: number;
  /** The monotonic time that corresponds to `nowMs`. */
  readonly startedMs: number;
  /** When the first of the records that were kept expires (cluster time). */
  expiryMs: number;
  readonly includesRollouts: boolean;
  /** A round asks the node's archive before its first deletion. `none`: there is no archive, or no finished run. */
  archive: 'none' | 'unasked' | 'asked' | 'ready';
  /** A scan that only lists runs does not wait for the archive. */
  removesRuns: boolean;
  /** The lowest revision among the index entries that are kept. A run that ended before it is not in the index. */
  readonly listedFromRevision: number;
  /** Set if this scan adds the missing runs to the index. */
  readonly listed?: IndexSnapshot;
  /** When the runs themselves must be read again (cluster time), because the index does not cover some record. */
  scanDueMs: number;
  /** The rollouts that a schedule refers to. All schedules are read before the first rollout. */
  readonly scheduledRollouts: Set<string>;
  readonly from: Bounds;
  /** The scan position, or undefined when everything has been read. */
  reading: Reading | undefined;
  /** The scan pauses until this monotonic time. */
  pauseEndMs: number;
  /** When the scan last started waiting for a timer or the store. The delay since then shows how busy the node is. */
  waitsSinceMs: number;
  /** The writes that have not been sent yet. */
  changes: Operation[];
  transactionsInFlight: number;
  /** How many transactions may be sent together. See `batchesAfter`. */
  transactionsMax: number;
  /** True if the planner lost its leadership or the store failed. The next request starts a new scan. */
  hasFailed: boolean;
  readonly kept: { readonly [K in keyof Bounds]: AgeSample };
};

/** A record that has already expired is ignored, because this scan deletes it. */
export function noteExpiry(round: Round, expiryMs: number): void {
  if (expiryMs >= round.nowMs) round.expiryMs = Math.min(round.expiryMs, expiryMs);
}
