import { keyOf, tokenOf, type GuardedAttempt } from './attempt.js';

/** Runs one statement with these values for its parameters, and answers its rows. */
export type SqlQuery = (text: string, values: (string | number)[]) => readonly unknown[] | Promise<readonly unknown[]>;

/** Makes the two tables of `SqlGuard` where they are missing, in either database: for a migration of yours. */
export const SQL_GUARD_TABLES: string = `
CREATE TABLE IF NOT EXISTS orrery_effects (idempotency_key text NOT NULL PRIMARY KEY, applied_ms bigint NOT NULL);
CREATE TABLE IF NOT EXISTS orrery_fences (resource text NOT NULL PRIMARY KEY, fencing_token bigint NOT NULL);`;

/**
 * Guards effects in PostgreSQL or SQLite (3.35 or later). `query` must run **in the transaction of the effect**: then both
 * happen or neither, and a rival waits for its end. Methods reject with what `query` throws, and with TypeError before any
 * statement where the attempt lacks its key or token.
 */
export class SqlGuard {
  constructor(
    private readonly dialect: 'postgresql' | 'sqlite',
    private readonly query: SqlQuery,
  ) {}

  /** True for one attempt of an execution: the first whose transaction commits. All others leave their effect out. */
  async isFirst(attempt: Pick<GuardedAttempt, 'idempotencyKey'>): Promise<boolean> {
    return this.#writes(
      'INSERT INTO orrery_effects VALUES ($1, $2) ON CONFLICT DO NOTHING',
      keyOf(attempt),
      Date.now(),
    );
  }

  /**
   * False where an attempt that was begun later, of whichever execution, has written to `resource`: a row, say, or a file
   * (Kleppmann, "Designing Data-Intensive Applications", chapter 8, fencing tokens).
   */
  async isNewest(resource: string, attempt: Pick<GuardedAttempt, 'fencingToken'>): Promise<boolean> {
    const raising = `INSERT INTO orrery_fences VALUES ($1, $2) ON CONFLICT (resource)
      DO UPDATE SET fencing_token = excluded.fencing_token WHERE orrery_fences.fencing_token <= excluded.fencing_token`;
    return this.#writes(raising, resource, tokenOf(attempt));
  }

  async #writes(statement: string, ...values: (string | number)[]): Promise<boolean> {
    const text = this.dialect === 'sqlite' ? statement.replace(/\$\d/g, '?') : statement;
    const rows: unknown = await this.query(`${text} RETURNING 1`, values);
    // To take anything else for no rows would drop every effect without a word.
    if (!Array.isArray(rows)) throw new TypeError('query: must answer the list of rows, such as `result.rows`');
    return rows.length > 0;
  }
}
