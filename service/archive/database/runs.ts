import { rootRunIdOf, type RunRecord } from '../../../scheduler/model/index.js';
import type { ArchivedRun, TimeRange } from '../../client/node-archive.js';
import { durationOf, searchedError } from '../../client/run-facts.js';
import { runOf, opaqueRunOf, tagsOf } from './records.js';
import { addToRollups } from './rollups.js';
import { readMeta, writeMeta } from './schema.js';
import { insertRows, queryAmong, usingIndex, type Database } from './sql.js';
import { addToTotals, type Kind } from './totals.js';

/** This many of a schedule's newest runs are never pruned, and neither is its last successful run. */
const KEPT_PER_SCHEDULE = 10;
/** The estimated size of a row and its index entries, apart from its strings. */
const ROW_BYTES = 120;
/** The archive remembers this many restores. */
const REWINDS_MAX = 100;

const COLUMNS = [
  'id',
  'created_ms',
  'ended_ms',
  'state',
  'task',
  'duration_ms',
  'kind',
  'bytes',
  'error',
  'record',
  'journal',
];

type Row = {
  readonly run: RunRecord;
  readonly record: string;
  readonly journal: string | null;
  readonly error: string;
  readonly tags: readonly string[];
  readonly kind: Kind;
  readonly bytes: number;
};

type RunIdentity = Pick<RunRecord, 'executionId' | 'createdMs'>;
type StoredRow = { readonly seq: number; readonly name: string; readonly ended_ms: number; readonly state: string };

/** `nameOf` in SQL. */
const NAME = `created_ms || ' ' || id AS name`;

function nameOf({ createdMs, executionId }: RunIdentity): string {
  return `${createdMs} ${executionId}`;
}

/**
 * Adds runs within the caller's transaction, and skips those that are already archived or cannot be decoded. A run that
 * has ended a second time, because the store was restored, replaces its earlier outcome. Resolves with the newest end
 * time among the runs, or 0 if there is none.
 */
export async function insertRuns(db: Database, runs: readonly ArchivedRun[], nowMs: number): Promise<number> {
  const rows = new Map<string, Row>();
  for (const archived of runs) {
    const run = opaqueRunOf(archived);
    if (run !== undefined) rows.set(nameOf(run), rowOf(run, archived));
  }
  if (rows.size === 0) return 0;
  db.requireSpace();
  const known = await findStored(db, await insertNew(db, rows, nowMs));
  const outdated = known.filter(({ name, ended_ms: endedMs, state }) => {
    const { run } = rows.get(name)!;
    return run.finishedMs !== endedMs || run.state !== state;
  });
  await withdraw(db, outdated, nowMs);
  await insertNew(db, new Map(outdated.map(({ name }) => [name, rows.get(name)!])), nowMs);
  await withdrawRecreated(db, runs, nowMs);
  return [...rows.values()].reduce((newestMs, { run }) => Math.max(newestMs, run.finishedMs), 0);
}

/** Removes the outcomes of runs that are open again in a restored store. Their logs stay. */
export function reopenRuns(db: Database, runs: readonly RunIdentity[], nowMs: number): Promise<void> {
  return db.transaction(async () => withdraw(db, await findStored(db, runs), nowMs));
}

/** Records the period from the start of a backup to its restore. The store has forgotten the runs of that period. */
export function noteRewind(db: Database, period: TimeRange): Promise<void> {
  return db.transaction(async () => {
    // Members that share a database restore the same backup.
    const others = (await readRewinds(db)).filter(({ fromMs }) => fromMs !== period.fromMs);
    await writeMeta(db, 'rewinds', [...others, period].slice(-REWINDS_MAX));
  });
}

export async function readRewinds(db: Database): Promise<readonly TimeRange[]> {
  return (await readMeta<readonly TimeRange[]>(db, 'rewinds')) ?? [];
}

/** Removes the runs that a restored store has forgotten and then created again, such as ticks and children. */
async function withdrawRecreated(db: Database, runs: readonly ArchivedRun[], nowMs: number): Promise<void> {
  const rewinds = await readRewinds(db);
  if (rewinds.length === 0) return;
  const ids = new Set(runs.map(({ id }) => id));
  const repeated = await queryAmong<StoredRow>(
    db,
    `SELECT seq, ${NAME}, ended_ms, state FROM orrery_runs AS run
     WHERE id IN (…) AND EXISTS (SELECT 1 FROM orrery_runs WHERE id = run.id AND created_ms > run.created_ms)`,
    [...ids],
  );
  const forgotten = repeated.filter(({ ended_ms: ms }) =>
    rewinds.some(({ fromMs, toMs }) => ms >= fromMs && ms < toMs),
  );
  await withdraw(db, forgotten, nowMs);
}

async function findStored(db: Database, runs: readonly RunIdentity[]): Promise<readonly StoredRow[]> {
  const names = new Set(runs.map(nameOf));
  const sql = `SELECT seq, ${NAME}, ended_ms, state FROM orrery_runs WHERE id IN (…)`;
  const found = await queryAmong<StoredRow>(db, sql, [...new Set(runs.map(({ executionId }) => executionId))]);
  return found.filter(({ name }) => names.has(name));
}

