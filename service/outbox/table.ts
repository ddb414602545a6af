import type { TaskDefinition } from '../../scheduler/model/index.js';
import { encodeLine } from '../control/wire.js';

type Rows = readonly unknown[] | { readonly rows: readonly unknown[] };
type Query = (text: string, values: (string | number)[]) => Rows | PromiseLike<Rows>;

/**
 * Access to PostgreSQL: a function that runs one statement with the parameters `$1`, `$2` and so on, or an object with
 * such a `query` method, like a `pg` client. It returns an array of rows, or an object with `rows`.
 */
export type Queryable = Query | { readonly query: Query };

/** SQL that creates the outbox's two tables in PostgreSQL 13 or later, if they are missing. Run it in a migration. */
export const OUTBOX_TABLES: string = `
CREATE TABLE IF NOT EXISTS orrery_outbox (
  id text NOT NULL PRIMARY KEY,
  run_id text NOT NULL,
  task text NOT NULL,
  created_at timestamptz NOT NULL DEFAULT clock_timestamp(),
  next_try_at timestamptz NOT NULL DEFAULT clock_timestamp(),
  rejections integer NOT NULL DEFAULT 0,
  error text
);
CREATE INDEX IF NOT EXISTS orrery_outbox_next_try ON orrery_outbox (next_try_at, id);
CREATE TABLE IF NOT EXISTS orrery_outbox_id (
  is_only boolean NOT NULL PRIMARY KEY DEFAULT true CHECK (is_only),
  id text NOT NULL DEFAULT gen_random_uuid()::text
);
INSERT INTO orrery_outbox_id DEFAULT VALUES ON CONFLICT DO NOTHING;`;

export const CHANNEL = 'orrery_outbox';
export const CLAIM_ROWS = 128;
/** Other relays leave a claimed row alone for this long. That only saves work: the cluster detects duplicates. */
const CLAIM_SECONDS = 10;
const BACKOFF_MAX_SECONDS = 300;
/** An INSERT ends with the row that brings it to this many characters. */
const INSERT_LENGTH = 1_000_000;
/**
 * Overrides `synchronous_commit = off` for one statement. The cluster must not act on a row or a deletion that a crash
 * of PostgreSQL could still undo.
 */
const IS_DURABLE = `CASE current_setting('synchronous_commit')
  WHEN 'off' THEN set_config('synchronous_commit', 'on', true) = 'on' ELSE true END`;
/** Lists are passed as JSON, because drivers differ in how they encode arrays. */
const IDS = 'SELECT json_array_elements_text($1::text::json)';

export interface NewRow {
  readonly id: string;
  readonly runId: string;
  readonly task: TaskDefinition;
}

export interface ClaimedRow {
  readonly id: string;
  readonly run_id: string;
  /** The definition, from `encodeLine`. */
  readonly task: string;
  readonly age_ms: number;
  readonly rejections: number;
}

export function isQueryable(value: unknown): value is Queryable {
  return typeof value === 'function' || typeof (value as { query?: unknown } | null)?.query === 'function';
}

/** The statements on the outbox table. Each is complete by itself, so a pool can run them on any connection. */
export class OutboxTable {
  constructor(private readonly database: Queryable) {}

  /** Inserts the rows. PostgreSQL notifies the relays when the transaction commits. */
  async insert(rows: readonly NewRow[]): Promise<void> {
    let chunk: object[] = [];
    let length = 0;
    for (const [index, { id, runId, task }] of rows.entries()) {
      const encoded = encodeLine(task);
      chunk.push({ id, run_id: runId, task: encoded });
      length += encoded.length;
      if (length < INSERT_LENGTH && index < rows.length - 1) continue;
      await this.#run(
        `WITH inserted AS (
          INSERT INTO orrery_outbox (id, run_id, task)
          SELECT * FROM json_to_recordset($1::text::json) AS given (id text, run_id text, task text)
        ) SELECT 1 FROM pg_notify('${CHANNEL}', '')`,
        JSON.stringify(chunk),
      );
      chunk = [];
      length = 0;
    }
  }

  /** The id that tells this table from those in other databases. */
  async id(): Promise<string> {
    const [row] = await this.#rows<{ id: string }>('SELECT id FROM orrery_outbox_id');
    if (row === undefined) throw new Error('the table orrery_outbox_id is empty; run the SQL in OUTBOX_TABLES');
    return row.id;
  }

  /** Claims the rows that have waited longest. Claims none if the tables were replaced and have another id. */
  claim(tableId: string): Promise<readonly ClaimedRow[]> {
    return this.#rows(
      `WITH due AS MATERIALIZED (
        SELECT id FROM orrery_outbox WHERE next_try_at <= now() AND $1::text = (SELECT id FROM orrery_outbox_id)
        ORDER BY next_try_at, id LIMIT ${CLAIM_ROWS} FOR UPDATE SKIP LOCKED
      ), claimed AS (
        UPDATE orrery_outbox SET next_try_at = now() + interval '${CLAIM_SECONDS} seconds'
        WHERE id IN (SELECT id FROM due) AND ${IS_DURABLE} RETURNING *
      ) SELECT id, run_id, task, rejections, (extract(epoch FROM now() - created_at) * 1000)::float8 AS age_ms
        FROM claimed ORDER BY created_at, id`,
      tableId,
    );
  }

  async unclaim(ids: readonly string[]): Promise<void> {
    if (ids.length === 0) return;
    await this.#run(`UPDATE orrery_outbox SET next_try_at = created_at WHERE id IN (${IDS})`, JSON.stringify(ids));
  }

  async delete(ids: readonly string[]): Promise<void> {
    if (ids.length === 0) return;
    await this.#run(`DELETE FROM orrery_outbox WHERE id IN (${IDS}) AND ${IS_DURABLE}`, JSON.stringify(ids));
  }

  /** Records why the cluster rejected these rows, and postpones them with exponential backoff. */
  async postpone(rows: readonly { readonly id: string; readonly error: string }[]): Promise<void> {
    if (rows.length === 0) return;
    // PostgreSQL's text can hold neither NUL nor a lone surrogate.
    const storable = rows.map(({ id, error }) => ({ id, error: error.replace(/[\p{Cc}\p{Cs}]/gu, '?') }));
    await this.#run(
      `UPDATE orrery_outbox SET rejections = rejections + 1, error = given.error,
        next_try_at = now() + least(2 ^ least(rejections, 20), ${BACKOFF_MAX_SECONDS}) * interval '1 second'
      FROM json_to_recordset($1::text::json) AS given (id text, error text) WHERE orrery_outbox.id = given.id`,
      JSON.stringify(storable),
    );
  }

  /** Returns the ids that no longer have a row. */
  async deletedAmong(ids: readonly string[]): Promise<readonly string[]> {
    if (ids.length === 0) return [];
    const rows = await this.#rows<{ id: string }>(
      `SELECT id FROM (${IDS}) AS given (id) WHERE NOT EXISTS (SELECT FROM orrery_outbox WHERE id = given.id)`,
      JSON.stringify(ids),
    );
    return rows.map(({ id }) => id);
  }

  async #run(text: string, ...values: string[]): Promise<unknown> {
    const { database } = this;
    return 'query' in database ? database.query(text, values) : database(text, values);
  }

  async #rows<Row>(text: string, ...values: string[]): Promise<readonly Row[]> {
    const result = await this.#run(text, ...values);
    const rows = Array.isArray(result) ? result : (result as { rows?: unknown } | undefined)?.rows;
    if (Array.isArray(rows)) return rows as readonly Row[];
    throw new TypeError('query: must return an array of rows, or an object with `rows`');
  }
}
