import { expect, test } from 'vitest';
import { PlacedRun } from '../placement/placed-run.js';
import { fromEventLoop } from '../process/microtasks.js';
import { processScenario, writeProject } from '../process/simulate.fixture.js';
import { Minimiser, runSearch } from './index.js';

test('the minimiser keeps the line at which a process failed', async () => {
  const program = `let count = 0;
    process.on('message', () => count++);
    setTimeout(() => {
      if (count === 3) throw new Error('the bug');
      throw new Error('another error');
    }, 1000);`;
  const workload = [100, 200, 300].map((atMs) => ({
    atMs,
    to: 'n1/process' as const,
    message: { type: 'message', value: 1 },
  }));
  const scenario = processScenario(writeProject({ 'main.mjs': program }), { n1: 'main.mjs' }, workload);
  const placed = PlacedRun.inline(scenario, false);
  const { setup, plan, violations, failureGroup } = (await placed.run({ seed: 1 }, {})).result;
  expect(failureGroup).toMatch(/^process-failed \(\S+main.mjs:4\)$/);
  const minimiser = new Minimiser(scenario, { seed: 1, setup, plan }, violations[0]!, { runsMax: 30 });
  await fromEventLoop(() =>
    runSearch(minimiser, ({ runCase, keepTrace }) => placed.runHere(runCase, { keepTrace }).result),
  );
  expect(minimiser.violation.message).toContain('the bug');
});
