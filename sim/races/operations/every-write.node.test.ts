// Each kind of write, in a racy and in a correct service. Both count their requests correctly. The racy one writes only if
// another request came in between, so nothing but that write shows its race. The correct one writes in its first request.
import { describe, expect, test } from 'vitest';
import { hasDatabases } from '../../database/database.fixture.js';
import { postgres, redis } from '../../database/databases.js';
import {
  postgresKinds,
  REDIS_RUNNER,
  redisCommands,
  redisKinds,
  SETTINGS,
  type Kind,
} from '../changes/kinds.fixture.js';
import { POSTGRES_WRITES } from '../changes/postgres/writes.fixture.js';
import { REDIS_FLUSHES, REDIS_UNCOMPARED, REDIS_WRITES } from '../changes/redis/writes.fixture.js';
import { NEXT_TURN, report, TURNS, WAS_OVERTAKEN } from './service.fixture.js';

/** @param code Defines `run(write)`. */
async function compare(kinds: readonly Kind[], code: string, servers: object): Promise<void> {
  const service = (condition: string): string => `${code}
    async function handle() {
      if (${condition}) for (const write of ${JSON.stringify(kinds.map(({ write }) => write))}) await run(write);
    }`;
  const racy = await report(service(WAS_OVERTAKEN), servers);
  const entries = racy.match(/add accept: .*/g)?.join() ?? '';
  const unseen = kinds.filter((kind) => !entries.includes(reportedName(kind)));
  expect(
    unseen.map(({ write }) => write),
    racy,
  ).toEqual([]);

  const correct = await report(service(`${NEXT_TURN} === 1`), servers);
  const uncompared = [...correct.matchAll(/wrote to (.*), which Orrery cannot compare/g)].map(([, name]) => name);
  expect(correct).toMatch(new RegExp(`^${uncompared.length} failure`));
  const expected = kinds.flatMap((kind) => kind.uncompared ?? []);
  expect(uncompared, correct).toEqual(expected.length === 0 ? [] : expect.arrayContaining(expected));
}

function reportedName({ name, uncompared }: Kind): string {
  return uncompared ?? (name.startsWith('the_lo_') ? 'pg_largeobject' : name);
}

/** The writes of a batch share one service. A report can tell them apart, and they are all compared or all not. */
function batchesOf(kinds: readonly Kind[]): readonly Kind[][] {
  const batches = Map.groupBy(kinds, (kind, index) => {
    const earlier = kinds.slice(0, index).filter((other) => reportedName(other) === reportedName(kind));
    return `${earlier.length} ${kind.uncompared === undefined}`;
  });
  return [...batches.values()];
}

function compareRedis(kinds: readonly Kind[]): Promise<void> {
  const setups = JSON.stringify(kinds.map(({ setup }) => setup).join(';'));
  const code = `const redis = connectRedis({ host: 'cache' }); ${REDIS_RUNNER} await run(${setups});`;
  return compare(kinds, code, { db: postgres({ init: TURNS }), cache: redis({ settings: { appendonly: 'no' } }) });
}

describe.skipIf(!hasDatabases)('a race shows in every kind of write', { tags: 'long', timeout: 1_800_000 }, () => {
  test('of PostgreSQL', async () => {
    for (const kinds of batchesOf(await postgresKinds(POSTGRES_WRITES))) {
      const db = postgres({ init: TURNS + kinds.map(({ setup }) => setup).join(';'), settings: SETTINGS });
      await compare(kinds, 'const run = (sql) => pool.query(sql);', { db });
    }
  });

  test('of Redis', async () => {
    const commands = await redisCommands();
    for (const kinds of batchesOf(redisKinds([...REDIS_WRITES, ...REDIS_UNCOMPARED], commands, 'key')))
      await compareRedis(kinds);
    for (const kind of redisKinds(REDIS_FLUSHES, commands, 'key'))
      await compareRedis([{ ...kind, setup: `SET ${kind.name} 1` }]);
  });
});

test.skipIf(!hasDatabases)('the id that a replica drew at its start is noise', async () => {
  const code = `const origin = crypto.randomUUID();
    async function handle() {
      await turn('TABLE turns');
      await pool.query("SELECT pg_notify('turns', $1)", [JSON.stringify({ origin, n: ${NEXT_TURN} })]);
    }`;
  expect(await report(code, { db: postgres({ init: TURNS }) }, 2)).toMatch(/^0 failures/);
});

