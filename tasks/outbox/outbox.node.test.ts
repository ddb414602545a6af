import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { buildSync } from 'esbuild';
import pg from 'pg';
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { taskOf } from '../../scheduler/single-node.fixture.js';
import { doneKey, KEYS, openKey } from '../../scheduler/store/keys.js';
import { put } from '../../scheduler/store/operations.js';
import { WholeNode } from '../../scheduler/whole-node.fixture.js';
import { TestScheduler } from '../../testing/clock/test-scheduler.js';
import { hasServer, startPostgresql, type OwnServer } from '../guards/servers.fixture.js';
import { hashOf, readTokenList, writeTokenList } from '../../service/http/access/token-list.js';
import { ServedNode, tokenOf } from '../../service/http/served-node.fixture.js';
import { OUTBOX_TABLES, SchedulerUnavailable, TaskRejected, type Queryable } from '../index.js';
import { temporaryFolder, testScheduler } from '../open-schedulers.fixture.js';
import { Client } from '../remote/client.js';
import { driverOf } from './drivers.js';
import type { AskScheduler } from '../../service/client/replies.js';
import { Forwarder } from './forwarder.js';
import { OutboxTable } from './table.js';

const WAIT = { timeout: 60_000 };
const hasPostgresql = hasServer('postgresql');
const ignore = (): void => undefined;
let server: OwnServer;
let pool: pg.Pool;

beforeAll(async () => {
  if (!hasPostgresql) return;
  server = await startPostgresql();
  // The least durable setting: a crash undoes recent commits, unless a statement asks for more.
  pool = new pg.Pool({ host: server.folder, user: 'postgres', options: '-c synchronous_commit=off' });
  pool.on('error', ignore).on('connect', (client) => client.on('error', ignore));
  await pool.query("ALTER SYSTEM SET wal_writer_delay = '10s'");
  await pool.query('SELECT pg_reload_conf()');
}, 120_000);
beforeEach(async () => {
  await pool.query(
    `DROP TABLE IF EXISTS orrery_outbox, orrery_outbox_id; SET LOCAL synchronous_commit = on; ${OUTBOX_TABLES}`,
  );
});
afterAll(async () => {
  await pool?.end();
  await server?.close();
});

const rows = async () => (await pool.query('SELECT run_id, error FROM orrery_outbox ORDER BY run_id')).rows;
const expireClaims = () => pool.query('UPDATE orrery_outbox SET next_try_at = now()');

async function begin(): Promise<pg.PoolClient> {
  const client = await pool.connect();
  onTestFinished(() => client.release(true));
  await client.query('BEGIN');
  return client;
}

async function committed<T>(work: (transaction: pg.PoolClient) => Promise<T>): Promise<T> {
  const transaction = await begin();
  const result = await work(transaction);
  await transaction.query('COMMIT');
  return result;
}

/** A cluster in virtual time with a short history, and relays that the test drives step by step. */
class Cluster {
  readonly node = new WholeNode({ retentionMs: 60_000, dedupeKeyMs: 60_000 });
  readonly ask: AskScheduler = async (request) => ({ ok: true, result: this.node.request(request)! });

  relay(ask = this.ask, database: Queryable = pool): Forwarder {
    return new Forwarder(new OutboxTable(driverOf(database)!), ask, ignore);
  }
  /** A relay that stops for good just before it deletes its rows. */
  async dieBeforeDeleting(): Promise<void> {
    const query: Queryable = (text, values) =>
      text.startsWith('DELETE') ? Promise.reject(new Error('died')) : pool.query(text, values);
    await expect(this.relay(this.ask, query).forward()).rejects.toThrow('died');
  }
  dropFromHistory(executionId: string): void {
    expect(this.node.request({ type: 'cancel', executionId })).toMatchObject({ type: 'cancelled' });
    this.node.skipMs(200_000);
    expect(this.node.read(doneKey(executionId))).toEqual([]);
  }
  get openRuns(): number {
    return this.node.read(openKey('')).length;
  }
  get markers(): readonly string[] {
    return this.node.read(KEYS.outboxes).flatMap(({ key }) => key.split('/').slice(3));
  }
}

const LATER = taskOf('a', { kind: 'delay', delayMs: 3_600_000 });
const insert = (id: string, task = LATER, database: Queryable = pool) =>
  new OutboxTable(driverOf(database)!).insert([{ id, runId: id, task }]);

