import { keyOf, tokenOf, type GuardedAttempt } from './attempt.js';

/** Runs one SQL statement with these parameter values, and returns its rows. */
export type SqlQuery = (text: string, values: (string | number)[]) => readonly unknown[] | Promise<readonly unknown[]>;

/** SQL that creates `SqlGuard`'s two tables if they are missing, in PostgreSQL or SQLite. Run it in a migration. */
export const SQL_GUARD_TABLES: string = `
CREATE TABLE IF NOT EXISTS orrery_effects (idempotency_key text NOT NULL PRIMARY KEY, applied_ms bigint NOT NULL);
CREATE TABLE IF NOT EXISTS orrery_fences (resource text NOT NULL PRIMARY KEY, fencing_token bigint NOT NULL);`;

/**
 * Guards side effects in PostgreSQL or SQLite (3.35 or later). `query` must run **in the same transaction as the
 * effect**, so that both commit or neither does, and a concurrent attempt waits for the outcome. Methods reject with
 * any error from `query`, and with a TypeError if the attempt has no valid key or token.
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
    return this.#writes(raising, resource, tokenOf(attempt));
  }

  async #writes(statement: string, ...values: (string | number)[]): Promise<boolean> {
    const text = this.dialect === 'sqlite' ? statement.replace(/\$\d/g, '?') : statement;
    const rows: unknown = await this.query(`${text} RETURNING 1`, values);
    // Treating a non-array as "no rows" would silently skip every side effect.
    if (!Array.isArray(rows)) throw new TypeError('query: must return an array of rows, such as `result.rows`');
    return rows.length > 0;
  }
}
