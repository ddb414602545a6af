import { join } from 'node:path';
import { expect, test } from 'vitest';
import { explore } from '../sim/hunt/index.js';
import { processScenario, simulate, writeProject } from '../sim/process/simulate.fixture.js';
import type { Scenario } from '../sim/scenario.js';
import { simulateSeeds } from '../testing/vitest.js';
import { clientsFinish } from './index.js';

/** The node n1 is a server that never responds, and c1 is a client. */
function withClient(client: string): Scenario {
  const server = `require('node:net').createServer(() => undefined).listen(80);`;
  const scenario = processScenario(writeProject({ 'server.cjs': server, 'client.mjs': client }), {
    n1: 'server.cjs',
    c1: 'client.mjs',
  });
  return {
    ...scenario,
    setup(...args) {
      const { nodes, workload } = scenario.setup(...args);
      return { nodes: nodes.map((node) => (node.id === 'c1' ? { ...node, role: 'client' } : node)), workload };
    },
    properties: { eventually: { clientsFinish } },
  };
}

test('a client that still waits at the end fails, and only its unfinished await is named', async () => {
  const { violation } = await simulate(
    withClient(`import { connect } from 'node:net';
      import { once } from 'node:events';
      await new Promise((resolve) => setTimeout(resolve, 100));
      try { await Promise.reject(new Error('handled')); } catch {}
      await once(connect(80, 'n1'), 'data');`),
  );
  expect(violation).toMatch(
    /^clientsFinish: c1 did not finish: waiting at \S+client.mjs:5 \(await once\(connect\(80, 'n1'\), 'data'\);\); stalled: .* n1: its process is idle; c1: waiting at/,
  );
});

test('a client that a signal kills fails', async () => {
  const { violation } = await simulate(withClient(`process.kill(process.pid, 'SIGTERM');`));
  expect(violation).toMatch(/^clientsFinish: c1 was killed by SIGTERM/);
});

test('a hunt in which the client finishes has no failure and no warning', async () => {
  const { failure, warnings } = await explore(withClient('await null;'), { seeds: 3 });
  expect({ failure, warnings }).toEqual({ failure: undefined, warnings: [] });
});

test('a failing vitest test shows the lines of the process', async () => {
  const scenario = withClient(`const lucky = await Promise.resolve(7);\nthrow new Error('no luck');`);
  const out = join(writeProject({}), 'out');
  await expect(simulateSeeds('a test', 'a.test.ts', scenario, { seeds: 1, out }, undefined)).rejects.toThrow(
    /client.mjs:1 +const lucky = await Promise.resolve\(7\); +\/\/ → 7[^]*still fails with[^]*artifact: /,
  );
});