describe.skipIf(!hasDatabases)('headers, order, lifetimes and session state', () => {
  const servers = () => ({
    db: postgres({ init: TURNS }),
    cache: redis({ settings: { appendonly: 'no' } }),
    bank: { module: './bank.cjs', role: 'sink' },
  });
  /** Each call also has the headers that differ by chance. */
  const CLIENTS = `const { createHmac, randomInt, randomUUID } = load('crypto');
    const [redis, other] = [connectRedis({ host: 'cache' }), connectRedis({ host: 'cache', db: 2 })];
    pool.on('connect', (session) => session.query("SET timezone = 'UTC'"));
    const now = () => Math.floor(Date.now() / 1000);
    const sign = (text) => createHmac('sha256', 'key').update(String(text)).digest('hex');
    const jwt = (sub) => ['{"alg":"HS256"}', JSON.stringify({ sub, iat: now() }), sign(now())].map((part) => Buffer.from(part).toString('base64url')).join('.');
    let calls = 0;
    const call = (path, headers, method = 'POST') => fetch('http://bank/' + path, { method, headers: { ...headers,
      date: new Date().toUTCString(), 'x-signature': sign(now()), 'x-nonce': ++calls, 'x-call': randomUUID(),
      ...(Math.random() < 0.5 && { traceparent: randomUUID() }) } }).then((response) => response.text());`;

  test('show a race', async () => {
    const code = `${CLIENTS}
      async function handle() {
        const [seen, n] = [await turn('TABLE turns'), ${NEXT_TURN}];
        const isWrong = seen + 1 !== n;
        await redis.multi().rpush('list', n).xadd('stream', '*', 'n', n).exec();
        await redis.get('brief');
        await redis.set('brief', 1, 'EX', isWrong ? 50 : 60);
        await redis.set('lasting', 1, 'EX', isWrong ? 3630 : 3600);
        await Promise.all([
          call('key', { 'idempotency-key': 'turn-' + (isWrong ? 'x' : n) }),
          call('account', { 'x-account': isWrong ? 'ann' : 'bob' }, 'PUT'),
          call('secret', { authorization: 'Key ' + (isWrong ? 'hunter' : 'sesame') + ', Signature=' + sign(now()) }),
          call('jwt', { authorization: 'Bearer ' + jwt(isWrong ? 'ann' : 'bob') }),
        ]);
        const session = await pool.connect();
        await session.query("SET ROLE postgres; SELECT pg_advisory_lock_shared(7), set_config('app.tenant', 'ann', false)");
        await other.select(1);
        if (!isWrong) await session.query('RESET ROLE; RESET app.tenant; SELECT pg_advisory_unlock_shared(7)');
        if (!isWrong) await other.select(2);
        session.release();
      }`;
    const racy = await report(code, servers());
    const entries = [...racy.matchAll(/'send \+ send: (.*?)'/g)].map(([, entry]) => entry);
    const expected = `POST bank/key.(header idempotency-key), PUT bank/account, POST bank/secret.(header authorization),
      POST bank/jwt.(header authorization), list.(position), stream.(position), brief.(lifetime), lasting.(lifetime),
      SET role, SET app.tenant, advisory lock, SELECT`.split(/,\s+/);
    expect([...new Set(entries)].sort(), racy).toEqual(expected.sort());
    expect(racy).not.toMatch(/hunter|sesame|eyJ/);
  });

  test('show a SELECT on a shared connection', async () => {
    const code = `const redis = connectRedis({ host: 'cache' });
      async function handle() { await redis.incr('a'); await redis.select(1); await redis.incr('b'); await redis.select(0); }`;
    expect(await report(code, servers())).toMatch(/^Race on 1:a.*, at INCR \(.* and SELECT \(/m);
  });

  test('raise no alarm in a correct service', async () => {
    const code = `${CLIENTS}
      async function handle() {
        await turn('TABLE turns');
        const session = await pool.connect();
        await session.query("SET search_path = public; SELECT set_config('app.request', '" + randomUUID() + "', false)");
        await session.query('SELECT pg_advisory_lock($1)', [7]);
        const n = ${NEXT_TURN};
        await redis.multi().rpush('list', n).xadd('stream', '*', 'n', n).exec();
        await session.query('SELECT pg_advisory_unlock($1)', [7]);
        session.release();
        if ((await redis.incr('window')) === 1) await redis.expire('window', 60);
        await redis.set('jittered', 1, 'EX', 60 + randomInt(10));
        await redis.set('aligned', 1, 'EXAT', now() - (now() % 3600) + 3600);
        await redis.mget('jittered', 'aligned');
        await call('jwt', { authorization: 'Bearer ' + jwt('bob'), 'idempotency-key': 'turn-' + n });
        await call('account', { 'x-account': 'bob' }, 'PUT');
      }`;
    expect(await report(code, servers(), 2)).toMatch(/^0 failures and 0 warnings(?![^]*\db)/);
  });
});
