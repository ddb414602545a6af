import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Minimiser, runSearch } from '../../minimise/index.js';
import { PlacedRun } from '../../placement/placed-run.js';
import { fromEventLoop } from '../microtasks.js';
import { simulate, writeProject } from '../simulate.fixture.js';
import { serversScenario } from './servers-scenario.js';

function scenarioOf(client: string, workload) {
  const folder = writeProject({
    'client.test.mjs': `import { simulateServers } from 'orrery/vitest';
      simulateServers('test', { servers: {}, async client(requests) { ${client} } });`,
  });
  const place = { file: join(folder, 'client.test.mjs'), test: 'test', index: 0 };
  return serversScenario(place, { servers: {}, faults: 'none', client() {}, workload });
}

test.each([
  [[], []],
  [
    [2000, 0, 50, 2000],
    ['1 0', '2 0', '0 2', '3 2'],
  ],
])('the client gets the requests at %j in time, even those that are due before it starts', async (times, expected) => {
  const client = `for await (const { n } of requests) console.log(n + ' ' + Math.round(performance.now() / 1000));`;
  const { lines, violation } = await simulate(scenarioOf(client, fc.constant(times.map((atMs, n) => ({ atMs, n })))));
  expect({ lines, violation }).toEqual({ lines: expected, violation: undefined });
});

test('a client that ignores its workload fails', async () => {
  const { violation } = await simulate(scenarioOf('', fc.constant([{ atMs: 0 }])));
  expect(violation).toContain('returned without reading its workload');
});

test('a request after the end of the run is refused, instead of blaming the client that waits for it', async () => {
  const scenario = scenarioOf('for await (const request of requests);', fc.constant([{ atMs: 40_000 }]));
  await expect(Promise.try(() => simulate(scenario))).rejects.toThrow('atMs is 40000, but at most 18000');
});

test.each([[[{ atMs: 0 }]], [fc.constant([1])], [fc.nat()]])('an unsuitable workload is refused (%#)', (workload) =>
  expect(Promise.try(() => simulate(scenarioOf('', workload)))).rejects.toThrow('requests that have a time'),
);

test("the client's requests are removed and shrunk", async () => {
  const request = fc.record({ atMs: fc.constant(500), n: fc.noBias(fc.nat(20)) });
  const client = `for await (const { n } of requests) if (n >= 7) throw new Error('too many');`;
  const scenario = scenarioOf(client, fc.array(request, { minLength: 6 }));
  const { setup, plan, violations } = (await simulate(scenario)).result;
  const minimiser = new Minimiser(scenario, { seed: 1, setup, plan }, violations[0], { runsMax: 100 });
  const placed = PlacedRun.inline(scenario, false);
  await fromEventLoop(() =>
    runSearch(minimiser, ({ runCase, keepTrace }) => placed.runHere(runCase, { keepTrace }).result),
  );
  expect(minimiser.best.setup.workload.map(({ message }) => message.value)).toEqual([{ atMs: 500, n: 7 }]);
});
