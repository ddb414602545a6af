import type { TaskDefinition } from '../../scheduler/model/index.js';
import { encodeLine } from '../../service/control/wire.js';
import type { Driver } from './drivers.js';
import { CHANNEL } from './listener.js';
import { tunableCount } from '../../runtime/node/requests/tunable.js';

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

const CLAIM_ROWS = tunableCount(128);
/** A batch of claimed rows ends with the row that brings it to this size. */
const CLAIM_BYTES = 4_000_000;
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
/**
 * Drivers and their plugins rename columns, convert numbers and parse strings that look like JSON. So each result is one
 * string, which has this prefix before its JSON.
 */
const RESULT_PREFIX = 'orrery-result:';
/** How deeply a driver may nest that string, as in `[{ rows: [[value]] }]`. */
const RESULT_DEPTH = 4;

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

const TRANSACTION_ID = 'pg_current_xact_id()::text';

/** SQL that returns `expression` as JSON, in the form that `resultIn` finds. */
function selectResult(expression: string): string {
  return `SELECT '${RESULT_PREFIX}' || coalesce(to_json(${expression})::text, 'null') AS result`;
}

/** Finds the JSON of `selectResult` in whatever a driver has returned. */
function resultIn(value: unknown, depth = RESULT_DEPTH): string | undefined {
  const text = value instanceof Uint8Array ? Buffer.from(value).toString() : value;
  if (typeof text === 'string') return text.startsWith(RESULT_PREFIX) ? text.slice(RESULT_PREFIX.length) : undefined;
  if (typeof value !== 'object' || value === null || depth === 0) return undefined;
  const parts = 'rows' in value ? [value.rows] : Object.values(value);
  return parts.map((part) => resultIn(part, depth - 1)).find((found) => found !== undefined);
}

/** The statements on the outbox table. Each is complete by itself, so a pool can run them on any connection. */
export class OutboxTable {
  constructor(private readonly driver: Driver) {}

  /**
   * Inserts the rows. PostgreSQL notifies the relays when the transaction commits. With `requiredId`, a statement in any
   * other transaction inserts nothing, and the result is false.
   */
  async insert(rows: readonly NewRow[], requiredId?: string): Promise<boolean> {
    const condition = requiredId === undefined ? '' : ` WHERE ${TRANSACTION_ID} = '${BigInt(requiredId)}'`;
    let chunk: object[] = [];
    let length = 0;
    for (const [index, { id, runId, task }] of rows.entries()) {
      const encoded = encodeLine(task);
      chunk.push({ id, run_id: runId, task: encoded });
      length += encoded.length;
      if (length < INSERT_LENGTH && index < rows.length - 1) continue;
      const transactionId = await this.#read<string>(
        `WITH inserted AS (
          INSERT INTO orrery_outbox (id, run_id, task)
          SELECT * FROM json_to_recordset($1::text::json) AS given (id text, run_id text, task text)${condition}
        ) ${selectResult(TRANSACTION_ID)} FROM pg_notify('${CHANNEL}', '')`,
        JSON.stringify(chunk),
      );
      if (requiredId !== undefined && transactionId !== requiredId) return false;
      chunk = [];
      length = 0;
    }
    return true;
  }

  /** The id of the current transaction. Two calls give different ids if the client is not in a transaction. */
  transactionId(): Promise<string> {
    return this.#read(selectResult(TRANSACTION_ID));
  }

  /** Returns the outbox's id, which distinguishes it from the outboxes in other databases. */
  async id(): Promise<string> {
    const id = await this.#read<string | null>(selectResult('(SELECT id FROM orrery_outbox_id)'));
    if (id === null) throw new Error('the table orrery_outbox_id is empty; run the SQL in OUTBOX_TABLES');
    return id;
  }

  /**
   * Claims the rows that have waited longest. Claims none if the tables were replaced and have another id.
   *
   * `due` locks up to `CLAIM_ROWS` rows, `placed` adds up their sizes, and `claimed` takes those that start within
   * `CLAIM_BYTES`. More rows may be due if either limit was reached.
   */
  claim(tableId: string): Promise<{ readonly rows: readonly ClaimedRow[]; readonly hasMore: boolean }> {
    return this.#read(
      `WITH due AS MATERIALIZED (
        SELECT id, next_try_at, octet_length(task) AS bytes FROM orrery_outbox
        WHERE next_try_at <= now() AND $1::text = (SELECT id FROM orrery_outbox_id)
        ORDER BY next_try_at, id LIMIT ${CLAIM_ROWS} FOR UPDATE SKIP LOCKED
      ), placed AS (
        SELECT id, sum(bytes) OVER (ORDER BY next_try_at, id) - bytes AS bytes_before FROM due
      ), claimed AS (
        UPDATE orrery_outbox SET next_try_at = now() + interval '${CLAIM_SECONDS} seconds'
        WHERE id IN (SELECT id FROM placed WHERE bytes_before < ${CLAIM_BYTES}) AND ${IS_DURABLE}
        RETURNING id, run_id, task, rejections, extract(epoch FROM now() - created_at) * 1000 AS age_ms
      ), batch AS (
        SELECT coalesce(json_agg(claimed ORDER BY age_ms DESC, id), '[]') AS rows,
          count(*) = ${CLAIM_ROWS} OR count(*) BETWEEN 1 AND (SELECT count(*) - 1 FROM due) AS "hasMore" FROM claimed
      ) ${selectResult('batch')} FROM batch`,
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
    const deleted = `SELECT id FROM (${IDS}) AS given (id) WHERE NOT EXISTS (SELECT FROM orrery_outbox WHERE id = given.id)`;
    return this.#read(selectResult(`ARRAY(${deleted})`), JSON.stringify(ids));
  }

  async #run(text: string, ...values: string[]): Promise<unknown> {
    return this.driver.run(text, values);
  }

  /** Some drivers send a statement only when it is awaited, so only its result proves that it has run. */
  async #read<Result>(text: string, ...values: string[]): Promise<Result> {
    const json = resultIn(await this.#run(text, ...values));
    if (json !== undefined) return JSON.parse(json) as Result;
    throw new TypeError(
      'the query function did not return the rows of its statement, so the statement may not have run; ' +
        'return them, as in (text, values) => client.query(text, values)',
    );
  }
}
