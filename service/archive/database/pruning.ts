import type { ArchiveLimits } from '../../config/history-limits.js';
import { MINUTES_KEPT_MS } from '../../client/node-archive.js';
import { removeLogs } from './logs.js';
import { dropGapsBefore } from './coverage.js';
import { MINUTE_MS, ROLLUP_SIZES_MS } from './rollups.js';
import { queryAmong, usingIndex, type Database } from './sql.js';
import { addToTotals, readTotals, type Kind, type Total } from './totals.js';
import { tunableCount } from '../../../runtime/node/requests/tunable.js';

/** One step deletes at most this many runs, so that queries and writes need not wait long. */
const RUNS_PER_STEP = tunableCount(2_000);
/** The store keeps runs for this long whatever the limits, and lists must include every run that the store has. */
const LEAST_AGE_MS = 60_000;
/** The maximum number of rollups of each size. It matters only if task ids are rarely used twice. */
const ROLLUPS_MAX = 300_000;

const STATES = { succeeded: ['SUCCEEDED'], unsuccessful: ['FAILED', 'CANCELLED'] } as const;
type Prunable = keyof typeof STATES;

/**
 * A success that took the place of a failed run stays as long as that run, which could otherwise be retried again. It is
 * a retry, or the first success with the run's key. A retry's id does not reveal its run, so any earlier failure counts.
 */
const REPLACES_FAILURE = `(
  ((run.id LIKE '%=resumed-%' OR run.id LIKE '%=retry-%') AND EXISTS (
    SELECT 1 FROM orrery_runs WHERE task = run.task AND state IN ('FAILED', 'CANCELLED') AND ended_ms <= run.ended_ms))
  OR EXISTS (
    SELECT 1 FROM orrery_tags AS own
    CROSS JOIN orrery_tags AS failure
    CROSS JOIN orrery_runs AS failed
    WHERE own.run = run.seq AND own.tag LIKE 'key %'
      AND failure.tag = own.tag AND failure.state IN ('FAILED', 'CANCELLED') AND failure.ended_ms <= run.ended_ms
      AND failed.seq = failure.run AND failed.task = run.task
      AND failure.ended_ms >= coalesce((
        SELECT previous.created_ms FROM orrery_tags AS success CROSS JOIN orrery_runs AS previous
        WHERE success.tag = own.tag AND success.state = 'SUCCEEDED' AND success.ended_ms < run.ended_ms
          AND previous.seq = success.run AND previous.task = run.task
        ORDER BY success.ended_ms DESC LIMIT 1), 0)))`;

/** A run, or a chunk of a log. */
type Row = {
  readonly seq: number;
  readonly id: string;
  readonly ended_ms: number;
  readonly kind: Kind;
  readonly bytes: number;
};

/** Deletes some of the data that exceeds the limits. Resolves with true if more may be left. */
export async function prune(db: Database, limits: ArchiveLimits, nowMs: number): Promise<boolean> {
  const oldestMs = nowMs - Math.max(limits.successMs, limits.failureMs);
  const hasRemoved = await db.transaction(async () => {
    const expired = [
      ...(await oldestRuns(db, 'succeeded', nowMs - limits.successMs)),
      ...(await oldestRuns(db, 'unsuccessful', nowMs - limits.failureMs)),
      // These belong to runs that never reached this archive, or are still open.
      ...(await oldestLogs(db, oldestMs, 'any')),
    ];
    const rows = expired.length > 0 ? expired : await surplusRows(db, limits, nowMs);
    await removeRows(db, rows);
    if (rows.length === 0) await pruneSummaries(db, oldestMs, nowMs);
    return rows.length > 0;
  });
  if (!hasRemoved && db.dialect === 'sqlite') await returnFreePages(db);
  return hasRemoved;
}

async function oldestRuns(db: Database, kind: Prunable, beforeMs: number): Promise<Row[]> {
  const sql = `SELECT seq, id, ended_ms, kind, bytes FROM orrery_runs AS run
    WHERE state = ? AND ended_ms < ? AND kind <> 'kept' ${kind === 'succeeded' ? `AND NOT ${REPLACES_FAILURE}` : ''}
    ORDER BY ended_ms, id LIMIT ${RUNS_PER_STEP}`;
  const rows: Row[] = [];
  for (const state of STATES[kind]) rows.push(...(await db.query<Row>(sql, [state, beforeMs])));
  return rows.sort((left, right) => left.ended_ms - right.ended_ms).slice(0, RUNS_PER_STEP);
}

/** The oldest chunks of logs, except for those whose run is in the archive, or is one of a schedule's last runs. */
function oldestLogs(db: Database, beforeMs: number, except: 'any' | 'kept'): Promise<Row[]> {
  return db.query<Row>(
    `SELECT seq, 'logs' AS kind, bytes FROM orrery_logs WHERE at_ms < ? AND NOT EXISTS (
       SELECT 1 FROM orrery_runs WHERE id = execution_id${except === 'kept' ? ` AND kind = 'kept'` : ''})
     ORDER BY at_ms LIMIT ${RUNS_PER_STEP}`,
    [beforeMs],
  );
}

