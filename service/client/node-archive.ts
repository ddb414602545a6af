import type { Plain } from '../../runtime/schema/data.js';
import type { RunRecord, RunState } from '../../scheduler/model/index.js';
import type { ListQuery, PlaceInList } from '../../scheduler/requests/index.js';
import type { ArchivedLogChunk, LogArchive } from './log-archive.js';

/** The filters of a search, beyond those that the store supports. A run must match all of them. */
export type RunSearch = {
  /** Part of the task id, in any case. */
  readonly name?: string;
  /** The dedupe key, as it was submitted. */
  readonly key?: string;
  /** Part of the last attempt's error, in any case. */
  readonly error?: string;
  readonly attributes?: Readonly<Record<string, string>>;
  /** Selects runs that ended at or after this time, or are still open. */
  readonly fromMs?: number;
  /** Selects runs that ended before this time, and open runs that were created before it. */
  readonly toMs?: number;
  /** Leaves out the open runs that were created before this time. */
  readonly openFromMs?: number;
};
export type SearchQuery = ListQuery & RunSearch;

/** Runs that ended in this range may be missing from the archive. `fromMs` is 0 if the range has no start. */
export type Gap = { readonly fromMs: number; readonly toMs: number; readonly reason: string };

/** Finished runs, newest first. A page can be short, or even empty, and still have a `next` cursor. */
export type RunPage = { readonly runs: readonly RunRecord[]; readonly next?: PlaceInList };

export type TimeRange = { readonly fromMs: number; readonly toMs: number };

/** Statistics are kept by the minute for this long, and after that by the hour. */
export const MINUTES_KEPT_MS = 48 * 3_600_000;

export type SeriesQuery = TimeRange & {
  readonly bucketMs: number;
  readonly task?: string | undefined;
  readonly namespace?: string | undefined;
};

type Outcomes = { readonly succeeded: number; readonly failed: number; readonly cancelled: number };

/** The runs that ended in one interval. A percentile is null if no run in the interval was started. */
export type Bucket = Outcomes & {
  readonly atMs: number;
  readonly p50Ms: number | null;
  readonly p95Ms: number | null;
  readonly p99Ms: number | null;
  readonly waitP95Ms: number | null;
};

export const TASK_ORDERS = ['failures', 'slowdown', 'runs', 'name'] as const;

export type TaskStatsQuery = TimeRange & {
  readonly name?: string | undefined;
  readonly namespace?: string | undefined;
  readonly sort: (typeof TASK_ORDERS)[number];
  readonly limit: number;
  readonly offset: number;
};

export type RecentRun = {
  readonly executionId: string;
  readonly state: RunState;
  readonly endedMs: number;
  readonly durationMs: number | null;
};

export type TaskStats = Outcomes & {
  readonly task: string;
  /** The geometric mean of the durations of successful runs. */
  readonly typicalMs: number | null;
  /** The same for the range of equal length that ends at `fromMs`. */
  readonly previousTypicalMs: number | null;
  readonly recent: readonly RecentRun[];
  readonly lastFailure: { readonly executionId: string; readonly endedMs: number; readonly reason: string } | null;
};

export type LastSuccess = { readonly task: string; readonly endedMs: number };

export type TaskStatsPage = { readonly tasks: readonly TaskStats[]; readonly total: number };

/** `gaps` is present only if there is one. */
export type WithGaps<T> = T & { readonly gaps?: readonly Gap[] };

/** Since when, and why, the archive cannot be written. */
export type ArchiveStall = { readonly sinceMs: number; readonly reason: string };

/** The key of the random id by which an archive knows its store. */
export const STORE_ID_KEY = 'cluster/id';

/** The archive of a node in this process, as the node's other components see it. */
export interface NodeArchive extends LogArchive {
  readonly stall: ArchiveStall | undefined;
  /** Oldest first. Rejects if the archive is unavailable. */
  gaps(): Promise<readonly Gap[]>;
  /**
   * Searches the finished runs. Unless `isCurrent` is set, the store may have runs that the page lacks, and the caller
   * must search the store too. Never rejects.
   */
  search(query: SearchQuery): Promise<WithGaps<RunPage> & { readonly isCurrent: boolean }>;
  /** The newest run with this id. Rejects if the archive cannot be read, and may have the run. */
  find(runId: string): Promise<RunRecord | undefined>;
  /** A page of the journal of a durable run, from the record with the index `from`. Rejects if the archive is unavailable. */
  readJournal(runId: string, from: number): Promise<{ readonly records: readonly Plain[]; readonly hasMore: boolean }>;
  /** Rejects if the archive is unavailable. */
  series(query: SeriesQuery): Promise<WithGaps<{ readonly buckets: readonly Bucket[] }>>;
  /** Rejects if the archive is unavailable. */
  taskStats(query: TaskStatsQuery): Promise<WithGaps<TaskStatsPage>>;
  /** The `limit` tasks that have succeeded most recently. Rejects if the archive is unavailable. */
  lastSuccesses(limit: number): Promise<readonly LastSuccess[]>;
  /** Yields the records that a backup needs to restore the archive. */
  backupRecords(): AsyncIterable<ArchiveRecord>;
}

/** A finished run as the archive stores it, and as it is copied to a peer or a backup. */
export type ArchivedRun = { readonly id: string; readonly record: string; readonly journal?: string };

export type ArchiveRecord =
  | { readonly part: 'runs'; readonly runs: readonly ArchivedRun[] }
  | { readonly part: 'logs'; readonly chunks: readonly ArchivedLogChunk[] }
  /** The last record. `failure` says why the archive could not be read to its end. */
  | {
      readonly part: 'coverage';
      readonly revision: number;
      readonly endedMs: number;
      readonly gaps: readonly Gap[];
      readonly failure?: string;
    };

const archives = new WeakMap<object, NodeArchive>();

/** Makes every client of this running node use the archive. */
export function attachArchive(node: object, archive: NodeArchive): void {
  archives.set(node, archive);
}

/** Undefined for a node that has no disk of its own, such as one on a virtual clock. */
export function archiveOf(node: object): NodeArchive | undefined {
  return archives.get(node);
}

export function requireArchive(node: object): NodeArchive {
  const archive = archives.get(node);
  if (archive === undefined) throw new Error('this node has no archive; use a member that runs the scheduler');
  return archive;
}
