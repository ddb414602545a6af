import { once } from 'node:events';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { expect, onTestFinished, test, vi } from 'vitest';
import { deriveOnce } from '../../../dist/sim/process/shared-blocks.js';
import { explore, exploreHere } from '../../../dist/sim/hunt/explore.js';
import { ServersTest } from '../../../dist/sim/hunt/servers-test.js';
import { SeedThreads } from '../../../dist/sim/hunt/spare-cores/seed-threads.js';
import { writeProject } from '../../../dist/sim/process/simulate.fixture.js';

const range = { first: 1, last: 12 };
/** A list turns off the search. Otherwise the other thread would wait for the observed runs of the test's thread. */
const faults = { faults: ['pause'] };

/** `fields` are in the file, and `given` is what the test's thread has in their place. */
function declare(fields: string, given = {}) {
  const folder = writeProject({
    'api.cjs': 'setTimeout(() => {}, 1e9)',
    'a.test.mjs': `import { simulateServers } from 'orrery/vitest'; import { expect } from 'vitest';
      simulateServers('test', { servers: { api: './api.cjs' }, faults: ${JSON.stringify(faults)}, client() {}, ${fields} });`,
  });
  const place = { file: join(folder, 'a.test.mjs'), test: 'test', index: 0 };
  return { place, test: new ServersTest(place, { servers: { api: './api.cjs' }, faults, client() {}, ...given }) };
}

/** Lets another thread run all the seeds that it can, and compares the result with that of one thread. */
async function exploreAfterThread(fields: string, given = {}) {
  const {
    place,
    test: { scenario },
  } = declare(fields, given);
  const threads = new SeedThreads({ place, scenario, range, plan: undefined, hasOwnProperties: 'properties' in given });
  onTestFinished(() => threads.close());
  await once((await threads.add())!, 'exit');
  const ranHere: number[] = [];
  const shared = await exploreHere(scenario, { seeds: range }, (wanted, run) =>
    threads.outcomeOf(wanted, (seed) => (ranHere.push(seed), run(seed))),
  );
  const alone = await explore(scenario, { seeds: range });
  const comparable = ({ failure, ...rest }) => ({ ...rest, fingerprint: failure?.result.fingerprint });
  expect(comparable(shared)).toEqual(comparable(alone));
  return { ...shared, ranHere };
}

test('another thread contributes its passes, faults and warnings', async () => {
  const { ranHere, warnings } = await exploreAfterThread('');
  expect(ranHere).toEqual([]);
  expect(warnings.join()).toContain('setTimeout(1000000000)');
});

test("the first failure runs again in the test's thread", async () => {
  const { ranHere, seedsRun } = await exploreAfterThread(
    `client() { if (Math.random() > 0.7) throw new Error('no'); }`,
  );
  expect(seedsRun).toBeGreaterThan(1);
  expect(ranHere).toEqual([seedsRun]);
});

test.each([
  ['a hook has changed an option', '', { servers: { api: { module: './api.cjs', env: { A: '1' } } } }],
  [
    'a property calls expect',
    'properties: { eventually: { holds: () => ({ end() { expect(1).toBe(1); } }) } }',
    { properties: { eventually: { holds: () => ({ end() {} }) } } },
  ],
])('no pass of another thread counts if %s', async (_name, fields, given) => {
  expect((await exploreAfterThread(fields, given)).ranHere).toHaveLength(range.last);
});

test('a thread that would die while it observes cannot hold up the test', async () => {
  const { place, test: declared } = declare('');
  const threads = new SeedThreads({
    place,
    scenario: declared.scenario,
    range,
    plan: undefined,
    hasOwnProperties: false,
  });
  const source = `const { parentPort, workerData } = require('node:worker_threads');
    const { deriveOnce } = require('./dist/sim/process/shared-blocks.js');
    const onWait = () => parentPort.postMessage('arrived');
    let code = 1;
    const derive = () => (onWait(), process.exit(code));
    for (const block of [0, 1]) code = deriveOnce(workerData, block, { derive, onWait });`;
  const worker = new Worker(source, { eval: true, workerData: threads.searchMemory });
  onTestFinished(async () => void (await worker.terminate()));
  const exited = once(worker, 'exit');
  await once(worker, 'message');
  let waits = 0;
  deriveOnce(threads.searchMemory, 0, { derive: () => 7, onWait: () => expect(++waits).toBeLessThan(100) });
  await threads.close();
  // It got the first block from the test's thread, and stopped waiting for the second when the test ended.
  expect(await exited).toEqual([7]);
});

test('a long test shows its progress', async () => {
  const slow = declare('').test;
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(performance, 'now').mockReturnValue(performance.now() + 6_000);
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  await slow.explore({ seeds: 2 });
  expect(write.mock.calls).toEqual([['test: 0 of 2 seeds done\n']]);
});
