import type { Context } from '../../runtime/actor/context.js';
import { combineMessages, messages, t, type MessageOf } from '../../runtime/schema/schema.js';
import { compareType, coordinatorAnswers, type Compare, type Operation } from '../../protocols/coordinator/index.js';
import { storeTimers, type StoreClient } from '../../protocols/recipes/client/client.js';
import type { SchedulerOptions } from '../options.js';
import type { PrunedRuns } from '../store/ended-runs.js';
import type { Reminder } from './reminder.js';
import { writtenMsOf, type RevisionAges } from './revision-ages.js';
import type { Reading } from '../store/pages.js';
import type { AgeSample } from './age-sample.js';
import { revisionUpdates, timeUpdates, type KnowsTime } from '../clock/cluster-time-user.js';
import type { FinishedRuns } from './finished-runs.js';
import type { MarkerTotals } from './key-space.js';
import type { Removal } from './selection.js';

/**
 * The two groups of records, each with its own scan. One group holds finished runs. The other holds the records of
 * schedules, dedupe keys and rollouts, and can have millions of them.
 */
export const RECORDS = Object.freeze(['executions', 'others'] as const);
export type Records = (typeof RECORDS)[number];

export const retentionRequests = messages('retention-request', {
  /**
   * Deletes the records that have expired by `nowMs`. Each deletion requires the planner's leadership condition,
   * `guard`. If a scan is already running, it continues with the new `guard`.
   */
  'remove-old': {
    guard: compareType,
    nowMs: t.int,
    /** Set by a planner that sleeps until it is reminded. See `reminder.ts`. */
    remindsPlanner: t.optional(t.bool),
  },
  /** Sent by a new leader. Retention then removes finished runs as soon as they are in excess. */
  'follow-index': { guard: compareType },
  /**
   * The response of this node's archive to the observation `retention-waits`, with the same `revision`. `isArchived` is
   * true if the runs are on the archive's disk.
   */
  'archive-ready': { revision: t.optional(t.int), isArchived: t.optional(t.bool) },
});

export const retentionMessages = combineMessages(
  'retention',
  retentionRequests,
  messages('retention', { 'read-on': { of: t.oneOf(...RECORDS) }, 'remind-planner': {}, 'trim-now': {} }),
  timeUpdates,
  revisionUpdates,
  coordinatorAnswers,
  storeTimers,
);
export type RetentionMessage = MessageOf<typeof retentionMessages>;
export type RetentionContext = Context<RetentionMessage>;

export type ScanContinuation = { readonly kind: 'page' | 'change' | 'removal'; readonly of: Records };
export type TrimContinuation =
  | { readonly kind: 'usage' | 'trimmed' }
  | { readonly kind: 'runs'; readonly batch: readonly Removal[] };
export type RetentionContinuation = ScanContinuation | TrimContinuation;

export const INDEX_MIRROR = 'ended';

/** Finished runs are deleted after this long, even if the archive has not read them. */
export const ARCHIVE_TIMEOUT_MS = 30_000;

/** One scan through a group of records. */
export type Round = {
  readonly of: Records;
  guard: Compare;
  readonly nowMs: number;
  /** The monotonic time that corresponds to `nowMs`. */
  readonly startedMs: number;
  /** When the first of the records that were kept expires (cluster time). */
  expiryMs: number;
  /** A round asks the node's archive before its first deletion. `none`: there is no archive, or no finished run. */
  archive: 'none' | 'unasked' | 'asked' | 'ready';
  /** When the runs themselves must be read again (cluster time), because the index does not cover some record. */
  scanDueMs: number;
  /** The rollouts that a schedule refers to. All schedules are read before the first rollout. */
  readonly scheduledRollouts: Set<string>;
  /** Runs that ended before this time are removed. */
  readonly runsFromMs: number;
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
  readonly keptRuns: AgeSample;
  /** The dedupe markers that the scan has kept, and those that were written meanwhile. */
  readonly markers: MarkerTotals;
};

/** A record that has already expired is ignored, because this scan deletes it. */
export function noteExpiry(round: Round, expiryMs: number): void {
  if (expiryMs >= round.nowMs) round.expiryMs = Math.min(round.expiryMs, expiryMs);
}

/** When `revision` was written, measured with the monotonic clock and expressed in the round's cluster time. */
export function measuredMsIn(round: Round, ages: RevisionAges, revision: number): number {
  return round.nowMs + writtenMsOf(ages, revision) - round.startedMs;
}

/** What a periodic cleanup passes on to its scans. */
export type Cleanup = Pick<Round, 'guard' | 'nowMs' | 'startedMs'>;

/** One pass over the oldest entries of the index of finished runs. */
export interface Pass {
  readonly guard: Compare;
  /** Set if the pass is part of a periodic cleanup. Only then are runs removed because of their age. */
  readonly cleanup: Cleanup | null;
  /** True if an API actor waits for the end of this pass. */
  makesRoom: boolean;
  /** The revision of the request for room that this pass serves, or 0. */
  requestRevision: number;
  /** The write of `keysFull` that has not been sent yet. */
  keysChange?: Operation | undefined;
  /** The removals that have not been sent yet, newest first. */
  removals: Removal[];
  /** While the pass waits for the archive: the revision that the archive must reach. Otherwise 0. */
  awaitedRevision: number;
  batchesInFlight: number;
  /** When the batches in flight were sent (monotonic), or null before the first ones. */
  sentMs: number | null;
  hasFailed: boolean;
}

export interface Trim {
  /** The planner's leadership condition, or null if this node is not known to lead. */
  guard: Compare | null;
  runs: FinishedRuns;
  pass: Pass | null;
  /** A periodic cleanup that waits for the next pass. */
  cleanup: Cleanup | null;
  /** The archive has all runs that ended up to this revision. */
  archivedRevision: number;
  /** Whether the archive has failed to confirm the last request. */
  isArchiveBehind: boolean;
  /** The revision of the last request for room that a pass has served and deleted. */
  servedRevision: number;
  /** Whether the store had the key `keysFull` at the last pass. */
  areKeysRefused: boolean;
}

export interface RetentionState extends KnowsTime {
  readonly options: SchedulerOptions;
  /** Set by `afterUpgrade`. */
  readonly clusterVersion?: number;
  readonly store: StoreClient<RetentionContinuation>;
  readonly rounds: Map<Records, Round>;
  /** The cutoff from the last scan: runs that ended before this time exceed `retentionCount` or `retentionBytes`. */
  roomFromMs: number;
  readonly trim: Trim;
  /** The last complete scan of the finished runs themselves: its planner, its time, and when the next one is due. */
  lastScan: { readonly guard: Compare; readonly atMs: number; dueMs: number } | null;
  /** The dedupe markers in the store. They are valid only if `lastScan` is of this planner. */
  markers: MarkerTotals;
  /** The signal keys that are kept as long as a marker. */
  signalKeys: MarkerTotals;
  readonly reminder: Reminder;
  readonly ages: RevisionAges;
  /** Covers the finished runs that this actor has deleted, or is about to. */
  pruned: PrunedRuns;
}
