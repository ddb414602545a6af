import { DEFAULT_STORE_OPTIONS, type StoreOptions } from '../protocols/recipes/client/client.js';
import type { Offer } from './model/routing/offer.js';

/** The settings of a node's scheduler. All durations are in milliseconds. */
export type SchedulerOptions = {
  readonly store: StoreOptions;
  /** The number of attempts that a worker runs concurrently. */
  readonly slots: number;
  /** How many extra attempts a worker may buffer while its tasks are short. Needs a dispatcher. Default 0. */
  readonly prefetch?: number;
  /**
   * Set if the node has no peers and hosts its own store, so no other process can take over its runs. Attempts then do
   * not depend on a lease, and only the task's executor enforces their timeout. Default false.
   */
  readonly isSole?: boolean;
  /**
   * A sole node trusts the timestamps of the records that it wrote before this many of its latest starts. Otherwise a
   * process that is always short-lived would never delete a record. Default 20.
   */
  readonly protectedStarts?: number;
  /**
   * A timed-out or cancelled attempt gets this long to stop. Meanwhile it keeps its worker slot and counts against
   * limits. The value must be the same on all nodes. By default the scheduler does not wait.
   */
  readonly abortGraceMs?: number;
  /** The maximum number of remote workers' sessions that this node holds. */
  readonly sessionsMax: number;
  /** The labels, queues and task types that this node's worker accepts. Default: any task without a routing rule. */
  readonly offer?: Offer;
  /**
   * If true, an elected dispatcher assigns runs. If false, workers claim runs.
   * Must be false if the coordinator's transactions are not linearizable, and the same on all nodes.
   */
  readonly assigns: boolean;
  /**
   * How many waiting runs the dispatcher caches, earliest first. The cache holds at least 8, and can briefly double.
   * Runs with a priority, limit or route wait in separate queues, and each such queue caches half this number. The
   * queue of workflow runs caches a quarter.
   */
  readonly dueInMemory: number;
  /**
   * Before claiming a run, a worker waits a random time up to this long, so that workers do not all race for it. With
   * the gossip coordinator, workers are ranked for each run: the first does not wait, the second waits half this time,
   * and the others wait up to twice this time.
   */
  readonly claimSpreadMs: number;
  /** The planner reads the wall clock at least this often, because the clock can jump. */
  readonly planEveryMs: number;
  readonly reapEveryMs: number;
  /** When a worker's claim disappears, the scheduler waits this long before it reclaims the RUNNING run. */
  readonly reapGraceMs: number;
  /** How often a planner that is not the leader campaigns again. */
  readonly campaignEveryMs: number;
  /** How often each node publishes its wall clock. */
  readonly clockEveryMs: number;
  /**
   * How long a node waits for a majority of members to publish their clocks. After that, the node computes the cluster
   * time from the clocks that it has received.
   */
  readonly clockPatienceMs: number;
  readonly auditEveryMs: number;
  /**
   * If true, each node's auditor also reports changes to runs, which requires it to cache every run. If false, auditors
   * report only changes to schedules and ticks.
   */
  readonly auditsExecutions: boolean;
  /** An auditor pauses if it would have to cache more store records than this. 0 means no limit. */
  readonly auditRecordsMax: number;
  /** If a tick has no record in the auditor's cache for this long, the auditor reports the tick as lost. */
  readonly auditGraceMs: number;
  /** How long finished runs and ticks are kept. */
  readonly retentionMs: number;
  /** The maximum number of finished runs to keep. The oldest are removed first. */
  readonly retentionCount: number;
  /** The maximum total size of finished runs, in bytes. A character counts as two bytes. */
  readonly retentionBytes: number;
  /** Finished runs are kept at least this long despite the other limits, so that a resent submission is recognised. */
  readonly retentionLeastMs: number;
  /**
   * How long the scheduler remembers a dedupe key after its run ends, even if the run itself is deleted. The same
   * applies to submission ids from a definitions file. The minimum is one day.
   */
  readonly dedupeKeyMs: number;
  /** For tests that keep a long history: a run with a dedupe key is deleted when its key expires. */
  readonly keysEndRuns?: boolean;
  /** Set if the node copies finished runs to an archive. Retention then lets the archive read them first. */
  readonly hasArchive?: boolean;
  /** The interval between cleanup passes. Each pass deletes expired records until none is left. */
  readonly pruneEveryMs: number;
};

export const DEFAULT_SCHEDULER_OPTIONS: SchedulerOptions = Object.freeze({
  store: DEFAULT_STORE_OPTIONS,
  slots: 8,
  sessionsMax: 10_000,
  assigns: true,
  dueInMemory: 512,
  claimSpreadMs: 40,
  planEveryMs: 1_000,
  reapEveryMs: 500,
  reapGraceMs: 500,
  campaignEveryMs: 5_000,
  clockEveryMs: 2_000,
  clockPatienceMs: 10_000,
  auditEveryMs: 2_000,
  auditsExecutions: true,
  auditRecordsMax: 20_000,
  auditGraceMs: 5_000,
  retentionMs: 86_400_000,
  retentionCount: 10_000,
  retentionBytes: 128_000_000,
  retentionLeastMs: 60_000,
  dedupeKeyMs: 30 * 86_400_000,
  pruneEveryMs: 60_000,
});
