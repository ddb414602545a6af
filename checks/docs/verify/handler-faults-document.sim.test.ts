import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { simulateSeeds } from '../../../testing/vitest.js';
import { writeProject } from '../../../sim/process/simulate.fixture.js';
import { sized } from '../../../test-support/long-run.fixture.js';
import { openScenarioFile } from '../../../sim/loading/scenario-file.js';
import { loadScenario } from '../../../sim/loading/load-scenario.js';
import { testExportName } from '../../../sim/loading/test-file.js';

const TEST = 'each order is charged exactly once';
const page = readFileSync('docs/scheduler/testing-under-faults.md', 'utf8');

/** Runs the page's test. It loads the test file as the command line does. */
async function runPage(text: string, seeds: number): Promise<void> {
  const blocks = [...text.matchAll(/```ts\n\/\/ (\S+)\n([^]*?)```/g)].map(([, name, code]) => [name!, code!] as const);
  const folder = writeProject(Object.fromEntries(blocks));
  const file = join(folder, 'charge.test.ts');
  const { reference } = await openScenarioFile(file, testExportName({ test: TEST, index: 0, scenario: 'handlers' }));
  const options = { seeds, shrinkRuns: sized(8, 500), out: join(folder, 'out') };
  await simulateSeeds(TEST, file, await loadScenario(reference), options, undefined);
}

test("the page's test fails with a seed, a plan, the handler's lines and a command", async () => {
  const { message } = (await runPage(page, 20).catch((error: unknown) => error)) as Error;
  expect(message).toMatch(/^handlers: seed \d+ failed\n.*observed\('charged', .* found 2/);
  expect(message).toMatch(/still fails with [12] of 3 faults/);
  expect(message).toMatch(/app\.ts:\d+.*await fetch/);
  expect(message).not.toContain('observes handler-step');
  expect(message).toContain('npx orrery replay');
});

test("the page's test passes with the fix that the page describes", async () => {
  const [, fix] = /Add `(headers: .*?)`/.exec(page)!;
  await expect(runPage(page.replace("method: 'POST',", `$& ${fix},`), sized(3, 100))).resolves.toBeUndefined();
});
