import { expect, test } from 'vitest';
import { checkTransactions } from '../../sim/checkers/transactions/index.js';
import { databaseScenario, hasDatabases } from '../../sim/database/database.fixture.js';
import { simulate } from '../../sim/process/simulate.fixture.js';
import { postgres } from '../../sim/user-index.js';
import { sized } from '../../test-support/long-run.fixture.js';

const init = `create table lists (key int primary key, items int[] default '{}');
  insert into lists select generate_series(0, 19)`;
const SEEDS_MAX = 100;

/** In each round, two sessions run a random transaction on two fresh lists. Then the lists are read. */
const clientAt = (level: string): string => `
  let [clock, item] = [0, 0];
  const sessions = [];
  async function transact(session, argument) {
    const operation = { process: ++clock, f: 'txn', key: null, argument, calledAt: clock };
    let outcome = 'aborted';
    try {
      const db = (sessions[session] ??= await connect({ query_timeout: 2000, connectionTimeoutMillis: 2000 }));
      const result = [];
      await db.query('begin isolation level ${level}');
      for (const [f, key, value] of argument) {
        await sleep(Math.random() ** 3 * 50);
        if (f === 'append') await db.query('update lists set items = items || $2::int where key = $1', [key, value]);
        result.push([f, key, value ?? (await db.value('select items from lists where key = $1', [key]))]);
      }
      outcome = 'unknown';
      await db.query('commit');
      observe({ type: 'committed', operation: { ...operation, result, returnedAt: ++clock } });
    } catch (error) {
      observe({ type: error.code === '40001' ? 'aborted' : outcome, operation });
      sessions[session]?.end();
      sessions[session] = undefined;
      await sleep(200);
    }
  }
  for (let key = 0; key < 20; key += 2) {
    const reads = [['r', key, null], ['r', key + 1, null]];
    const append = (offset) => ['append', key + offset, ++item];
    const shapes = () => [reads, [append(0), append(1)], [...reads, append(0)], [...reads, append(1)]];
    await Promise.all([0, 1].map((session) => transact(session, shapes()[Math.floor(Math.random() * 4)])));
    await transact(0, reads);
  }`;

// G-single is read skew, and G2-item is write skew.
test.skipIf(!hasDatabases).each([
  ['read committed', 'read-committed', ['lost-update', 'G-single', 'G2-item']],
  ['repeatable read', 'snapshot-isolation', ['G2-item']],
  ['serializable', 'serializable', []],
])('under faults, %s is %s and reaches the anomalies %j', async (level, consistency, allowed) => {
  const scenario = databaseScenario(postgres({ init }), { client: clientAt(level) }, { faults: {}, healMs: 120_000 });
  const missing = new Set(allowed);
  let commits = 0;
  for (let seed = 1; seed <= (missing.size > 0 ? SEEDS_MAX : sized(2, SEEDS_MAX)); seed++) {
    const { observations, violation } = await simulate(scenario, { seed }, { narrate: false });
    const [committed, unknown, failed] = ['committed', 'unknown', 'aborted'].map((outcome) =>
      observations
        .filter(({ type }) => type === outcome)
        .map(({ operation }) => ({ returnedAt: Infinity, ...operation })),
    );
    const { verdict, anomalies } = checkTransactions('list-append', [...committed, ...unknown], {
      consistency,
      failed,
    });
    expect([violation, verdict], `seed ${seed}`).toEqual([undefined, 'legal']);
    for (const { name } of anomalies) missing.delete(name);
    commits += committed.length;
  }
  expect([...missing]).toEqual([]);
  expect(commits).toBeGreaterThan(10);
});
