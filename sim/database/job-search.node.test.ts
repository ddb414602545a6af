import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { scenario } from '../define-scenario.js';
import { nodeProcess } from '../process/node-process.js';
import { simulate, writeProject } from '../process/simulate.fixture.js';
import { hasDatabases, hasMysql, PRELUDE } from './database.fixture.js';
import { mysql, postgres, redis } from './databases.js';

const KINDS = {
  postgres: {
    database: postgres({ init: 'create schema "A b"; create table "A b".jobs ("Due" timestamptz, epoch bigint)' }),
    start: `const db = await connect(); const ask = db.query.bind(db, 'select 1');
      const add = (due, epoch) => db.query('insert into "A b".jobs values ($1, $2)', [due, epoch]);
      const put = async (type, value, name = 'v') =>
        (await db.query('create table stored (' + name + ' ' + type + ')'), db.query('insert into stored values ($1)', [value]));`,
  },
  mysql: {
    database: mysql({ init: 'create table `A b` (`Due` datetime, `e@` bigint)' }),
    start: `const db = await connectMysql({ timezone: 'Z' }); const ask = db.query.bind(db, 'select 1');
      const add = (due, epoch) => db.query('insert into ?? values (?, ?)', ['A b', due, epoch]);
      const put = async (type, value) => (await db.query('create table kept (v ' + type + ')'), db.query('insert into kept values (?)', [value]));`,
  },
  redis: {
    database: redis({ settings: { requirepass: 'secret' } }),
    start: `const db = connectRedis({ password: 'secret', db: 3 }); const ask = db.get.bind(db, 'a');`,
  },
};

const TOKEN = `const iat = Math.floor(Date.now() / 1000);
  const jwt = (claims) => [{ alg: 'HS256' }, { sub: 'Zoë ???>>>', iat, exp: iat + 900, ...claims }, 'signature']
    .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');`;

/** What BullMQ keeps of a job that succeeded in its second attempt. */
const FINISHED_JOB = `await db.hset('bull:q:meta', 'opts.maxLenEvents', 10000);
  await db.hset('bull:q:a:1', 'opts', '{"backoff":{"delay":60000}}', 'data', soon, 'finishedOn', Date.now());
  await db.xadd('bull:q:events', '*', 'event', 'delayed', 'delay', Date.now());
  await db.zadd('bull:q:completed', Date.now(), 'a:1');
  for (const list of ['a:1:logs', 'metrics:completed:data']) await db.rpush('bull:q:' + list, 1);`;