describe.skipIf(!hasPostgresql)('a row is submitted exactly once', () => {
  test('if the relay dies before deleting it, and its run leaves the history', async () => {
    const cluster = new Cluster();
    await insert('r');
    await cluster.dieBeforeDeleting();
    cluster.dropFromHistory('a=r');
    await expireClaims();
    const next = cluster.relay();
    await next.sweep();
    await next.forward();
    expect([cluster.openRuns, await rows(), cluster.markers]).toEqual([0, [], ['r']]);
  });

  test.each([
    ['created a run', LATER, 'a=r'],
    ['matched the key of another run', { ...LATER, dedupeKey: 'k' }, 'a~k'],
  ])('if a paused relay resends it long after it %s', async (_, task, runId) => {
    const cluster = new Cluster();
    if (task.dedupeKey !== '') cluster.node.request({ type: 'submit', submissionId: 'first', task });
    await insert('r', task);
    const paused = cluster.relay(async (request) => {
      if (request.type !== 'submit-row') return cluster.ask(request);
      await expireClaims();
      await cluster.relay().forward();
      await cluster.relay().sweep();
      cluster.dropFromHistory(runId);
      expect([await rows(), cluster.markers]).toEqual([[], []]);
      return cluster.ask(request);
    });
    expect(await paused.forward()).toBe(true);
    expect(cluster.openRuns).toBe(0);
  });

  test("if another relay's sweep changes the epoch", async () => {
    const cluster = new Cluster();
    const relay = cluster.relay();
    await insert('r1');
    await relay.forward();
    await cluster.relay().sweep();
    await insert('r2');
    expect([await relay.forward(), await relay.forward()]).toEqual([true, false]);
    expect([cluster.openRuns, await rows()]).toEqual([2, []]);
  });

  test('if transactions commit out of order', async () => {
    const cluster = new Cluster();
    const relay = cluster.relay();
    const early = await begin();
    await insert('r1', LATER, early);
    await insert('r2');
    await relay.forward();
    await relay.sweep();
    expect(cluster.openRuns).toBe(1);
    await early.query('COMMIT');
    await relay.forward();
    expect([cluster.openRuns, await rows()]).toEqual([2, []]);
  });

  test('if PostgreSQL crashes after the submission, and again after the sweep', async () => {
    const cluster = new Cluster();
    await insert('r');
    await cluster.dieBeforeDeleting();
    await server.crash();
    await expect.poll(rows, WAIT).toHaveLength(1);
    await expireClaims();
    await cluster.relay().forward();
    await cluster.relay().sweep();
    await server.crash();
    await expect.poll(() => rows().then(() => true), WAIT).toBe(true);
    expect([cluster.openRuns, await rows()]).toEqual([1, []]);
  });
});

describe.skipIf(!hasPostgresql)('a relay', () => {
  test('removes the markers that a dead relay left', async () => {
    const cluster = new Cluster();
    const prefix = `${KEYS.outboxes}${await new OutboxTable(driverOf(pool)!).id()}/`;
    cluster.node.write(Array.from({ length: 1_050 }, (_, n) => put(`${prefix}${n}`, {})));
    await insert('7');
    await cluster.relay().sweep();
    expect(cluster.markers).toEqual(['7']);
  });

  test('keeps rejected and damaged rows, submits the others, and retries', async () => {
    const cluster = new Cluster();
    const relay = cluster.relay();
    cluster.node.request({ type: 'set-quota', namespace: 'acme', quota: { open: 1 } });
    for (const id of ['r1', 'r2']) await insert(id, { ...LATER, id: 'acme:a' });
    await pool.query("INSERT INTO orrery_outbox (id, run_id, task) VALUES ('r3', 'r3', '{'), ('r4', 'r4', '{}')");
    await insert('r5');
    await relay.forward();
    expect((await rows()).map(({ error }) => error)).toEqual(
      ['its quota allows 1', 'is damaged', 'is damaged'].map((text) => expect.stringContaining(text)),
    );
    cluster.node.request({ type: 'set-quota', namespace: 'acme', quota: {} });
    await expireClaims();
    await relay.forward();
    expect([cluster.openRuns, (await rows()).length]).toEqual([3, 2]);
  });

  test('claims large rows a few at a time', async () => {
    await pool.query(
      "INSERT INTO orrery_outbox (id, run_id, task) SELECT n, n, repeat('x', 1500000) FROM generate_series(1, 5) n",
    );
    const table = new OutboxTable(driverOf(pool)!);
    const claim = async () => table.claim(await table.id()).then(({ rows, hasMore }) => [rows.length, hasMore]);
    expect([...(await claim()), ...(await claim())]).toEqual([3, true, 2, false]);
  });

  test('subtracts the time in the table from a delay', async () => {
    const cluster = new Cluster();
    await insert('r');
    await pool.query("UPDATE orrery_outbox SET created_at = now() - interval '40 minutes'");
    await cluster.relay().forward();
    const minutes = expect.toSatisfy((delayMs: number) => delayMs > 15 * 60_000 && delayMs <= 20 * 60_000);
    expect(cluster.node.request({ type: 'show', executionId: 'a=r' })).toMatchObject({
      execution: { task: { schedule: { delayMs: minutes } } },
    });
  });
});

