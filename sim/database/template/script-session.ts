import { StatementError, type PostgresClient } from '../engines/postgres-client.js';
import type { Statement } from './sql-statements.js';

const OPENS_TRANSACTION = /^(begin|start\s+transaction)\b/i;
/** These would end the savepoint around them, or be undone by its release. */
const CONTROLS_TRANSACTION = /^(commit|end|rollback|abort|savepoint|release|prepare\s+transaction)\b/i;
/** The SQLSTATEs of statements that PostgreSQL accepts only after a commit, or outside a transaction. */
const NEEDS_COMMIT: ReadonlySet<string> = new Set([
  '25001', // CREATE INDEX CONCURRENTLY, VACUUM and the like
  '2D000', // a procedure that commits
  '53200', // too many locks, as in a large dump
  '55006', // ALTER TABLE while deferred triggers are pending
  '55P04', // the use of a new value of an enum
]);

/**
 * Runs the statements of one script in a transaction, as migration tools do. The transaction is committed early for a
 * statement that cannot run in it, and for the script's own `BEGIN`.
 */
export class ScriptSession {
  /** Whether the open transaction, if there is one, was opened by the script. */
  #isScriptsOwn = false;

  constructor(private readonly client: PostgresClient) {}

  run(statement: Statement): void {
    const { client } = this;
    this.#isScriptsOwn &&= client.isInTransaction;
    if (OPENS_TRANSACTION.test(statement.text)) {
      this.commit();
      this.#isScriptsOwn = true;
    }
    if (!this.#isScriptsOwn && !client.isInTransaction) client.query('BEGIN', []);
    if (this.#isScriptsOwn || CONTROLS_TRANSACTION.test(statement.text)) return this.#send(statement);
    try {
      this.#send({ ...statement, text: `SAVEPOINT orrery_init; ${statement.text}\n; RELEASE orrery_init` });
    } catch (error) {
      if (!(error instanceof StatementError && NEEDS_COMMIT.has(error.sqlState))) throw error;
      client.query('ROLLBACK TO orrery_init; COMMIT', []);
      this.#send(statement);
    }
  }

  /** Leaves the script's own transaction open. */
  commit(): void {
    if (this.client.isInTransaction && !this.#isScriptsOwn) this.client.query('COMMIT', []);
  }

  #send({ text, copyData }: Statement): void {
    if (copyData === undefined) this.client.query(text, []);
    else this.client.copy(text, copyData);
  }
}
