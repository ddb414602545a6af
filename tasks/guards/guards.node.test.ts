import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { resolve } from 'node:path';
import { promisify } from 'node:util';
import { compileFunction } from 'node:vm';
import * as fc from 'fast-check';
import sqlite from 'node-sqlite3-wasm';
import pg from 'pg';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { taskOf } from '../../scheduler/single-node.fixture.js';
import { NEWEST_VERSION } from '../../scheduler/model/cluster-versions.js';
import { NodeProcesses } from '../../props/trials/cluster/node-processes.fixture.js';
import { attemptOfRequest, RedisGuard, SQL_GUARD_TABLES, SqlGuard, type SqlQuery } from './index.js';
import { hasServer, startPostgresql, startRedis, type OwnServer } from './servers.fixture.js';

const WAIT = { timeout: 120_000, interval: 200 };
const attempts = fc.array(
  fc.record({
    idempotencyKey: fc.constantFrom('a=1', 'a=2', "'); DROP TABLE orrery_effects; --", '$1 ?'),
    fencingToken: fc.constantFrom(0, 9, 10, 2 ** 32, Number.MAX_SAFE_INTEGER - 1, Number.MAX_SAFE_INTEGER),
    commits: fc.boolean(),
  }),
);

async function checksAgainstCommittedState(dialect: 'postgresql' | 'sqlite', query: SqlQuery): Promise<void> {
  const guard = new SqlGuard(dialect, query);
  const property = fc.property(attempts, async (drawn) => {
    for (const table of ['orrery_effects', 'orrery_fences']) await query(`DELETE FROM ${table}`, []);
    for (const [n, attempt] of drawn.entries()) {
      const before = drawn.slice(0, n).filter(({ commits }) => commits);
      await query('BEGIN', []);
      const verdicts = [await guard.isFirst(attempt), await guard.isNewest('r', attempt)];
      await query(attempt.commits ? 'COMMIT' : 'ROLLBACK', []);
      expect(verdicts).toEqual([
        before.every(({ idempotencyKey }) => idempotencyKey !== attempt.idempotencyKey),
        before.every(({ fencingToken }) => fencingToken <= attempt.fencingToken),
      ]);
    }
  });
  await fc.assert(property, { numRuns: 40 });
}