describe.skipIf(!hasPostgresql)('an embedded scheduler', () => {
  test('runs what was committed, through several relays and a crash of PostgreSQL', async () => {
    const { scheduler } = testScheduler();
    const seen: unknown[] = [];
    const echo = scheduler.handle('echo', (input: unknown) => (seen.push(input), input));
    const flow = scheduler.workflow<number>('flow').step('double', [], (n) => 2 * n);
    await scheduler.start();
    const relays = [scheduler.relay(pool, { pollMs: 50 }), scheduler.relay({ query: pool.query.bind(pool) })];
    await server.crash();
    await expect.poll(() => pool.query(OUTBOX_TABLES).then(() => true), WAIT).toBe(true);

    const undone = await begin();
    await echo.submit('undone', { transaction: undone });
    await undone.query('ROLLBACK');
    const typed = { at: new Date(5), bytes: Buffer.from('hi'), big: 7n, text: "\0'\ud800$1" };
    const numbers = Array.from({ length: 150 }, (_, n) => n);
    const runs = await committed(async (transaction) => [
      await echo.submit(typed, { transaction, key: 'a key' }),
      await echo.submit(typed, { transaction, key: 'a key' }),
      await flow.submit(21, { transaction, delayMs: 20 }),
      ...(await echo.submitMany(numbers, { transaction })),
    ]);
    expect(await Promise.all(runs.map((run) => run.result()))).toEqual([typed, typed, { double: 42 }, ...numbers]);
    await Promise.all(relays.map((relay) => relay.close()));
    expect([seen.length, await rows()]).toEqual([151, []]);
  });

  test('rejects a mistake before it writes a row, and stops waiting after a rollback', async () => {
    const scheduler = new TestScheduler();
    onTestFinished(() => scheduler.close());
    await scheduler.start();
    const task = scheduler.task('a');
    const transaction = vi.fn((text: string, values: unknown[]) => pool.query(text, values));
    const mistakes = [
      () => task.submit(1, { transaction: pool }),
      () => task.submit(1, { transaction: null as never }),
      () => task.submit(1, { transaction, priority: 10 }),
      () => task.submitMany([1, 'x'.repeat(1_000_000)], { transaction }),
      () => scheduler.task('b', { dedupeWhileOpen: true }).submit(1, { transaction, key: 'k' }),
      async () => scheduler.relay(pool, { pollMs: 0 }),
    ];
    for (const mistake of mistakes) await expect(mistake()).rejects.toThrow(TaskRejected);
    expect(transaction).not.toHaveBeenCalled();

    const client = await pool.connect();
    onTestFinished(() => client.release());
    await client.query('BEGIN');
    const outcome = (await task.submit(1, { transaction: client })).result().catch((error: unknown) => error);
    await client.query('ROLLBACK');
    await scheduler.advance(70_000);
    expect(await outcome).toBeInstanceOf(SchedulerUnavailable);
  });

  test("works on a virtual clock, where a step can also return the driver's result", async () => {
    const scheduler = new TestScheduler();
    onTestFinished(() => scheduler.close());
    await pool.query('CREATE TABLE payments (id serial, at timestamptz DEFAULT now())');
    const pay = scheduler.durable('pay', (_input: null, run) =>
      run.step('insert', () => pool.query('INSERT INTO payments DEFAULT VALUES RETURNING *')),
    );
    await scheduler.start();
    const query = (text: string, values: unknown[]) => pool.query(text, values);
    const client = await pool.connect();
    onTestFinished(() => client.release());
    await client.query('BEGIN');
    const result = (await pay.submit(null, { transaction: client })).result();
    await client.query('COMMIT');
    scheduler.relay(query, { pollMs: 10 });
    expect(await result).toMatchObject({ rowCount: 1, rows: [{ id: 1, at: expect.any(Date) }] });
  });

  test("runs the manual's example", async () => {
    const contents = /```ts\n([^]*?)```/.exec(readFileSync('docs/scheduler/transactions.md', 'utf8'))![1]!;
    const code = contents.replace("'data'", JSON.stringify(temporaryFolder())).replace(': number', '');
    await pool.query('CREATE TABLE orders (id integer)');
    const options = { env: { PGHOST: server.folder, PGUSER: 'postgres' }, timeout: 100_000 };
    const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', code], options);
    expect(stdout).toBe('confirmed 7\n');
  });
});

