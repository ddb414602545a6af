import { describe, expect, it } from 'vitest';
import { sized } from '../../test-support/long-run.fixture.js';
import type { PlannedFault } from '../faults/plan.js';
import { simulate } from '../process/simulate.fixture.js';
import type { Scenario } from '../scenario.js';
import { databaseScenario, hasDatabases } from './database.fixture.js';
import { postgres, redis } from './databases.js';

const db = postgres({ init: 'create table t as select 0 as v' });
const VALUE = 'select v from t';

type Fault = Pick<PlannedFault, 'fault'> & Partial<PlannedFault>;

/** By default, a fault hits the database for 100 ms after a client has observed `done`. */
async function under(scenario: Scenario, faults: readonly Fault[], statement = VALUE) {
  const usual = {
    at: { on: 'done', occurrence: 1 },
    target: { kind: 'node', node: 'db' },
    forMs: 100,
    params: {},
  } as const;
  const plan = {
    faults: faults.map((fault, index) => ({ name: `f${index}`, ...usual, ...fault })),
    processes: { slow: [] },
  };
  let value: number | undefined;
  const run = await simulate(
    scenario,
    { seed: 1, plan },
    {
      onEnd({ query }) {
        const result = query!('db', statement);
        value = Number(result?.[0].v ?? result);
      },
    },
  );
  expect(run.violation).toBeUndefined();
  return { value, lines: run.lines };
}

const unsyncedLost: Fault = { fault: 'unsynced-lost', at: { ms: 1 }, forMs: 2_900 };
/** Both write 1, and two seconds later 2. */
const postgresWriter = (setting: string) =>
  databaseScenario(db, {
    client: `
    const db = await connect();
    await db.query('set synchronous_commit = ${setting}; update t set v = 1'), await sleep(2000);
    await db.query('update t set v = 2'), observe({ type: 'done' });`,
  });
const redisWriter = (settings: Record<string, string>) =>
  databaseScenario(redis({ settings }), {
    client: `
    const db = connectRedis();
    await db.set('v', 1), await sleep(1990), await db.set('other', 1), await sleep(10);
    await db.set('v', 2), observe({ type: 'done' });`,
  });

describe.skipIf(!hasDatabases)('faults of a database', () => {
  it.each([
    ['socket:request', 'db (COMMIT)', 0],
    ['socket:response', 'client (COMMIT)', 1],
  ])('loses the connection at %s to %s', async (on, subject, value) => {
    const client = `const db = await connect(); await db.query('begin; update t set v = 1'); console.log(await db.outcome('commit'));`;
    const run = await under(databaseScenario(db, { client }), [{ fault: 'reset', at: { on, subject, occurrence: 1 } }]);
    expect(run).toEqual({ value, lines: ['ECONNRESET'] });
  });

  it.each([
    ['on', 2],
    ['off', 1],
  ])('recovers PostgreSQL with synchronous_commit = %s', async (setting, value) => {
    expect(await under(postgresWriter(setting), [unsyncedLost, { fault: 'crash' }])).toMatchObject({ value });
  });

  it.each([
    ['process', 1],
    ['power', 0],
  ])('keeps a written but unsynced commit only if the kernel survives: %s', async (loss, value) => {
    const client = `console.log(await (await connect()).outcome('update t set v = 1'));`;
    const stall: Fault = { fault: 'stalled-disk', at: { ms: 50 }, forMs: 1_000 };
    const faults = [unsyncedLost, stall, { fault: 'crash', at: { ms: 500 }, params: { loss } }];
    const scenario = databaseScenario(db, { client: `setTimeout(() => process.exit(0), 2000); ${client}` });
    const run = await under(scenario, faults);
    expect(run.value).toBe(value);
    expect(run.lines).not.toContain('ok');
  });

  it.each([
    [{}, 'process', 0],
    [{ appendonly: 'yes', appendfsync: 'always' }, 'power', 2],
    [{ appendonly: 'yes' }, 'power', 1],
    [{ appendfsync: 'everysec' }, 'process', 2],
    [{ appendfsync: 'everysec' }, 'power', 1],
  ])('recovers Redis with %j after a loss of %s', async (settings, loss, value) => {
    const run = await under(redisWriter(settings), [unsyncedLost, { fault: 'crash', params: { loss } }], 'GET v');
    expect(run.value).toBe(value);
  });

  it.each([
    [0, 2],
    [1_000, 1],
    [60_000, 0],
  ])('fails over to a replica that lags by %i ms', async (lagMs, value) => {
    const faults = [
      { fault: 'failover', params: { lagMs } },
      { fault: 'failover', at: { ms: 2_800 }, params: { lagMs: 10 } },
    ];
    expect(await under(postgresWriter('on'), faults)).toMatchObject({ value });
    expect(await under(redisWriter({}), faults, 'GET v')).toMatchObject({ value });
  });

  it('slows commits, but not reads, on a slow disk', async () => {
    const client = `const db = await connect(); for (const sql of ['table t', 'update t set v = 1']) console.log(await seconds(() => db.query(sql)));`;
    const slow: Fault = { fault: 'slow-disk', at: { ms: 50 }, forMs: 1_000, params: { extraMs: 2_000 } };
    expect((await under(databaseScenario(db, { client }), [slow])).lines).toEqual(['0', '2']);
  });

  it.each([
    ['process', '0'],
    ['power', '21'],
  ])('frees the locks of a client after its loss of %s', async (loss, waited) => {
    const holder = `await (await connect()).query('begin; update t set v = 5'); observe({ type: 'done' }); await sleep(100);`;
    const waiter = `await sleep(200); const db = await connect(); console.log(await seconds(() => db.query('update t set v = v + 1')));`;
    const crash: Fault = { fault: 'crash', target: { kind: 'node', node: 'holder' }, forMs: 25_000, params: { loss } };
    const run = await under(databaseScenario(db, { holder, waiter }, { faultMs: 30_000 }), [crash]);
    expect(run).toEqual({ value: 1, lines: [waited] });
  });

  describe('two increments, a third of a second apart on one link', () => {
    const client = `await Promise.all([0, 333].map(async (delayMs) => {
      const db = await sleep(delayMs).then(connect);
      const v = await db.value('select v from t');
      await db.query({ name: 'write', text: 'update t set v = $1', values: [v + 1] });
    }));`;
    const at = { on: 'socket:request', subject: 'db (UPDATE t)', occurrence: 1 };

    it.each([
      ['slow-statement', { statement: 'UPDATE t' }, 1],
      ['slow-statement', { statement: 'UPDATE t', untilRepeated: true }, 1],
      ['slow-statement', { statement: 'DELETE t' }, 2],
      ['pause', {}, 2],
    ])('under %s %j add up to %i', async (fault, params, value) => {
      expect(await under(databaseScenario(db, { client }), [{ fault, at, params, forMs: 1_000 }])).toMatchObject({
        value,
      });
    });

    it('get aimed delays, which their plan repeats', async () => {
      const scenario = databaseScenario(db, { client }, { faults: { faults: ['hold'] } });
      const aimedAt = [];
      for (let seed = 1; seed <= sized(5, 50); seed++) {
        const { plan, fingerprint } = (await simulate(scenario, { seed })).result;
        expect((await simulate(scenario, { seed, plan })).result.fingerprint).toBe(fingerprint);
        aimedAt.push(...plan.faults.map(({ params }) => params['statement']));
      }
      expect(aimedAt).toContain('UPDATE t');
    });
  });
});
