// The simulator's own sessions on a PostgreSQL server.
import type { Buffer } from 'node:buffer';
import { message, repliesIn, resultOf, startUp } from '../../../database/engines/postgres-client.js';
import type { Calls } from '../change-log.js';

/**
 * Fixes the formats of an SQL function that converts rows to or from text, so that the text does not depend on the session's
 * settings.
 */
export const FORMATS = `set timezone = 'UTC' set datestyle = 'ISO' set intervalstyle = 'postgres'
  set extra_float_digits = 1 set bytea_output = 'hex'`;

/** The role `replica` keeps the application's triggers and foreign keys out of the restore. */
const SETTINGS = `set session_replication_role = replica; set synchronous_commit = off; set lock_timeout = '1s';
  set statement_timeout = 0; set idle_session_timeout = 0; set idle_in_transaction_session_timeout = 0;
  set default_transaction_isolation = 'read committed'`;

export function* connect(session: string, user: string, database: string): Calls {
  yield { session, bytes: startUp(user, database), parse };
  yield* query(session, SETTINGS);
}

/** The log does no I/O itself. `yield* query(…)` passes a query to the caller, and resumes with the rows. */
export function* query<T = Record<string, unknown>>(session: string, sql: string): Calls<readonly T[]> {
  return (yield { session, bytes: message('Q', sql), parse }) as T[];
}

function parse(received: Buffer): { readonly value: unknown } | undefined {
  const replies = repliesIn(received);
  return replies && { value: resultOf(replies) };
}