describe.skipIf(!hasPostgresql)('a remote producer', () => {
  const node = new ServedNode();
  const token = tokenOf('producer');
  beforeAll(async () => {
    await node.start();
    await vi.waitUntil(() => node.logged.some(({ message }) => message === 'version-raised'), WAIT);
  }, 120_000);
  afterAll(() => node.remove());

  function connect(as = token): Client {
    const client = new Client({ url: node.url(), token: as });
    onTestFinished(() => client.close());
    return client;
  }

  test('is notified of a commit, also after it has lost its connection', async () => {
    const client = connect();
    const relay = client.relay(pool, { pollMs: 60_000 });
    const listeners = "FROM pg_stat_activity WHERE query LIKE 'LISTEN%' AND state = 'idle'";
    for (let round = 0; round < 2; round++) {
      await vi.waitUntil(async () => (relay.wake(), (await pool.query(`SELECT ${listeners}`)).rowCount === 1), WAIT);
      const transaction = await begin();
      const run = await client.task('count').submit(null, { transaction });
      const result = run.result();
      expect(await run.state()).toBeUndefined();
      await transaction.query('COMMIT');
      expect(await result).toMatchObject({ sold: 2.5 });
      await pool.query(`SELECT pg_terminate_backend(pid, 30000) ${listeners}`);
    }
    await relay.close();
  }, 50_000);

  test("returns the final id in its token's namespace", async () => {
    const file = node.file('tokens.json');
    const [first] = readTokenList(file);
    const tenant = { ...first!, name: 'acme', role: 'producer', namespace: 'acme', sha256: hashOf('acme') } as const;
    writeTokenList(file, [...readTokenList(file), tenant]);
    await vi.waitUntil(async () => (await node.fetch('acme', 'tasks/acme:a=b')).status !== 401, WAIT);
    const { scheduler } = testScheduler({ url: node.url(), token: 'acme' });
    await scheduler.start();
    const relay = scheduler.relay(pool);
    const run = await committed((transaction) => scheduler.task('count').submit(null, { transaction }));
    expect([run.id, await run.result()]).toMatchObject([expect.stringMatching(/^acme:count=/), { sold: 2.5 }]);
    await relay.close();
  });

  test('loses and repeats nothing when the application or the relay is killed', async () => {
    const outfile = `${temporaryFolder()}/killed.mjs`;
    const banner = { js: "const require = process.getBuiltinModule('module').createRequire(import.meta.url);" };
    const entryPoints = ['tasks/outbox/killed-process.fixture.ts'];
    buildSync({ entryPoints, outfile, banner, bundle: true, platform: 'node', format: 'esm' });
    for (const fatal of ['after DELETE', 'before COMMIT', 'after COMMIT', 'before DELETE']) {
      const flags = [outfile, server.folder, node.url().href, token, fatal];
      const child = spawn(process.execPath, flags, { stdio: 'inherit', timeout: 60_000 });
      expect(await once(child, 'exit')).toEqual([null, 'SIGKILL']);
    }
    expect(await rows()).toHaveLength(2);
    await expireClaims();
    await connect().relay(pool).close();
    const inputs: unknown[] = [];
    for await (const { input } of connect(tokenOf('reader')).runs({ state: 'PENDING', task: 'killed' }))
      inputs.push(input);
    expect([inputs.sort(), await rows()]).toEqual([['after COMMIT', 'after DELETE', 'before DELETE'], []]);
  });
});
