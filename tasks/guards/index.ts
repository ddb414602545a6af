/**
 * Guards that apply a side effect once per run, and reject writes from stale attempts. They run in your database,
 * through the client that you already use.
 *
 * @module orrery/guards
 */
export { attemptOfRequest, type GuardedAttempt, type RequestHeaders } from './attempt.js';
export { RedisGuard, type RedisCommand, type RedisWrite } from './redis.js';
export { SQL_GUARD_TABLES, SqlGuard, type SqlQuery } from './sql.js';
