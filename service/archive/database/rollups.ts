import { namespaceOf, qualified, type RunRecord } from '../../../scheduler/model/index.js';
import { MINUTES_KEPT_MS } from '../../client/node-archive.js';
import { durationOf } from '../../client/run-facts.js';
import { getOrInsert } from '../../../runtime/collections/lists.js';
import { insertRows, parseColumn, queryAmong, type Database } from './sql.js';

/*
 * Statistics are summed up when runs are archived, so a chart reads a few rows however many runs it covers. A rollup
 * covers one minute, hour or day of one scope. A scope is a task id, a namespace followed by `:`, or '' for all runs.
 */

export const MINUTE_MS = 60_000;
export const HOUR_MS = 3_600_000;
const DAY_MS = 86_400_000;
export const ROLLUP_SIZES_MS = [DAY_MS, HOUR_MS, MINUTE_MS] as const;

/** Each bin of a histogram is this factor wider than the one before, so a percentile is within 3% of the true value. */
const BIN_FACTOR = 1.06;

/** Counts by bin. */
type Histogram = Record<number, number>;

export type Rollup = {
  succeeded: number;
  failed: number;
  cancelled: number;
  /** The sum of `ln(1 + duration)` over the successful runs. */
  logSum: number;
  readonly durations: Histogram;
  readonly waits: Histogram;
};

export type RollupRow = {
  readonly at_ms: number;
  readonly scope: string;
  readonly succeeded: number;
  readonly failed: number;
  readonly cancelled: number;
  readonly log_sum: number;
  readonly histograms: string;
};

export function emptyRollup(): Rollup {
  return { succeeded: 0, failed: 0, cancelled: 0, logSum: 0, durations: {}, waits: {} };
}

export function startOfInterval(atMs: number, sizeMs: number): number {
  return Math.floor(atMs / sizeMs) * sizeMs;
}

export function scopeOfNamespace(namespace = ''): string {
  return qualified(namespace, '');
}

/** Pass -1 to take runs out again. */
export async function addToRollups(
  db: Database,
  runs: readonly RunRecord[],
  nowMs: number,
  sign: 1 | -1,
): Promise<void> {
  for (const sizeMs of ROLLUP_SIZES_MS) {
    const intervals = new Map<number, Map<string, Rollup>>();
    for (const run of runs) {
      if (sizeMs === MINUTE_MS && run.finishedMs < nowMs - MINUTES_KEPT_MS) continue;
      const scopes = getOrInsert(intervals, startOfInterval(run.finishedMs, sizeMs), () => new Map<string, Rollup>());
      const namespace = namespaceOf(run.task.id);
      addRun(getOrInsert(scopes, '', emptyRollup), run, sign);
      addRun(getOrInsert(scopes, run.task.id, emptyRollup), run, sign);
      if (namespace !== '') addRun(getOrInsert(scopes, scopeOfNamespace(namespace), emptyRollup), run, sign);
    }
    for (const [atMs, scopes] of intervals) await store(db, sizeMs, atMs, scopes);
  }
}

function addRun(rollup: Rollup, run: RunRecord, sign: number): void {
  const durationMs = durationOf(run);
  if (run.state === 'FAILED') rollup.failed += sign;
  else if (run.state === 'CANCELLED') rollup.cancelled += sign;
  else {
    rollup.succeeded += sign;
    rollup.logSum += sign * Math.log1p(durationMs ?? 0);
  }
  if (durationMs === null) return;
  addSample(rollup.durations, durationMs, sign);
  // `notBeforeMs` is the time at which the last attempt became due.
  addSample(rollup.waits, Math.max(0, run.history.at(-1)!.startedMs - run.notBeforeMs), sign);
}

function addSample(histogram: Histogram, valueMs: number, sign: number): void {
  const bin = Math.round(Math.log1p(valueMs) / Math.log(BIN_FACTOR));
  histogram[bin] = (histogram[bin] ?? 0) + sign;
}

/** `share` is between 0 and 1. Null if the histogram is empty. */
export function percentileMs(histogram: Histogram, share: number): number | null {
  let left = share * Object.values(histogram).reduce((sum, count) => sum + count, 0);
  // Integer keys are enumerated in ascending order.
  const found = Object.entries(histogram).find(([, count]) => count > 0 && (left -= count) <= 0);
  return found === undefined ? null : Math.round(BIN_FACTOR ** Number(found[0]) - 1);
}

export function addRow(rollup: Rollup, row: RollupRow): void {
  rollup.succeeded += row.succeeded;
  rollup.failed += row.failed;
  rollup.cancelled += row.cancelled;
  rollup.logSum += row.log_sum;
  const stored = parseColumn<readonly Histogram[]>(row.histograms) ?? [];
  [rollup.durations, rollup.waits].forEach((histogram, at) => {
    for (const bin in stored[at]) histogram[+bin] = (histogram[+bin] ?? 0) + stored[at][+bin]!;
  });
}

const SUMS = ['succeeded', 'failed', 'cancelled', 'log_sum', 'histograms'];
const COLUMNS = ['size_ms', 'at_ms', 'scope', 'is_task', ...SUMS];
const REPLACE = `ON CONFLICT (size_ms, at_ms, scope) DO UPDATE SET ${SUMS.map((sum) => `${sum} = excluded.${sum}`).join()}`;

async function store(db: Database, sizeMs: number, atMs: number, scopes: ReadonlyMap<string, Rollup>): Promise<void> {
  const sql = 'SELECT * FROM orrery_rollups WHERE size_ms = ? AND at_ms = ? AND scope IN (…)';
  for (const row of await queryAmong<RollupRow>(db, sql, [...scopes.keys()], [sizeMs, atMs])) {
    addRow(scopes.get(row.scope)!, row);
  }
  // A run cannot be taken out of a rollup that was pruned.
  const valid = [...scopes].filter(
    ([, { succeeded, failed, cancelled }]) => Math.min(succeeded, failed, cancelled) >= 0,
  );
  const rows = valid.map(([scope, { succeeded, failed, cancelled, logSum, durations, waits }]) => {
    const isTask = Number(scope !== '' && !scope.endsWith(':'));
    return [sizeMs, atMs, scope, isTask, succeeded, failed, cancelled, logSum, JSON.stringify([durations, waits])];
  });
  await insertRows(db, 'orrery_rollups', COLUMNS, rows, REPLACE);
}
