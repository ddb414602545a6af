import { reasonOf } from '../../../scheduler/model/index.js';
import {
  MINUTES_KEPT_MS,
  type Bucket,
  type LastSuccess,
  type SeriesQuery,
  type TaskStats,
  type TaskStatsPage,
  type TaskStatsQuery,
  type TimeRange,
} from '../../client/node-archive.js';
import {
  addRow,
  emptyRollup,
  HOUR_MS,
  MINUTE_MS,
  percentileMs,
  ROLLUP_SIZES_MS,
  scopeOfNamespace,
  startOfInterval,
  type RollupRow,
} from './rollups.js';
import { findRows, searchRuns } from './search.js';
import { containing, usingIndex, type Database, type SqlValue } from './sql.js';

const RECENT_RUNS = 20;

/** Returns every bucket that overlaps the range. `bucketMs` must be a whole number of minutes. */
export async function readSeries(db: Database, query: SeriesQuery): Promise<readonly Bucket[]> {
  const { bucketMs, task, namespace } = query;
  const fromMs = startOfInterval(query.fromMs, bucketMs);
  const rollups = Array.from({ length: Math.ceil((query.toMs - fromMs) / bucketMs) }, emptyRollup);
  const sizeMs = ROLLUP_SIZES_MS.find((size) => bucketMs % size === 0)!;
  const rows = await db.query<RollupRow>(
    `SELECT * FROM orrery_rollups ${usingIndex(db, 'orrery_rollups_by_scope')}
     WHERE scope = ? AND size_ms = ? AND at_ms >= ? AND at_ms < ?`,
    [task ?? scopeOfNamespace(namespace), sizeMs, fromMs, fromMs + rollups.length * bucketMs],
  );
  for (const row of rows) addRow(rollups[Math.floor((row.at_ms - fromMs) / bucketMs)]!, row);
  return rollups.map(({ succeeded, failed, cancelled, durations, waits }, at) => ({
    atMs: fromMs + at * bucketMs,
    succeeded,
    failed,
    cancelled,
    p50Ms: percentileMs(durations, 0.5),
    p95Ms: percentileMs(durations, 0.95),
    p99Ms: percentileMs(durations, 0.99),
    waitP95Ms: percentileMs(waits, 0.95),
  }));
}

const ORDERS: Readonly<Record<TaskStatsQuery['sort'], string>> = Object.freeze({
  failures: 'failed DESC, succeeded + cancelled DESC, scope',
  slowdown: 'mean - previous_mean DESC NULLS LAST, scope',
  runs: 'succeeded + failed + cancelled DESC, scope',
  name: 'scope',
});

type TaskRow = Pick<RollupRow, 'scope' | 'succeeded' | 'failed' | 'cancelled'> & {
  readonly mean: number | null;
  readonly previous_mean: number | null;
  readonly total: number;
};

