import { describe, expect, it } from 'vitest';
import { hasDatabases, serviceScenario } from '../../database/database.fixture.js';
import { simulate } from '../../process/simulate.fixture.js';
import type { PlannedFault } from '../../faults/plan.js';

const ROUTES = `
  async steps(name) {
    for (const step of [1, 2]) await query("update log set v = v || $1", name + step);
  },
  locked: (name) => transaction(async (query) => {
    await query("set local lock_timeout = 100");
    for (const step of [1, 2]) await query("update log set v = v || $1", name + step);
  }),
  log: async () => (await query('select v from log'))[0].v,
  wait: () => new Promise((done) => (globalThis.wake = done)),
  wake: () => wake(),`;

const update = (occurrence: number) => ({ on: 'socket:request', subject: 'db (UPDATE log)', node: 'api', occurrence });
const reply = { on: 'socket:response', subject: 'api (UPDATE log)', node: 'db', occurrence: 1 };

/** Calls a route concurrently as a, b and c. Returns the order of their updates, and how many calls failed. */
async function run(route: string, order: number, faults: readonly Partial<PlannedFault>[] = [], poolSize = 5) {
  const scenario = serviceScenario({
    init: "create table log as select '' as v",
    routes: ROUTES,
    poolSize,
    client: `const results = await Promise.allSettled([...'abc'].map((name) => call('${route}', name)));
      console.log(await call('log'), results.filter(({ reason }) => reason).length);
      assert(performance.now() < 1500);`,
  });
  const usual = { fault: 'hold-message', at: update(2), target: { kind: 'all' }, forMs: 9_000, params: {} } as const;
  const plan = { faults: faults.map((fault, n) => ({ name: `f${n}`, ...usual, ...fault })), processes: { order } };
  const { lines, violation } = await simulate(scenario, { seed: 1, plan });
  return violation ?? lines[0];
}

describe.skipIf(!hasDatabases)('requests that take turns', () => {
  it.each([
    [0, 'a1a2b1b2c1c2 0'],
    [3, 'b1b2a1a2c1c2 0'],
  ])('run one at a time in order %i', async (order, log) => {
    expect(await run('steps', order)).toBe(log);
  });

  it.each([
    [{ requests: 1 }, 'a1b1b2a2c1c2 0'],
    [{ until: update(5) }, 'a1b1b2a2c1c2 0'],
    [{ requests: 2 }, 'a1b1b2c1c2a2 0'],
  ])('interrupt a request that is held with %j', async (params, log) => {
    expect(await run('steps', 0, [{ params }])).toBe(log);
  });

  it('release a held request whose lock or connection another one needs', async () => {
    expect(await run('locked', 0, [{ params: { requests: 1, quietMs: 5_000 } }])).toBe('a1a2b1b2c1c2 0');
    expect(await run('locked', 0, [{ params: { requests: 2, quietMs: 50 } }], 1)).toBe('a1a2b1b2c1c2 0');
  });

  it.each([
    [update(1), 'b1b2c1c2 1'],
    [reply, 'a1b1b2c1c2 1'],
  ])('lose one connection at %j', async (at, log) => {
    expect(await run('steps', 0, [{ fault: 'reset-connection', at, forMs: 1 }])).toBe(log);
  });

  it('do not wait forever for a long poll', async () => {
    const scenario = serviceScenario({ routes: ROUTES, client: `await Promise.all([call('wait'), call('wake')]);` });
    const { violation } = await simulate(scenario, { seed: 1, plan: { faults: [], processes: { order: 0 } } });
    expect(violation).toBeUndefined();
  });
});
