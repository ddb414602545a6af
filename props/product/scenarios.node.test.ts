import { expect, test } from 'vitest';
import { sized } from '../../test-support/long-run.fixture.js';
import { hasDatabases } from '../../sim/database/database.fixture.js';
import { runInlineAsync } from '../../sim/process/microtasks.js';
import { processScenario, simulate, writeProject } from '../../sim/process/simulate.fixture.js';
import { productClusterScenario, productEmbeddedScenario } from './scenarios.js';

const upTo = (last: number): number[] => Array.from({ length: last }, (_, index) => index + 1);

test('an application with default settings continues a durable run after a power loss', async () => {
  const folder = writeProject({
    'main.mjs': `
      import { Scheduler } from 'orrery/tasks';
      const scheduler = new Scheduler({ folder: 'data', log: (_level, message) => message.startsWith('archive') && console.log(message) });
      const order = scheduler.durable('order', async (_input, run) => {
        await run.step('charge', () => console.log('charged'));
        await run.sleep('rest', { ms: 8000 });
        return 'shipped';
      });
      await scheduler.start();
      const run = await order.submit(null, { key: 'one' });
      console.log(await run.result());
      await run.logs({ onGap: console.log }).next();
      await scheduler.close();`,
  });
  const crash = {
    name: 'crash',
    fault: 'crash',
    at: { ms: 1_500 },
    target: { kind: 'node', node: 'n1' },
    forMs: 100,
    params: {},
  } as const;
  const { lines, violation } = await simulate(processScenario(folder, { n1: 'main.mjs' }), {
    seed: 1,
    plan: { faults: [crash], processes: {} },
  });
  expect({ lines, violation }).toEqual({ lines: ['charged', 'archive-not-loaded', 'shipped'], violation: undefined });
});

test('a run from release 0.4.0 is refused', async () => {
  const nodes = [{ id: 'app', role: 'server', program: 'host', params: '{"archive":"sqlite"}' }] as const;
  const spec = { seed: 1, setup: { nodes, workload: [] }, plan: { faults: [] } };
  await expect(runInlineAsync(productEmbeddedScenario, spec, {})).rejects.toMatchObject({
    name: 'InvalidRun',
    message: expect.stringContaining('replay it with that release'),
  });
});

test.each(upTo(sized(2, 100)))('the embedded product passes seed %i', async (seed) => {
  const result = await runInlineAsync(productEmbeddedScenario, { seed }, {});
  expect(result.violations).toEqual([]);
  expect(result.reached['user-finished']).toBe(1);
});

test.runIf(hasDatabases).each(upTo(sized(1, 20)))('the cluster passes seed %i', async (seed) => {
  const result = await runInlineAsync(productClusterScenario, { seed }, {});
  expect(result.violations).toEqual([]);
  expect(result.reached['user-finished']).toBe(1);
});