/** Lists the tasks that have a run in the range. The range is widened to whole minutes, or to hours if it is old. */
export async function readTaskStats(db: Database, query: TaskStatsQuery, nowMs: number): Promise<TaskStatsPage> {
  const { name = '', namespace, sort, limit, offset } = query;
  const precisionAt = (atMs: number): number => (atMs < nowMs - MINUTES_KEPT_MS + HOUR_MS ? HOUR_MS : MINUTE_MS);
  const rounded = (atMs: number, round: (value: number) => number): number =>
    round(atMs / precisionAt(atMs)) * precisionAt(atMs);
  const range = { fromMs: rounded(query.fromMs, Math.floor), toMs: rounded(query.toMs, Math.ceil) };
  const previous = { fromMs: rounded(2 * range.fromMs - range.toMs, Math.floor), toMs: range.fromMs };
  const selects: string[] = [];
  const parameters: SqlValue[] = [];
  for (const [isCurrent, period] of [previous, range].entries()) {
    for (const { sizeMs, fromMs, toMs } of spansOf(period, ROLLUP_SIZES_MS)) {
      selects.push(`SELECT ${isCurrent} AS is_current, scope, succeeded, failed, cancelled, log_sum FROM orrery_rollups
        WHERE size_ms = ? AND at_ms >= ? AND at_ms < ? AND is_task = 1 AND scope LIKE ? AND lower(scope) LIKE ? ESCAPE '!'`);
      parameters.push(sizeMs, fromMs, toMs, `${scopeOfNamespace(namespace)}%`, containing(name.toLowerCase()));
    }
  }
  if (selects.length === 0) return { tasks: [], total: 0 };
  const rows = await db.query<TaskRow>(
    `SELECT *, count(*) OVER () AS total FROM (
       SELECT scope, sum(is_current * succeeded) AS succeeded, sum(is_current * failed) AS failed,
         sum(is_current * cancelled) AS cancelled,
         sum(is_current * log_sum) / nullif(sum(is_current * succeeded), 0) AS mean,
         sum((1 - is_current) * log_sum) / nullif(sum((1 - is_current) * succeeded), 0) AS previous_mean
       FROM (${selects.join(' UNION ALL ')}) AS spans GROUP BY scope HAVING max(is_current) = 1) AS tasks
     ORDER BY ${ORDERS[sort]} LIMIT ? OFFSET ?`,
    [...parameters, limit, offset],
  );
  const tasks: TaskStats[] = [];
  for (const row of rows) tasks.push(await statsOf(db, row, range));
  return { tasks, total: rows[0]?.total ?? 0 };
}

/** Covers a range with as few rollups as possible: days in the middle, and hours and minutes at the ends. */
function spansOf({ fromMs, toMs }: TimeRange, sizesMs: readonly number[]): (TimeRange & { sizeMs: number })[] {
  const [sizeMs, ...smaller] = sizesMs;
  if (sizeMs === undefined || fromMs >= toMs) return [];
  const inner = { fromMs: Math.ceil(fromMs / sizeMs) * sizeMs, toMs: startOfInterval(toMs, sizeMs), sizeMs };
  if (inner.fromMs >= inner.toMs) return spansOf({ fromMs, toMs }, smaller);
  return [
    ...spansOf({ fromMs, toMs: inner.fromMs }, smaller),
    inner,
    ...spansOf({ fromMs: inner.toMs, toMs }, smaller),
  ];
}

async function statsOf(db: Database, row: TaskRow, range: TimeRange): Promise<TaskStats> {
  const { scope: task, succeeded, failed, cancelled, mean, previous_mean: previousMean } = row;
  const { rows } = await findRows(db, { task, ...range, limit: RECENT_RUNS });
  const [failure] = failed === 0 ? [] : (await searchRuns(db, { task, ...range, state: 'FAILED', limit: 1 })).runs;
  const last = failure?.history.at(-1);
  return {
    task,
    succeeded,
    failed,
    cancelled,
    typicalMs: mean === null ? null : Math.round(Math.expm1(mean)),
    previousTypicalMs: previousMean === null ? null : Math.round(Math.expm1(previousMean)),
    recent: rows.map((run) => ({
      executionId: run.id,
      state: run.state,
      endedMs: run.ended_ms,
      durationMs: run.duration_ms,
    })),
    lastFailure:
      failure === undefined
        ? null
        : { executionId: failure.executionId, endedMs: failure.finishedMs, reason: last ? reasonOf(last) : '' },
  };
}

/** Finds the tasks in the daily rollups, because grouping the runs would read all of them. */
export function readLastSuccesses(db: Database, limit: number): Promise<readonly LastSuccess[]> {
  return db.query<LastSuccess>(
    `SELECT * FROM (
       SELECT scope AS task,
         (SELECT max(ended_ms) FROM orrery_runs WHERE task = scope AND state = 'SUCCEEDED') AS "endedMs"
       FROM orrery_rollups WHERE size_ms = ? AND is_task = 1 AND succeeded > 0 GROUP BY scope) AS tasks
     WHERE "endedMs" IS NOT NULL ORDER BY "endedMs" DESC LIMIT ?`,
    [ROLLUP_SIZES_MS[0], limit],
  );
}
