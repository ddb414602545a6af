import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { processScenario, simulate, writeProject } from '../../../sim/process/simulate.fixture.js';

const page = readFileSync('docs/simulation/process-network.md', 'utf8');

test("the page's client gets its echo, whole in some seeds and in pieces in others", async () => {
  const [server, client] = [...page.matchAll(/```js\n([^]*?)```/g)].map(([, code]) => code!);
  const folder = writeProject({ 'server.mjs': server!, 'client.mjs': client! });
  const scenario = processScenario(folder, { store: 'server.mjs', client: 'client.mjs' });
  const outputs = new Set<string>();
  for (let seed = 1; seed <= 10; seed++) outputs.add((await simulate(scenario, { seed })).lines.join('|'));
  expect(new Set([...outputs].map((output) => output.replaceAll('|', '')))).toEqual(new Set(['hello']));
  expect(outputs).toContain('hello');
  expect(outputs.size).toBeGreaterThan(1);
});
