import { keyOf, tokenOf, type GuardedAttempt } from './attempt.js';

/** Runs one SQL statement with these parameter values, and returns its rows. */
export type SqlQuery = (text: string, values: (string | number)[]) => readonly unknown[] | Promise<readonly unknown[]>;

/** SQL that creates `SqlGuard`'s two tables if they are missing, in PostgreSQL or SQLite. Run it in a migration. */
export const SQL_GUARD_TABLES: string = `
CREATE TABLE IF NOT EXISTS orrery_effects (idempotency_key text NOT NULL PRIMARY KEY, applied_ms bigint NOT NULL);
CREATE TABLE IF NOT EXISTS orrery_fences (resource text NOT NULL PRIMARY KEY, fencing_token bigint NOT NULL);`;

/** PostgreSQL's `no_active_sql_transaction`. */
const NO_TRANSACTION = '25P01';

/**
 * Guards side effects in PostgreSQL or SQLite (3.35 or later). `query` must run **in the same transaction as the
 * effect**, so that both commit or neither does, and a concurrent attempt waits for the outcome. Methods reject with
 * any error from `query`, and with a TypeError if the attempt has no valid key or token, or if no transaction is open.
 *
 * @example
 * ```ts
 * const guard = new SqlGuard('postgresql', async (text, values) => (await client.query(text, values)).rows);
 * await client.query('BEGIN');
 * if (await guard.isFirst(context)) await client.query('UPDATE accounts SET cents = cents + 5');
 * await client.query('COMMIT');
 * ```
 */
export class SqlGuard {
  constructor(
    private readonly dialect: 'postgresql' | 'sqlite',
    private readonly query: SqlQuery,
  ) {}

  /** True for exactly one attempt of a run: the first whose transaction commits. If false, skip the effect. */
  async isFirst(attempt: Pick<GuardedAttempt, 'idempotencyKey'>): Promise<boolean> {
    return this.#writes(
      'orrery_effects',
      'INSERT INTO orrery_effects VALUES ($1, $2) ON CONFLICT DO NOTHING',
      keyOf(attempt),
      Date.now(),
    );
  }

  /**
   * False if a later attempt, of any run, has already written to `resource`, such as a row or a file. See fencing
   * tokens in Kleppmann, "Designing Data-Intensive Applications", chapter 8.
   */
  async isNewest(resource: string, attempt: Pick<GuardedAttempt, 'fencingToken'>): Promise<boolean> {
    const raising = `INSERT INTO orrery_fences VALUES ($1, $2) ON CONFLICT (resource)
      DO UPDATE SET fencing_token = excluded.fencing_token WHERE orrery_fences.fencing_token <= excluded.fencing_token`;
    return this.#writes('orrery_fences', raising, resource, tokenOf(attempt));
  }

  async #writes(table: string, statement: string, ...values: (string | number)[]): Promise<boolean> {
    // Outside a transaction, the guard's row would commit without the effect, and a retry would skip the effect.
    if (!(await (this.dialect === 'sqlite' ? this.#isOpenInSqlite(table) : this.#isOpenInPostgresql(table))))
      throw new TypeError(
        'query: is not in a transaction; use the client that ran BEGIN and writes the effect, not a pool',
      );
    const text = this.dialect === 'sqlite' ? statement.replace(/\$\d/g, '?') : statement;
    const rows: unknown = await this.query(`${text} RETURNING 1`, values);
    // Treating a non-array as "no rows" would silently skip every side effect.
    if (!Array.isArray(rows)) throw new TypeError('query: must return an array of rows, such as `result.rows`');
    return rows.length > 0;
  }

  /** PostgreSQL allows LOCK only in a transaction, and the INSERT takes this lock anyway. */
  async #isOpenInPostgresql(table: string): Promise<boolean> {
    try {
      await this.query(`LOCK TABLE ${table} IN ROW EXCLUSIVE MODE`, []);
      return true;
    } catch (error) {
      if ((error as { readonly code?: unknown } | null)?.code !== NO_TRANSACTION) throw error;
      return false;
    }
  }

  /**
   * Tests for an open transaction. The DELETE changes nothing but takes a lock, which only a transaction keeps
   * afterwards. SQLite then refuses a checkpoint, in any journal mode. Trying BEGIN would be simpler, but
   * better-sqlite3 refuses `all` for a statement without columns.
   */
  async #isOpenInSqlite(table: string): Promise<boolean> {
    await this.query(`DELETE FROM ${table} WHERE 0 RETURNING 1`, []);
    try {
      await this.query('PRAGMA wal_checkpoint(PASSIVE)', []);
      return false;
    } catch (error) {
      if (!isTableLocked(error)) throw error;
      return true;
    }
  }
}

/** The drivers name SQLITE_LOCKED differently, and query builders wrap it, but all keep its message. */
function isTableLocked(error: unknown): boolean {
  const { message, cause } = (error ?? {}) as { readonly message?: unknown; readonly cause?: { message?: unknown } };
  return [message, cause?.message].some((text) => String(text).includes('table is locked'));
}
