import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { compileFunction } from 'node:vm';
import * as guards from 'orrery/guards';
import pg from 'pg';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { hasServer, startPostgresql, startRedis } from '../../../tasks/guards/servers.fixture.js';
import type { Handler } from '../../../tasks/index.js';
import { blocks, DocumentNode } from './document-node.fixture.js';

// tasks/guards/guards.node.test.ts runs the example for SQLite.
const [POSTGRESQL_EXAMPLE = '', , REDIS_EXAMPLE = ''] = blocks('effects', 'js');
const node = new DocumentNode();
beforeAll(() => node.start());
afterAll(() => node.remove());

/** Runs an example with `names` in scope. */
function runExample(example: string, names: object): Promise<void> {
  const code = example.replace(/^import (.*) from 'orrery\/guards'/, 'const $1 = guards');
  return compileFunction(`return (async () => { ${code} })()`, [], { contextExtensions: [{ guards, ...names }] })();
}

/**
 * Registers a handler whose first attempt applies its side effect and then fails. This imitates a worker that dies
 * before reporting its result. The handler returns the attempt number.
 */
function handleFailingOnce(name: string, handler: Handler<unknown, unknown>): void {
  const failingOnce: typeof handler = async (input, context) => {
    await handler(input, context);
    if (context.attempt === 1) throw new Error('not reported');
    return context.attempt;
  };
  node.scheduler.handle(name, failingOnce);
}

const resultOf = async (name: string, input: unknown): Promise<unknown> =>
  (await node.scheduler.task(name, { retry: { initialMs: 1 }, leaseMs: 60_000 }).submit(input)).result();

it.skipIf(!hasServer('postgresql'))('the PostgreSQL example credits an account once in two attempts', async () => {
  const server = await startPostgresql();
  onTestFinished(() => server.close());
  const pool = new pg.Pool({ host: server.folder, port: 5432, user: 'postgres', database: 'postgres' });
  // The pool does not wait for its connections to close. A connection can therefore still emit an error when the server
  // stops.
  pool.on('error', () => undefined);
  onTestFinished(() => pool.end());
  await pool.query(guards.SQL_GUARD_TABLES);
  await pool.query('CREATE TABLE accounts AS SELECT 7 AS id, 100 AS cents');
  await runExample(POSTGRESQL_EXAMPLE, { pool, scheduler: { handle: handleFailingOnce } });
  expect(await resultOf('credit', { account: 7, cents: 25 })).toBe(2);
  expect((await pool.query('SELECT cents FROM accounts')).rows).toEqual([{ cents: 125 }]);
});

it.skipIf(!hasServer('redis-server'))(
  'the Redis example increments once in two attempts, and rejects a stale write',
  async () => {
    const server = await startRedis();
    onTestFinished(() => server.close());
    const sendCommand = async (words: string[]): Promise<string> =>
      (await promisify(execFile)('redis-cli', ['-e', '-s', 'socket', ...words], { cwd: server.folder })).stdout.trim();
    const write = (attempt: object, json: string) =>
      runExample(REDIS_EXAMPLE, { redis: { sendCommand }, attempt, json });
    const attempts: object[] = [];
    handleFailingOnce('prices', (_input, attempt) => write(attempt, `"of attempt ${attempts.push(attempt)}"`));
    await resultOf('prices', null);
    await write(attempts[0]!, '"late"');
    expect(await sendCommand(['MGET', 'balance', 'prices'])).toBe('5\n"of attempt 2"');
  },
);
