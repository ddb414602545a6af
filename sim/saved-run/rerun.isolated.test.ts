import { expect, test } from 'vitest';
import { PlacedRun } from '../placement/placed-run.js';
import { runWithin } from '../placement/run-within.js';
import { fromEventLoop } from '../process/microtasks.js';
import { processScenario, simulateProgram, writeProject } from '../process/simulate.fixture.js';
import { runOrHang } from './rerun.js';
import { consoleOf } from '../../cli/commands/replay/processes.js';

function placedOf(files: Record<string, string>): PlacedRun {
  return PlacedRun.inline(processScenario(writeProject(files), { n1: Object.keys(files)[0]! }), false);
}

test('an endless loop in a package is aborted, and the thread keeps its own globals', async () => {
  const placed = placedOf({
    'main.cjs': `const loop = require('greedy');\nconsole.log('started');\nsetTimeout(() => {\n  loop();\n}, 100);`,
    'node_modules/greedy/index.js': 'module.exports = () => { for (;;); };',
  });
  // This run loads the simulator, so that the timeout is spent in the loop.
  await placed.run({ seed: 1 }, { untilStep: 'n1:1' });
  const hostTimeout = setTimeout;
  const outcome = await runOrHang(placed, { seed: 1 }, { keepTrace: true }, 1000, false);
  expect(setTimeout).toBe(hostTimeout);
  const { violation, before } = (outcome as Extract<typeof outcome, { hang: unknown }>).hang;
  expect(violation.message).toMatch(/at step n1:2: did not finish within 1 s; the process last ran \S+main.cjs:4$/);
  expect(consoleOf(before!.result.narration!)).toMatchObject([{ step: 'n1:1', text: 'started' }]);
});

test('a timeout during the compilation of TypeScript does not break later runs', async () => {
  await simulateProgram({ 'main.ts': 'export {};' });
  const names = Array.from({ length: 30 }, (_, index) => `m${index}.ts`);
  const main = names.map((name) => `import './${name}';`).join('');
  const placed = placedOf({ 'main.ts': main, ...Object.fromEntries(names.map((name) => [name, 'export {};'])) });
  for (const timeoutMs of [10, 20]) await fromEventLoop(() => runWithin(placed, { seed: 1 }, {}, timeoutMs));
  expect((await placed.run({ seed: 1 }, {})).result.violations).toEqual([]);
});
