import { orUndefined } from '../../../runtime/assert.js';

export type SqlValue = string | number | null;

/** One connection to SQLite or PostgreSQL. Statements use `?` for parameters, and must be valid in both. */
export interface Database {
  readonly dialect: 'sqlite' | 'postgresql';
  query<Row = never>(sql: string, parameters?: readonly SqlValue[]): Promise<Row[]>;
  /** Runs `work` atomically. No other member writes meanwhile. */
  transaction<T>(work: () => Promise<T>): Promise<T>;
  /** Throws if the disk is too full for more data. */
  requireSpace(): void;
  /** Whether a running node has this archive open. Close the connection afterwards. */
  isInUse(): Promise<boolean>;
  close(): Promise<void>;
}

/** The database works, but refuses a value in the statement. Sending the same rows again is useless. */
export class RowRejected extends Error {}

/** Writes the items, in smaller and smaller parts if the database rejects one. Each `write` must be atomic. */
export async function writeAcceptable<Item>(
  items: readonly Item[],
  write: (part: readonly Item[]) => Promise<unknown>,
  rejected?: (item: Item, error: RowRejected) => Promise<void>,
): Promise<void> {
  try {
    await write(items);
  } catch (error) {
    if (!(error instanceof RowRejected) || items.length === 0) throw error;
    if (items.length === 1) return rejected?.(items[0]!, error);
    const half = items.length >> 1;
    for (const part of [items.slice(0, half), items.slice(half)]) await writeAcceptable(part, write, rejected);
  }
}

/** Undefined if the column is damaged. */
export function parseColumn<Value>(json: string): Value | undefined {
  return orUndefined(() => JSON.parse(json) as Value);
}

/** Runs `work` between `begin` and COMMIT, and rolls back if it fails. */
export async function inTransaction<T>(db: Database, begin: string, work: () => Promise<T>): Promise<T> {
  await db.query(begin);
  try {
    const result = await work();
    await db.query('COMMIT');
    return result;
  } catch (error) {
    // After some errors, such as a full disk, the database has already rolled back.
    await db.query('ROLLBACK').catch(() => undefined);
    throw error;
  }
}

/** SQLite truncates a string at a NUL character, and PostgreSQL rejects the string. */
export function withoutNul(value: SqlValue): SqlValue {
  return typeof value === 'string' && value.includes('\0') ? value.replaceAll('\0', '\uFFFD') : value;
}

/** Follows a table's name. SQLite has no statistics of these tables, and would choose a less selective index. */
export function usingIndex({ dialect }: Database, index: string): string {
  return dialect === 'sqlite' ? `INDEXED BY ${index}` : '';
}

/** The LIKE pattern for strings that contain `part`. Use it with `ESCAPE '!'`. */
export function containing(part: string): string {
  return `%${part.replace(/[!%_]/g, '!$&')}%`;
}

const CHUNK_MAX = 256;

/** Splits items into chunks whose lengths are powers of two, so that few distinct statements are prepared. */
function* chunksOf<Item>(items: readonly Item[], lengthMax = CHUNK_MAX): Generator<readonly Item[]> {
  for (let at = 0, length = lengthMax; at < items.length; at += length) {
    while (length > items.length - at) length /= 2;
    yield items.slice(at, at + length);
  }
}

function repeated(text: string, count: number): string {
  return `${text},`.repeat(count).slice(0, -1);
}

/** SQLite may copy the rows of one INSERT into a temporary table. From this length on, a statement for each row is cheaper. */
const LONG_TEXT = 8_192;

function hasLongText(row: readonly SqlValue[]): boolean {
  return row.some((value) => typeof value === 'string' && value.length >= LONG_TEXT);
}

/** Inserts rows. `suffix` may hold ON CONFLICT and RETURNING clauses. */
export async function insertRows<Row = never>(
  db: Database,
  table: string,
  columns: readonly string[],
  rows: readonly (readonly SqlValue[])[],
  suffix = '',
): Promise<Row[]> {
  const returned: Row[] = [];
  const row = `(${repeated('?', columns.length)})`;
  for (const chunk of chunksOf(rows, db.dialect === 'sqlite' && rows.some(hasLongText) ? 1 : CHUNK_MAX)) {
    const sql = `INSERT INTO ${table} (${columns.join()}) VALUES ${repeated(row, chunk.length)} ${suffix}`;
    returned.push(...(await db.query<Row>(sql, ([] as SqlValue[]).concat(...chunk))));
  }
  return returned;
}

/** Runs a statement in which `(…)` stands for the list of `values`. The `leading` parameters come before that list. */
export async function queryAmong<Row = never>(
  db: Database,
  sql: string,
  values: readonly SqlValue[],
  leading: readonly SqlValue[] = [],
): Promise<Row[]> {
  const pages: Row[][] = [];
  for (const chunk of chunksOf(values)) {
    pages.push(await db.query<Row>(sql.replace('…', repeated('?', chunk.length)), [...leading, ...chunk]));
  }
  return pages.flat();
}
