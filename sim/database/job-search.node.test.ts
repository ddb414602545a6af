import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { scenario } from '../define-scenario.js';
import { nodeProcess } from '../process/node-process.js';
import { simulate, writeProject } from '../process/simulate.fixture.js';
import { hasDatabases, PRELUDE } from './database.fixture.js';
import { postgres, redis } from './databases.js';

const KINDS = {
  postgres: {
    database: postgres({ init: 'create schema "A b"; create table "A b".jobs ("Due" timestamptz, epoch bigint)' }),
    start: `const db = await connect(); const ask = db.query.bind(db, 'select 1');
      const add = (due, epoch) => db.query('insert into "A b".jobs values ($1, $2)', [due, epoch]);`,
  },
  redis: {
    database: redis({ settings: { requirepass: 'secret' } }),
    start: `const db = connectRedis({ password: 'secret', db: 3 }); const ask = db.get.bind(db, 'a');`,
  },
};

/** A server runs `code` while a package polls every 20 s. Ten polls take 200 s. */
function polling(kind: string, code: string) {
  const { database, start } = KINDS[kind];
  const folder = writeProject({
    'node_modules/poller/index.js':
      'module.exports = function poll(ask) { setTimeout(async () => (await ask(), poll(ask)), 20000); };',
    'node_modules/poller/work.js': `const { setTimeout: sleep } = require('node:timers/promises');
      exports.drain = async (take, handle) => { for (;;) { await sleep(90000); if ((await take()).rowCount) await handle(); } };
      exports.slowCall = () => sleep(3000);
      exports.retry = async (attempt) => { for (let ms = 1000; !(await attempt()); ms *= 2) await sleep(ms); };`,
    'server.mjs': `${PRELUDE}${start} const poll = load('poller'), soon = Date.now() + 150_000; poll(ask); ${code}`,
  });
  return scenario({
    name: 'polling',
    programs: { db: () => [database], server: () => [nodeProcess(join(folder, 'server.mjs'), { restart: true })] },
    setup: () => ({ nodes: [{ id: 'db' }, { id: 'server' }] }),
    faults: 'none',
  });
}

describe.skipIf(!hasDatabases)('a package that polls', () => {
  test.each([
    ['postgres', 'await add(new Date(), 7)'],
    ['redis', `await db.zadd('completed', Date.now(), 'job'); await db.set('cache', 1, 'EX', 100)`],
  ])('%s without jobs is followed only by an older plan', async (kind, code) => {
    const idle = polling(kind, code);
    const { result, violation } = await simulate(idle);
    expect([violation, result.simulatedMs]).toEqual([undefined, 33_040]);
    expect((await simulate(idle, { seed: 1, plan: result.plan })).result.fingerprint).toBe(result.fingerprint);
    const older = await simulate(idle, { seed: 1, plan: { faults: [], processes: {} } });
    expect(older.result.simulatedMs).toBeGreaterThan(200_000);
  });

  test.each([
    ['postgres', 'await add(new Date(soon))'],
    ['postgres', 'await add(null, soon)'],
    ['postgres', 'await add(null, Math.round(soon / 1000))'],
    ['postgres', `await db.query('begin; lock "A b".jobs')`],
    ['redis', `await db.zadd('delayed', soon * 4096, 'job')`],
    ['redis', `await db.zadd('delayed', soon / 1000, 'job')`],
    ['redis', `await db.rpush('active', 'job')`],
    ['redis', `await db.xgroup('CREATE', 'jobs', 'workers', '$', 'MKSTREAM')`],
    ['redis', `if (await db.incr('starts') === 1) process.exit(1)`],
    ['redis', 'let attempts = 0; poll(() => attempts++)'],
  ])('%s is followed after %s', async (kind, code) => {
    const { result, violation } = await simulate(polling(kind, code));
    expect(violation).toBeUndefined();
    expect(result.simulatedMs).toBeGreaterThan(code.includes('attempts') ? 100_000 : 200_000);
  });

  test.each([
    [
      'a backlog of slow jobs',
      'postgres',
      `await add(new Date(), 1); await add(new Date(), 2); let left = 2;
      const take = db.query.bind(db, 'delete from "A b".jobs where epoch = (select min(epoch) from "A b".jobs)');
      work.drain(take, () => (--left ? work.slowCall() : console.log('done')));`,
    ],
    [
      'a retry with backoff',
      'redis',
      `await db.set('lock', 1, 'EX', 100); await work.retry(db.setnx.bind(db, 'lock', 2)); console.log('done');`,
    ],
  ])('is followed through %s', async (_name, kind, code) => {
    expect((await simulate(polling(kind, `const work = load('poller/work'); ${code}`))).lines).toEqual(['done']);
  });

  test('is followed after a crash', async () => {
    const crash = {
      name: 'c',
      fault: 'crash',
      at: { ms: 900 },
      target: { kind: 'node', node: 'server' },
      forMs: 9,
      params: {},
    };
    const plan = { faults: [crash], processes: { version: 2 } };
    expect((await simulate(polling('redis', ''), { seed: 1, plan })).result.simulatedMs).toBeGreaterThan(200_000);
  });
});