/** Runs the code block of the manual that contains `marker`, with these variables in scope. */
function runExample(marker: string, scope: Readonly<Record<string, unknown>>, result = ''): unknown {
  const blocks = readFileSync('docs/scheduler/effects.md', 'utf8').split(/^```(?:js)?$/m);
  const code = blocks.find((block) => block.includes(marker))!.replace(/^import .*$/m, '');
  return compileFunction(`${code}\nreturn ${result};`, Object.keys(scope))(...Object.values(scope));
}

it('the SQLite example in the manual works with node:sqlite', async () => {
  const db = new DatabaseSync(':memory:');
  db.exec(`${SQL_GUARD_TABLES} BEGIN`);
  const guard = runExample("SqlGuard('sqlite'", { SqlGuard, db }, 'guard') as SqlGuard;
  const isFirst = (idempotencyKey: string) => guard.isFirst({ idempotencyKey });
  const isNewest = (fencingToken: number) => guard.isNewest('r', { fencingToken });
  expect([await isFirst('a'), await isFirst('a'), await isFirst('b')]).toEqual([true, false, true]);
  expect([await isNewest(2 ** 53 - 2), await isNewest(2 ** 53 - 1), await isNewest(9)]).toEqual([true, true, false]);
});

it.each(['DELETE', 'WAL'])('in SQLite with the journal mode %s, a guard needs a transaction', async (mode) => {
  const folder = mkdtempSync(join(tmpdir(), 'orrery-guard-'));
  const db = new (process.getBuiltinModule('node:sqlite').DatabaseSync)(join(folder, 'data.db'));
  onTestFinished(() => (db.close(), rmSync(folder, { recursive: true })));
  db.exec(`PRAGMA journal_mode = ${mode}; ${SQL_GUARD_TABLES}`);
  const guard = new SqlGuard('sqlite', (text, values) => {
    const statement = db.prepare(text);
    // better-sqlite3 refuses `all` for a statement that returns no data.
    expect(statement.columns()).not.toEqual([]);
    return statement.all(...values);
  });
  await expect(guard.isFirst({ idempotencyKey: 'a' })).rejects.toThrow('is not in a transaction');
  await expect(guard.isNewest('r', { fencingToken: 9 })).rejects.toThrow('is not in a transaction');
  db.exec('BEGIN');
  expect([await guard.isFirst({ idempotencyKey: 'a' }), await guard.isNewest('r', { fencingToken: 1 })]).toEqual([
    true,
    true,
  ]);
  db.exec('COMMIT');
});

it('in SQLite, a guard decides by committed transactions only', async () => {
  const database = new sqlite.Database();
  onTestFinished(() => database.close());
  database.exec(SQL_GUARD_TABLES);
  await checksAgainstCommittedState('sqlite', (text, values) => database.all(text, values));
});

describe.skipIf(!hasServer('postgresql'))('in PostgreSQL', () => {
  let server: OwnServer;
  beforeAll(async () => void (server = await startPostgresql()));
  afterAll(() => server.close());

  async function connect(): Promise<SqlQuery> {
    const client = new pg.Client({ host: server.folder, port: 5432, user: 'postgres', database: 'postgres' });
    await client.connect();
    onTestFinished(() => client.end());
    await client.query(SQL_GUARD_TABLES);
    return async (text, values) => (await client.query<object>(text, values)).rows;
  }

  it('a guard decides by committed transactions only', async () =>
    checksAgainstCommittedState('postgresql', await connect()));

  it.each(['COMMIT', 'ROLLBACK'])('a concurrent attempt waits for the first one to %s', async (end) => {
    const [first, rival] = [await connect(), await connect()];
    await first('BEGIN', []);
    expect(await new SqlGuard('postgresql', first).isFirst({ idempotencyKey: end })).toBe(true);
    await rival('BEGIN', []);
    const verdict = new SqlGuard('postgresql', rival).isFirst({ idempotencyKey: end });
    await expect.poll(() => first('SELECT 1 FROM pg_locks WHERE NOT granted', []), WAIT).toHaveLength(1);
    await first(end, []);
    expect(await verdict).toBe(end === 'ROLLBACK');
    await rival('COMMIT', []);
  });

  it('a guard outside a transaction throws, and records nothing', async () => {
    const query = await connect();
    const guard = new SqlGuard('postgresql', query);
    await expect(guard.isFirst({ idempotencyKey: 'outside' })).rejects.toThrow('is not in a transaction');
    await expect(guard.isNewest('outside', { fencingToken: 1 })).rejects.toThrow('is not in a transaction');
    expect(await query("SELECT FROM orrery_effects WHERE idempotency_key = 'outside'", [])).toEqual([]);
  });

  it('the example in the manual survives lost sessions and failed statements, and credits once', async () => {
    const query = await connect();
    await query('CREATE TABLE accounts AS SELECT 1 AS id, 0 AS cents', []);
    const pool = new pg.Pool({ host: server.folder, port: 5432, user: 'postgres', application_name: 'example' });
    onTestFinished(() => pool.end());
    const warnings: string[] = [];
    let stall: ((run: SqlQuery) => Promise<void>) | undefined;
    class StallingGuard extends SqlGuard {
      constructor(dialect: 'postgresql', run: SqlQuery) {
        super(dialect, async (text, values) => {
          const rows = await run(text, values);
          await stall?.(run);
          return rows;
        });
      }
    }
    let credit!: (input: object, attempt: object) => Promise<void>;
    runExample('pool.connect', {
      pool,
      SqlGuard: StallingGuard,
      scheduler: { handle: (_name: string, handler: typeof credit) => (credit = handler) },
      console: { warn: (...words: string[]) => warnings.push(words.join(' ')) },
    });
    const attempt = { idempotencyKey: 'credit=1' };

    stall = async (run) => {
      await run('SET idle_in_transaction_session_timeout = 20', []);
      await expect.poll(() => warnings.length, WAIT).toBeGreaterThan(0);
    };
    await expect(credit({ account: 1, cents: 5 }, attempt)).rejects.toThrow();
    expect(warnings[0]).toContain('database connection lost');
    stall = undefined;
    await expect(credit({ account: 1, cents: 'five' }, attempt)).rejects.toThrow('invalid input');
    await credit({ account: 1, cents: 5 }, attempt);
    await query("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'example'", []);
    await expect.poll(() => pool.totalCount, WAIT).toBe(0);
    await credit({ account: 1, cents: 5 }, attempt);
    expect(await query('SELECT cents FROM accounts', [])).toEqual([{ cents: 5 }]);
  });

  it('rejects the late write of a worker that was paused past its lease', async () => {
    const query = await connect();
    await query('CREATE TABLE tries (call int, is_first boolean, is_newest boolean)', []);
    await query('CREATE SEQUENCE calls', []);
    const names = ['n1', 'n2', 'n3'];
    const nodes = new NodeProcesses();
    onTestFinished(() => nodes.remove());
    await nodes.configure('zombie', names, {
      executors: { functions: resolve('dist/tasks/guards/zombie-work.fixture.js') },
    });
    nodes.start(...names);
    await expect.poll(() => nodes.ask('n1', { verb: 'status' }), WAIT).toMatchObject({ version: NEWEST_VERSION });
    const executor = { kind: 'function', name: 'pay', input: server.folder } as const;
    // The task suspends the node that runs it, so do not await the submission: that node may never respond.
    const task = { ...taskOf('pay'), executor, timeoutMs: 60_000, leaseMs: 3_000 };
    const submitted = nodes.ask('n1', { verb: 'submit', submissionId: '1', task });
    await expect.poll(() => query('SELECT 1 FROM tries WHERE is_first AND call > 1', []), WAIT).toHaveLength(1);
    const afterWaking = (): unknown => {
      for (const name of names) nodes.signal(name, 'SIGCONT');
      return query('SELECT is_first, is_newest FROM tries WHERE call = 1', []);
    };
    await expect.poll(afterWaking, WAIT).toEqual([{ is_first: false, is_newest: false }]);
    await submitted;
  });
});

it.skipIf(!hasServer('redis-server'))('in Redis, duplicate and stale writes are skipped', async () => {
  const server = await startRedis();
  onTestFinished(() => server.close());
  const send = async (words: string[]): Promise<string> =>
    (await promisify(execFile)('redis-cli', ['-e', '-s', 'socket', ...words], { cwd: server.folder })).stdout.trim();
  const guard = new RedisGuard(send);
  const add = (idempotencyKey: string, amount: string) => guard.ifFirst({ idempotencyKey }, ['INCRBY', 'sum', amount]);
  const set = (fencingToken: number, value: string) => guard.ifNewest({ fencingToken }, ['SET', 'last', value]);
  await expect(add('a', 'five')).rejects.toThrow('not an integer');
  expect([await add('a', '5'), await add('a', '5'), await add('b', '2')]).toEqual([true, false, true]);
  expect([await set(9, 'x'), await set(10, 'y'), await set(10, 'z'), await set(9, 'late')]).toEqual([
    true,
    true,
    true,
    false,
  ]);
  expect(await send(['MGET', 'sum', 'last'])).toBe('7\nz');
});

it('reads the attempt from request headers, if they are valid', () => {
  const headers = { 'idempotency-key': 'pay=1', 'orrery-fencing-token': '128' };
  for (const given of [headers, new Headers(headers), { ...headers, get: 'a header' }]) {
    expect(attemptOfRequest(given)).toEqual({ idempotencyKey: 'pay=1', fencingToken: 128 });
  }
  for (const token of ['', '-1', '1e3', '9'.repeat(17), undefined]) {
    expect(attemptOfRequest({ ...headers, 'orrery-fencing-token': token })).toBeUndefined();
  }
});

it('arbitrary headers give either a valid attempt or undefined', async () => {
  const token = fc.oneof(fc.maxSafeNat().map(String), fc.bigInt().map(String), fc.string());
  await fc.assert(
    fc.property(fc.string({ maxLength: 1_100, size: 'max' }), token, (key, text) => {
      const isRight = key.length > 0 && key.length <= 1_024 && /^\d+$/.test(text) && BigInt(text) < 2n ** 53n;
      expect(attemptOfRequest({ 'idempotency-key': key, 'orrery-fencing-token': text })).toEqual(
        isRight ? { idempotencyKey: key, fencingToken: Number(text) } : undefined,
      );
    }),
  );
});

it('a misused guard throws instead of dropping the effect', async () => {
  const guard = new SqlGuard('postgresql', () => ({ rows: [1] }) as never);
  await expect(guard.isFirst({ idempotencyKey: 'a' })).rejects.toThrow('must return an array of rows');
  await expect(guard.isFirst({} as never)).rejects.toThrow('idempotencyKey: must be a string');
  await expect(guard.isNewest('r', {} as never)).rejects.toThrow('fencingToken: must be a non-negative whole number');
});