/** Unlike pruning, this also takes the runs out of the statistics. Records can be large, so they are read one by one. */
async function withdraw(db: Database, rows: readonly StoredRow[], nowMs: number): Promise<void> {
  for (const { seq } of rows) {
    const sql = 'DELETE FROM orrery_runs WHERE seq = ? RETURNING id, record, kind, bytes';
    const removed = await db.query<ArchivedRun & Pick<Row, 'kind' | 'bytes'>>(sql, [seq]);
    await db.query('DELETE FROM orrery_tags WHERE run = ?', [seq]);
    await addToTotals(db, removed, -1);
    const run = runOf(removed[0]!);
    if (run !== undefined && !isStep(run)) await addToRollups(db, [run], nowMs, -1);
  }
}

/** Resolves with the runs that already had a row. */
async function insertNew(db: Database, rows: ReadonlyMap<string, Row>, nowMs: number): Promise<readonly RunRecord[]> {
  const values = [...rows.values()].map(({ run, kind, bytes, error, record, journal }) => {
    const { executionId, createdMs, finishedMs, state, task } = run;
    return [executionId, createdMs, finishedMs, state, task.id, durationOf(run), kind, bytes, error, record, journal];
  });
  const suffix = `ON CONFLICT DO NOTHING RETURNING seq, ${NAME}`;
  const inserted = await insertRows<{ seq: number; name: string }>(db, 'orrery_runs', COLUMNS, values, suffix);
  const added = inserted.map(({ name }) => rows.get(name)!);
  const tags = added.flatMap(({ run, tags }, at) =>
    tags.map((tag) => [tag, run.state, run.finishedMs, inserted[at]!.seq]),
  );
  await insertRows(db, 'orrery_tags', ['tag', 'state', 'ended_ms', 'run'], tags);
  await addToTotals(db, added, 1);
  await releaseOlderRuns(db, [...new Set(added.flatMap(({ kind, run }) => (kind === 'kept' ? run.task.id : [])))]);
  await addToRollups(
    db,
    added.flatMap(({ run }) => (isStep(run) ? [] : run)),
    nowMs,
    1,
  );
  const isNew = new Set(added);
  return [...rows.values()].flatMap((row) => (isNew.has(row) ? [] : row.run));
}

function isStep({ executionId }: RunRecord): boolean {
  return rootRunIdOf(executionId) !== executionId;
}

function rowOf(run: RunRecord, { record, journal }: ArchivedRun): Row {
  const error = searchedError(run);
  const tags = tagsOf(run);
  const tagBytes = tags.reduce((sum, tag) => sum + 2 * tag.length + ROW_BYTES / 2, 0);
  const nameBytes = 2 * (run.executionId.length + run.task.id.length);
  const bytes =
    ROW_BYTES +
    nameBytes +
    tagBytes +
    Buffer.byteLength(record) +
    Buffer.byteLength(error) +
    Buffer.byteLength(journal ?? '');
  const isScheduled = run.task.schedule.kind === 'cron' && !isStep(run);
  return { run, record, journal: journal ?? null, error, tags, bytes, kind: isScheduled ? 'kept' : kindOf(run.state) };
}

function kindOf(state: string): Kind {
  return state === 'SUCCEEDED' ? 'succeeded' : 'unsuccessful';
}

/** Makes the runs prunable that are no longer among the last ones of these schedules. */
async function releaseOlderRuns(db: Database, tasks: readonly string[]): Promise<void> {
  const released = await queryAmong<{ seq: number; state: string; bytes: number }>(
    db,
    `SELECT seq, state, bytes FROM (
       SELECT seq, state, bytes,
         row_number() OVER (PARTITION BY task ORDER BY ended_ms DESC, id DESC) AS place,
         row_number() OVER (PARTITION BY task, state ORDER BY ended_ms DESC, id DESC) AS place_in_state
       FROM orrery_runs ${usingIndex(db, 'orrery_runs_kept')} WHERE kind = 'kept' AND task IN (…)) AS kept
     WHERE place > ${KEPT_PER_SCHEDULE} AND NOT (state = 'SUCCEEDED' AND place_in_state = 1)`,
    tasks,
  );
  await queryAmong(
    db,
    `UPDATE orrery_runs SET kind = CASE state WHEN 'SUCCEEDED' THEN 'succeeded' ELSE 'unsuccessful' END WHERE seq IN (…)`,
    released.map(({ seq }) => seq),
  );
  await addToTotals(
    db,
    released.map(({ bytes }) => ({ kind: 'kept', bytes })),
    -1,
  );
  await addToTotals(
    db,
    released.map(({ state, bytes }) => ({ kind: kindOf(state), bytes })),
    1,
  );
}

/** The newest run with this id. */
export async function findRun(db: Database, id: string): Promise<RunRecord | undefined> {
  const sql = 'SELECT id, record FROM orrery_runs WHERE id = ? ORDER BY created_ms DESC LIMIT 1';
  const [row] = await db.query<ArchivedRun>(sql, [id]);
  return row && runOf(row);
}
