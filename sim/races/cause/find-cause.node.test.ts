import { describe, expect, test } from 'vitest';
import { databaseScenario, hasDatabases } from '../../database/database.fixture.js';
import type { PlannedFault } from '../../faults/plan.js';
import { causeOfFailure } from '../cause-of-failure.js';
import { simulate } from '../../process/simulate.fixture.js';
import { postgres, redis } from '../../user-index.js';
import { causeLines } from '../../explanation/format/cause-text.js';

const sql = postgres({
  init: 'create table t as select generate_series(1, 2) as id, 0 as n; create table visits as select 0 as n; create table names (name text unique)',
});

async function causeOf(client: string, faults: PlannedFault[] = [], database = sql): Promise<string> {
  const scenario = databaseScenario(database, { client }, { latencyMs: { min: 1, max: 1 } });
  const { result } = await simulate(scenario, { seed: 1, plan: { faults } });
  const { seed, setup, plan, violations } = result;
  expect(violations).not.toEqual([]);
  const cause = await causeOfFailure(scenario, { seed, setup, plan }, violations[0]);
  return causeLines(cause!)
    .join('\n')
    .replaceAll(/ \(\S+\.mjs:\d+\)/g, '');
}

/** Runs `body` on several connections in lockstep. */
const concurrently = (body: string, check: string, count = 2): string => `
  const sessions = [];
  let memory = 0;
  while (sessions.length < ${count}) sessions.push(await connect());
  await Promise.all(sessions.map(async (db, index) => {
    ${body}
  }));
  await sleep(1000);
  const sum = Number(await sessions[0].value('select sum(n) from t'));
  assert(${check});`;

const increment = (table: string): string =>
  `await db.query('update ${table} set n = $1', [1 + await db.value('select n from ${table}')]);\n`;

const loseReply = (statement: string): PlannedFault => ({
  name: 'loss',
  fault: 'reset-connection',
  at: { on: 'socket:response', subject: `client (${statement})`, occurrence: 1, node: 'db' },
  target: { kind: 'node', node: 'client' },
  forMs: 1,
  params: {},
});

