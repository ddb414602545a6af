import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { simulate, writeProject } from '../../../sim/process/simulate.fixture.js';

const page = readFileSync('docs/simulation/process-files.md', 'utf8');
const files = Object.fromEntries(
  [...page.matchAll(/```js\n\/\/ (\S+)\n([^]*?)```/g)].map(([, name, code]) => [name, code]),
);

async function firstViolation(saver: string): Promise<string | undefined> {
  const { default: scenario } = await import(join(writeProject({ ...files, 'saver.mjs': saver }), 'scenario.mjs'));
  for (let seed = 1; seed <= 20; seed++) {
    const { violation } = await simulate(scenario, { seed }, { narrate: false, keepTrace: false });
    if (violation !== undefined) return violation;
  }
  return undefined;
}

it("a hunt finds the example's bug, and the flush option fixes it", async () => {
  const saver = files['saver.mjs'];
  expect(await firstViolation(saver)).toMatch(/process-failed: .*SyntaxError/);
  expect(await firstViolation(saver.replace('stringify(state)', 'stringify(state), { flush: true }'))).toBeUndefined();
});
