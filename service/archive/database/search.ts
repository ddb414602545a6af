import { qualified, type RunState } from '../../../scheduler/model/index.js';
import type { PlaceInList } from '../../../scheduler/requests/index.js';
import type { ArchivedRun, RunPage, SearchQuery } from '../../client/node-archive.js';
import { runOf, FINISHED_STATES, tagsFor } from './records.js';
import { containing, queryAmong, usingIndex, type Database, type SqlValue } from './sql.js';

/*
 * Every index ends in (state, end time). A search reads one index for each state, and merges the results. Filters that
 * this index does not cover are checked row by row. Such a search examines a limited number of rows, and then returns a
 * cursor, so that it never blocks the archive's writes for long.
 */

const EXAMINED_MAX = 25_000;
/** A page ends early once its runs have this size. */
const PAGE_BYTES = 4_000_000;

type Row = {
  readonly seq: number;
  readonly id: string;
  readonly state: RunState;
  readonly ended_ms: number;
  readonly duration_ms: number | null;
  readonly bytes: number;
};

type Condition = readonly [sql: string, ...parameters: SqlValue[]];
type Paged = { readonly next?: PlaceInList };

/** The index to read, and the conditions that it does not cover. The index's table has the alias `entry`. */
type Plan = { readonly isTagged: boolean; readonly index: readonly Condition[]; readonly rest: readonly Condition[] };

function planFor(query: SearchQuery): Plan {
  const { name, error, key, attributes = {}, namespace = '' } = query;
  const task = query.task === undefined ? undefined : qualified(namespace, query.task);
  // A task's id includes its namespace.
  const tags = [...tagsFor(task === undefined ? query : { ...query, namespace: '' })];
  const prefersTask = task !== undefined && key === undefined && Object.keys(attributes).length === 0;
  const tag = prefersTask ? undefined : tags.shift();
  const ofTask: Condition[] = task === undefined ? [] : [[tag === undefined ? 'entry.task = ?' : 'run.task = ?', task]];
  const run = tag === undefined ? 'entry' : 'run';
  const rest = tags.map((other): Condition => [
    `EXISTS (SELECT 1 FROM orrery_tags other WHERE other.run = ${run}.seq AND other.tag = ?)`,
    other,
  ]);
  if (name !== undefined) rest.push([`lower(${run}.task) LIKE ? ESCAPE '!'`, containing(name.toLowerCase())]);
  if (error !== undefined) rest.push([`${run}.error LIKE ? ESCAPE '!'`, containing(error.toLowerCase())]);
  if (tag === undefined) return { isTagged: false, index: ofTask, rest };
  return { isTagged: true, index: [['entry.tag = ?', tag]], rest: [...ofTask, ...rest] };
}

function select<Found>(db: Database, head: string, where: readonly Condition[], tail: Condition): Promise<Found[]> {
  const sql = `${head} WHERE ${where.map(([text]) => text).join(' AND ')} ${tail[0]}`;
  return db.query<Found>(
    sql,
    [...where, tail].flatMap(([, ...parameters]) => parameters),
  );
}

/** Finds the rows of a page, without their records. */
export async function findRows(db: Database, query: SearchQuery): Promise<Paged & { readonly rows: readonly Row[] }> {
  const { limit, before, fromMs = 0, toMs = Number.MAX_SAFE_INTEGER } = query;
  const { isTagged, index, rest } = planFor(query);
  // A successful run has no error.
  const states = FINISHED_STATES.filter(
    (state) => state === (query.state ?? state) && (state !== 'SUCCEEDED' || query.error === undefined),
  );
  const lastMs = Math.min(toMs - 1, before === undefined ? toMs : before.atMs - Number(before.executionId === ''));
  const within = (state: string, firstMs: number): readonly Condition[] => [
    ...index,
    ['entry.state = ? AND entry.ended_ms >= ? AND entry.ended_ms <= ?', state, firstMs, lastMs],
  ];
  const runsIndex = query.task === undefined ? 'orrery_runs_by_state' : 'orrery_runs_by_task';
  const table = isTagged ? 'orrery_tags entry' : `orrery_runs entry ${usingIndex(db, runsIndex)}`;
  let floorMs: number | undefined;
  for (const state of rest.length > 0 ? states : []) {
    const last: Condition = ['ORDER BY entry.ended_ms DESC LIMIT 1 OFFSET ?', EXAMINED_MAX];
    const [row] = await select<Row>(db, `SELECT ended_ms FROM ${table}`, within(state, floorMs ?? fromMs), last);
    floorMs = row?.ended_ms ?? floorMs;
  }
  const run = isTagged ? 'run' : 'entry';
  const columns = ['seq', 'id', 'state', 'ended_ms', 'duration_ms', 'bytes'].map((column) => `${run}.${column}`);
  // CROSS JOIN makes SQLite read the tags first.
  const head = `SELECT ${columns.join()} FROM ${table}${isTagged ? ' CROSS JOIN orrery_runs run' : ''}`;
  const filters: Condition[] = [...(isTagged ? [['run.seq = entry.run'] as const] : []), ...rest];
  if (before !== undefined) filters.push([`(entry.ended_ms < ? OR ${run}.id < ?)`, before.atMs, before.executionId]);
  const order: Condition = [`ORDER BY entry.ended_ms DESC, ${run}.id DESC LIMIT ?`, limit + 1];
  const rows: Row[] = [];
  for (const state of states) {
    rows.push(...(await select<Row>(db, head, [...within(state, floorMs ?? fromMs), ...filters], order)));
  }
  rows.sort((left, right) => right.ended_ms - left.ended_ms || (left.id < right.id ? 1 : -1));
  if (rows.length > limit) return cutAt(rows, limit);
  return floorMs === undefined ? { rows } : { rows, next: { atMs: floorMs, executionId: '' } };
}

function cutAt(rows: readonly Row[], length: number): Paged & { readonly rows: readonly Row[] } {
  const last = rows[length - 1]!;
  return { rows: rows.slice(0, length), next: { atMs: last.ended_ms, executionId: last.id } };
}

/** Reads a page of runs as they are stored. It has at least one run, however large, if any run matches. */
export async function readRuns(
  db: Database,
  query: SearchQuery,
  pageBytes: number,
  columns: 'record' | 'record, journal' = 'record, journal',
): Promise<Paged & { readonly runs: readonly ArchivedRun[] }> {
  const found = await findRows(db, query);
  let bytes = 0;
  const fitting = found.rows.findIndex((row, at) => (bytes += row.bytes) > pageBytes && at > 0);
  const { rows, ...paged } = fitting < 0 ? found : cutAt(found.rows, fitting);
  const sql = `SELECT seq, id, ${columns} FROM orrery_runs WHERE seq IN (…)`;
  const stored = await queryAmong<ArchivedRun & { seq: number }>(
    db,
    sql,
    rows.map(({ seq }) => seq),
  );
  const bySeq = new Map(
    stored.map(({ seq, id, record, journal }) => [seq, { id, record, ...(journal && { journal }) }]),
  );
  // Another member may have pruned a run since the first query.
  return { runs: rows.flatMap(({ seq }) => bySeq.get(seq) ?? []), ...paged };
}

export async function searchRuns(db: Database, query: SearchQuery): Promise<RunPage> {
  const { runs, ...paged } = await readRuns(db, query, PAGE_BYTES, 'record');
  return { runs: runs.flatMap((run) => runOf(run) ?? []), ...paged };
}