describe.skipIf(!hasDatabases)('the cause of a failure', { timeout: 200_000 }, () => {
  test.each([
    ['before', increment('visits') + increment('t')],
    ['after', increment('t') + increment('visits')],
  ])('is the race that matters, not the harmless one %s it', async (_, body) => {
    expect(await causeOf(concurrently(body, 'sum === 4'))).toMatch(
      /^Cause: a race on t\. .'s SELECT ran before .'s UPDATE\.\n.*returns 2 rows: \(n = 1\)/,
    );
  });

  test.each([0, 1])('is the read of the transaction that waited, when session %i writes first', async (first) => {
    const body = `await db.query('begin');
      const n = await db.value('select n from t');
      await sleep(index === ${first} ? 10 : 20);
      await db.query('update t set n = $1', [n + 1]);
      await sleep(30);
      await db.query('commit');`;
    const text = await causeOf(concurrently(body, 'sum === 4'));
    const [, waiter] = /^\W+(\w) .*update t.*wait/m.exec(text) ?? [];
    expect(text).toContain(`${waiter}'s SELECT ran before`);
  });

  test('is found although three requests race, and no single reversal of the first run passes', async () => {
    expect(await causeOf(concurrently(increment('t'), 'sum === 6', 3))).toMatch(/^Cause: a race on t\./);
  });

  test('is no pair if the race is in memory, although reversing a pair would hide it', async () => {
    const body = `const before = memory;\nawait db.query('update visits set n = 1');\nmemory = before + 1;`;
    expect(await causeOf(concurrently(`await db.query('table visits');\n${body}`, 'memory === 2'))).toMatch(
      /^No cause/,
    );
  });

  test('comes with the SQL error that the application swallowed', async () => {
    const body = `if ((await db.query('table names')).rowCount === 0) await db.query("insert into names values ('a')").catch(() => memory++);`;
    expect(await causeOf(concurrently(body, 'memory === 0'))).toMatch(
      /^Cause: a race on names[^]*'s INSERT failed with ERROR 23505/,
    );
  });

  test('shows the part of a long result that changes', async () => {
    const body = `const { rows } = await db.query("select repeat('x', 70) as a, repeat('y', 200) || n as b, n from t");
      await db.query('update t set n = $1', [rows[0].n + 1]);`;
    expect(await causeOf(concurrently(body, 'sum === 4'))).toMatch(/returns ….*y1', n = 1.* instead of ….*y0', n = 0/);
  });

  test('says that a lock hid the schema', async () => {
    const client = `const db = await connect();
      await db.query('create view v as table t');
      await db.query('begin; lock t');
      await new Promise(() => {});`;
    expect(await causeOf(client)).toMatch(/could not read the schema of db/);
  });

  test('says who waits for whom in a deadlock', async () => {
    const body = `await db.query('begin');
      for (const id of [1 + index, 2 - index]) await db.query('update t set n = 1 where id = ' + id);`;
    expect(await causeOf(concurrently(body, 'true'))).toMatch(
      /^Deadlock: A's UPDATE waits for a lock that B holds, and B's UPDATE waits for a lock that A holds/,
    );
  });

  test('says who holds the connections of a pool', async () => {
    const client = `const pool = new (load('pg').Pool)({ host: 'db', user: 'postgres', max: 1 });
      await (await pool.connect()).query('begin');
      await pool.query('table t');`;
    expect(await causeOf(client)).toMatch(/^Pool exhausted: A waits.*A holds one in an open transaction/);
  });

  test('is the fault that made a client repeat a write', async () => {
    const client = `while ((await (await connect()).outcome('update visits set n = n + 1')) !== 'ok');
      assert.equal(await (await connect()).value('table visits'), 1);`;
    expect(await causeOf(client, [loseReply('UPDATE visits')])).toMatch(
      /^Cause: an injected fault\. A's UPDATE took effect[^]*the connection broke when db sent[^]*repeated it/,
    );
  });

  test('is not a lock for which a standby waits', async () => {
    const client = `const [leader, standby] = [await connect(), await connect()];
      await leader.query('select pg_advisory_lock(7)');
      void standby.query('select pg_advisory_lock(7)');
      await sleep(2000);
      assert(false);`;
    expect(await causeOf(client)).toMatch(/^No cause/);
  });

  test('comes with a write that was repeated after a timeout', async () => {
    const client = `for (const query_timeout of [200, 2000]) {
        const db = await connect({ query_timeout });
        await db.outcome('update visits set n = n + 1 from pg_sleep(0.5)');
        await db.end();
        await sleep(1000);
      }
      assert.equal(await (await connect()).value('table visits'), 1);`;
    expect(await causeOf(client)).toMatch(/reply was never read, and .'s UPDATE repeated it/);
  });

  test('comes with the notification that nobody heard', async () => {
    const client = `const [listener, db] = [await connect(), await connect()];
      let isHeard = false;
      await listener.on('notification', () => (isHeard = true)).query('listen news');
      await listener.outcome('select n from t');
      await db.query('notify news');
      await sleep(100);
      assert(isHeard);`;
    expect(await causeOf(client, [loseReply('SELECT t')])).toMatch(
      /client never heard the notification on news.*LISTEN was lost/,
    );
  });

  test('comes with a counter that expired between two commands', async () => {
    const client = `const db = connectRedis();
      await db.set('n', 5, 'PX', 200);
      await db.decr('n');
      await sleep(300);
      assert.equal(await db.decr('n'), 3);`;
    expect(await causeOf(client, [], redis())).toMatch(/The key n expired/);
  });

  test('starts with an expiry if the run passes without its delay', async () => {
    const client = `const db = connectRedis();
      await db.set('n', 5, 'PX', 200);
      await db.exists('n');
      assert.equal(await db.decr('n'), 4);`;
    const delay = { ...loseReply('EXISTS n'), fault: 'hold-message', forMs: 300 };
    expect(await causeOf(client, [delay], redis())).toMatch(
      /^Possible cause \(not proven\): The key n expired.*\n.*this delay: the connection stalled/,
    );
  });

  test('comes with the lock that expired', async () => {
    const client = `await Promise.all([0, 300].map(async (startMs) => {
        const db = connectRedis();
        await sleep(startMs);
        await db.set('lock', 1, 'PX', 200, 'NX');
        const n = await db.get('n');
        await sleep(500);
        await db.set('n', Number(n) + 1);
      }));
      await sleep(1000);
      assert.equal(await connectRedis().get('n'), '2');`;
    expect(await causeOf(client, [], redis())).toMatch(
      /^Cause: a race on the key n\.[^]*The key lock expired 200 ms after A's SET/,
    );
  });
});
