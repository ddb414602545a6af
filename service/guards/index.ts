/**
 * Guards for effects, where they happen: one for each execution, and none by an attempt that was overtaken. They work through
 * the client that you use already.
 *
 * @module orrery/guards
 */
export { attemptOfRequest, type GuardedAttempt, type RequestHeaders } from './attempt.js';
export { RedisGuard, type RedisCommand, type RedisWrite } from './redis.js';
export { SQL_GUARD_TABLES, SqlGuard, type SqlQuery } from './sql.js';