/**
 * Selects rows to delete while the count or the size is over its limit. The oldest row of the largest kind goes first,
 * so a flood of successes or logs cannot push out a few failures.
 */
async function surplusRows(db: Database, limits: ArchiveLimits, nowMs: number): Promise<Row[]> {
  const totals = (await readTotals(db))
    .filter(({ kind }) => kind !== 'kept')
    .map((total) => ({ ...total, count: total.kind === 'logs' ? 0 : total.count }));
  const exceeded = (): 'count' | 'bytes' | undefined =>
    (['count', 'bytes'] as const).find((unit) => sumOf(totals, unit) > limits[unit]);
  if (exceeded() === undefined) return [];
  const logs = totals.find(({ kind }) => kind === 'logs');
  if (logs !== undefined) logs.bytes -= await keptLogBytes(db);
  const candidates = new Map<Kind, Row[]>();
  for (const kind of ['succeeded', 'unsuccessful'] as const) {
    candidates.set(kind, (await oldestRuns(db, kind, nowMs - LEAST_AGE_MS)).reverse());
  }
  candidates.set('logs', (await oldestLogs(db, nowMs - LEAST_AGE_MS, 'kept')).reverse());
  // If only successes that replace failures are left, the failures must go first.
  const oldSuccess = `SELECT 1 FROM orrery_runs WHERE state = 'SUCCEEDED' AND ended_ms < ? AND kind <> 'kept' LIMIT 1`;
  const areHeld =
    candidates.get('succeeded')!.length === 0 && (await db.query(oldSuccess, [nowMs - LEAST_AGE_MS])).length > 0;
  if (areHeld) candidates.set('succeeded', candidates.get('unsuccessful')!);
  const surplus: Row[] = [];
  for (let unit = exceeded(); unit !== undefined && surplus.length < RUNS_PER_STEP; unit = exceeded()) {
    const [largest] = totals.sort((left, right) => right[unit] - left[unit]);
    const row = candidates.get(largest!.kind)?.pop();
    if (row === undefined) break;
    surplus.push(row);
    if (row.kind !== 'logs') largest!.count--;
    largest!.bytes -= row.bytes;
  }
  return surplus;
}

/** The logs of a schedule's last runs cannot be deleted, so they must not count against the limit. */
async function keptLogBytes(db: Database): Promise<number> {
  const [total] = await db.query<{ bytes: number | null }>(
    `SELECT sum(bytes) AS bytes FROM orrery_logs WHERE execution_id IN (
       SELECT id FROM orrery_runs ${usingIndex(db, 'orrery_runs_kept')} WHERE kind = 'kept')`,
  );
  return total!.bytes ?? 0;
}

function sumOf(totals: readonly Total[], unit: 'count' | 'bytes'): number {
  return totals.reduce((sum, total) => sum + total[unit], 0);
}

async function removeRows(db: Database, rows: readonly Row[]): Promise<void> {
  const runs = rows.filter(({ kind }) => kind !== 'logs');
  const seqs = runs.map(({ seq }) => seq);
  await queryAmong(db, 'DELETE FROM orrery_runs WHERE seq IN (…)', seqs);
  await queryAmong(db, 'DELETE FROM orrery_tags WHERE run IN (…)', seqs);
  await addToTotals(db, runs, -1);
  // A newer run may have the same id.
  const ids = runs.map(({ id }) => id);
  const reused = await queryAmong<Row>(db, 'SELECT id FROM orrery_runs WHERE id IN (…)', ids);
  await removeLogs(
    db,
    'execution_id',
    ids.filter((id) => !reused.some((run) => run.id === id)),
  );
  await removeLogs(
    db,
    'seq',
    rows.flatMap(({ kind, seq }) => (kind === 'logs' ? seq : [])),
  );
}

/** Deletes the rollups and gaps that are older than any run may be. */
async function pruneSummaries(db: Database, beforeMs: number, nowMs: number): Promise<void> {
  await dropGapsBefore(db, beforeMs);
  for (const sizeMs of ROLLUP_SIZES_MS) {
    const [surplus] = await db.query<{ at_ms: number }>(
      `SELECT at_ms FROM orrery_rollups WHERE size_ms = ? ORDER BY at_ms DESC LIMIT 1 OFFSET ${ROLLUPS_MAX}`,
      [sizeMs],
    );
    const expiredMs = Math.max(beforeMs, sizeMs === MINUTE_MS ? nowMs - MINUTES_KEPT_MS : 0) - sizeMs;
    const sql = 'DELETE FROM orrery_rollups WHERE size_ms = ? AND at_ms < ?';
    await db.query(sql, [sizeMs, Math.max(expiredMs, surplus?.at_ms ?? 0)]);
  }
}

/** Shrinks the file after a large deletion. New runs will soon fill a small number of free pages. */
async function returnFreePages(db: Database): Promise<void> {
  const [pages] = await db.query<{ free: number; total: number }>(
    'SELECT freelist_count AS free, page_count AS total FROM pragma_freelist_count, pragma_page_count',
  );
  if (pages!.free > pages!.total / 10) await db.query('PRAGMA incremental_vacuum(25000)');
}
