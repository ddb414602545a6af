import assert from 'node:assert';
import { expect, test } from 'vitest';
import { sized } from '../../test-support/long-run.fixture.js';
import { hasDatabases } from '../../sim/database/database.fixture.js';
import { postgres } from '../../sim/database/databases.js';
import { searchedRuns } from '../../sim/races/search/search.fixture.js';
import { simulate } from '../../sim/process/simulate.fixture.js';
import type { HandlerSimulation } from './options.js';
import { application, huntSeeds, scenarioOf } from './simulate.fixture.js';

const app = application(`import pg from 'pg';
  const pool = new pg.Pool({ host: 'db', user: 'postgres', query_timeout: 2000 }).on('error', () => {});
  scheduler.handle('charge', async ({ order }) => {
    await pool.query('insert into charges values ($1) on conflict do nothing', [order]);
    await sleep(10);
  });`);

const charging = (constraint: string, options: HandlerSimulation) =>
  scenarioOf(app, {
    services: { db: postgres({ init: `create table charges (id int ${constraint})` }) },
    submit: [{ task: 'charge', input: { order: 1 } }],
    check: ({ query }) => assert.deepEqual(query('db', 'table charges'), [{ id: 1 }], 'not charged once'),
    durationMs: 5_000,
    ...options,
  });

test.skipIf(!hasDatabases)('a handler runs against its real table', async () => {
  expect((await huntSeeds(charging('', {}), 30)).violation).toBe('check: not charged once');
  const fixed = charging('unique', { faults: ['crash', 'database-crash'] });
  expect((await huntSeeds(fixed, sized(2, 30))).violation).toBeUndefined();
});

test.skipIf(!hasDatabases)('a statement belongs to the attempt that sent it', async () => {
  const { result } = await simulate(
    charging('', { maxFaults: 0 }),
    { seed: 1 },
    { narrate: false, keepAccesses: true },
  );
  expect(result.accessLog.accesses).toMatchObject([
    { work: { kind: 'job', label: expect.stringMatching(/^attempt 1 of/) } },
  ]);
});

test.skipIf(!hasDatabases)('the search interrupts one attempt with another', { tags: 'long' }, async () => {
  const racy = application(`import pg from 'pg';
    const pool = new pg.Pool({ host: 'db', user: 'postgres' });
    scheduler.handle('charge', async () => {
      if ((await pool.query('table charges')).rowCount === 0) await pool.query('insert into charges values (1)');
    });`);
  const scenario = scenarioOf(racy, {
    services: { db: postgres({ init: 'create table charges (id int)' }) },
    submit: [{ task: 'charge' }, { task: 'charge' }],
    check: ({ query }) => assert.equal(query('db', 'table charges').length, 1, 'charged twice'),
  });
  for await (const { verdict, plan } of searchedRuns(scenario))
    if (verdict === 'failed' && plan.faults.length > 0) return;
  expect.unreachable();
});

test.skipIf(!hasDatabases)('a failover loses the write of a run that has succeeded', { tags: 'long' }, async () => {
  expect((await huntSeeds(charging('unique', { faults: ['failover'] }), 30)).violation).toBe('check: not charged once');
});
