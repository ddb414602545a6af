// The simulator's own session on a MariaDB server.
import { completed, login, queryPacket, readerOf, rowsOf } from '../../../database/engines/mysql-client.js';
import type { Calls } from '../change-log.js';

const SESSION = 'changes';
/** The application's triggers do nothing while this variable is set. */
export const RESTORING = '@orrery_restoring';
export const SQL_MODE = "sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES'";

export function* connect(database: string): Calls {
  yield {
    session: SESSION,
    bytes: login(database),
    parse: (received) => completed(readerOf(received).readLogin()) && { value: null },
  };
  yield* query(`set ${RESTORING} = 1, ${SQL_MODE}, time_zone = '+00:00', autocommit = 1, foreign_key_checks = 0, check_constraint_checks = 0,
      lock_wait_timeout = 1, innodb_lock_wait_timeout = 1, max_statement_time = 0, wait_timeout = 31536000, sql_safe_updates = 0;
    set session transaction isolation level read committed, read write`);
}

/** The log does no I/O itself. `yield* query(…)` passes a query to the caller, and resumes with the rows. */
export function* query<T = Record<string, unknown>>(sql: string): Calls<readonly T[]> {
  return (yield {
    session: SESSION,
    bytes: queryPacket(sql),
    parse(received) {
      const reply = completed(readerOf(received).readResults());
      return reply && { value: rowsOf(reply) };
    },
  }) as T[];
}