/** A server runs `code` while a package polls every 20 s. Ten polls take 200 s. */
function polling(kind: string, code: string) {
  const { database, start } = KINDS[kind];
  const folder = writeProject({
    'node_modules/poller/index.js':
      'module.exports = function poll(ask) { setTimeout(async () => (await ask(), poll(ask)), 20000); };',
    'node_modules/poller/work.js': `const { setTimeout: sleep } = require('node:timers/promises');
      exports.drain = async (take, handle) => { for (;;) { await sleep(90000); if ((await take()).rowCount) await handle(); } };
      exports.everyFifth = (rare, usual, round = 0) => () => (++round % 5 === 0 ? rare() : usual());
      exports.slowCall = () => sleep(3000);
      exports.retry = async (attempt) => { for (let ms = 1000; !(await attempt()); ms *= 2) await sleep(ms); };`,
    'server.mjs': `${PRELUDE}${TOKEN}${start} const poll = load('poller'), soon = Date.now() + 150_000; poll(ask); ${code}`,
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
    ['postgres', `await put('jsonb', { at: new Date(), ms: Date.now(), name: 'Zoë', delay: 0 })`],
    [
      'redis',
      `await db.hset('done', 'job', JSON.stringify({ at: new Date(), ms: Date.now(), name: 'Zoë', delay: 0 }))`,
    ],
    ['redis', `await db.set('heartbeat', Date.now() + 20_000, 'EX', 100)`],
    ['redis', `await db.zadd('completed', Date.now(), 'job'); await db.set('cache', 1, 'EX', 100)`],
    ['redis', `await db.mset('session:1', jwt(), jwt({ a: 1 }), JSON.stringify([jwt({ a: 12 }), jwt({ a: 123 })]))`],
    ['postgres', `await put('text[]', [1, 12, 123].map((a) => jwt({ a })))`],
    ['redis', FINISHED_JOB],
  ])('%s without jobs is not followed', async (kind, code) => {
    const idle = polling(kind, code);
    const { result, violation } = await simulate(idle, { seed: 1 }, { trackUsage: true });
    expect(result.usage.join()).toContain('periodic-timer');
    expect([violation, result.simulatedMs]).toEqual([undefined, 33_040]);
    expect((await simulate(idle, { seed: 1, plan: result.plan })).result.fingerprint).toBe(result.fingerprint);
  });

  test.each([
    ['postgres', 'await add(new Date(soon))'],
    ['postgres', 'await add(null, soon)'],
    ['postgres', 'await add(null, Math.round(soon / 1000))'],
    ['postgres', `await db.query('begin; lock "A b".jobs')`],
    ['redis', `await db.zadd('delayed', soon * 4096, 'job')`],
    ['redis', `await db.zadd('delayed', soon / 1000, 'job')`],
    ['postgres', 'await add(null, soon * 1000)'],
    ['postgres', `await put('jsonb', { job: { at: soon } })`],
    ['postgres', `await put('json', { at: new Date(soon) })`],
    ['postgres', `await put('text', new Date(soon).toUTCString())`],
    ['postgres', `await put('text', new Date(soon - 8 * 3600_000).toISOString().replace('Z', '-08:00'))`],
    ['postgres', `await put('text', btoa(JSON.stringify({ soon })))`],
    ['postgres', `await put('timestamptz[]', [new Date(soon)])`],
    ['postgres', `await put('bytea', load('zlib').gzipSync(String(soon)))`],
    ['postgres', `await put('interval', '150 s')`],
    ['postgres', `await put('int', 150, 'delay_seconds')`],
    ['redis', `await db.set('job', JSON.stringify({ soon }), 'EX', 900)`],
    ['redis', `await db.set('job', soon, 'EX', 900)`],
    ['redis', `await db.set('job:' + soon, 1)`],
    ['redis', `await db.hset('jobs', 1, JSON.stringify({ at: new Date(soon) }))`],
    ['redis', `await db.hset('job', 'delayMs', 150_000)`],
    ['redis', `await db.sadd('jobs', btoa(JSON.stringify({ soon })))`],
    ['redis', `await db.zadd('jobs', 0, String(new Date(soon)))`],
    ['redis', `await db.xadd('jobs', '*', 'at', soon / 1000)`],
    ['redis', `await db.set('job', load('msgpackr').pack({ soon }))`],
    ['redis', `await db.set('job', jwt() + ' ' + jwt({ nbf: iat + 150 }))`],
    ['redis', `await db.set('job', jwt({ job: btoa(JSON.stringify({ soon })) }))`],
    ['postgres', `await put('text[]', [jwt(), jwt({ at: new Date(soon) })])`],
    ['postgres', `await put('json', { token: jwt(), exp: soon })`],
    ['redis', `await db.zadd('bull:q:delayed', soon * 4096, 2); ${FINISHED_JOB}`],
    ['redis', `await db.rpush('bull:q:active', 2); ${FINISHED_JOB}`],
    ['redis', `await db.hset('bull:other:1', 'delay', 150_000); ${FINISHED_JOB}`],
    ['redis', `await db.zadd('q:prioritized', 300 * 2 ** 32, 2); await db.hset('q:meta', 'opts.maxLenEvents', 10000)`],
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
      'rounds that skip an opaque job',
      'postgres',
      `await put('bytea', 'a'); poll(work.everyFifth(db.query.bind(db, 'delete from stored returning 1', (_, { rowCount }) => rowCount && console.log('done')), ask));`,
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
    const plan = { faults: [crash] };
    expect((await simulate(polling('redis', ''), { seed: 1, plan })).result.simulatedMs).toBeGreaterThan(200_000);
  });
});

describe.skipIf(!hasMysql())('a package that polls MySQL', { tags: 'long' }, () => {
  test.each([
    [false, `await add(new Date(), 7), await put('text', 'Zoë')`],
    [true, 'await add(new Date(soon), 7)'],
    [true, 'await add(null, soon)'],
    [true, `await put('json', JSON.stringify({ at: new Date(soon) }))`],
  ])('is followed: %s, after %s', async (isFollowed, code) => {
    const { result } = await simulate(polling('mysql', code));
    expect([result.violations, result.simulatedMs > 150_000]).toEqual([[], isFollowed]);
  });
});
