import { expect, it } from 'vitest';
import { freePort } from '../../../test-support/free-port.js';
import type { Diagnosis } from '../../../service/status/diagnosis.js';
import { embeddedNode, fillStore } from '../../../tasks/embedded/embedded-node.fixture.js';
import { runHere } from '../../command-line.fixture.js';

const WAIT = { timeout: 60_000 };
const TOMORROW = { delayMs: 86_400_000 };
const SMALL = { maxStateBytes: 500_000 };

const status = (folder: string, ...flags: string[]) => runHere(folder, 'status', '-c', 'n1.json', ...flags);
const diagnosis = async (folder: string) => JSON.parse((await status(folder, '--json')).stdout) as Diagnosis;

it.each([
  { coordinator: 'raft', coordinatorOptions: SMALL, unit: 'bytes', limit: 500_000 },
  {
    coordinator: 'lease',
    stores: ['n1'],
    coordinatorOptions: { store: SMALL, member: { namespace: 'shop/' } },
    unit: 'bytes',
    limit: 500_000,
  },
  { coordinator: 'gossip', coordinatorOptions: { registersMax: 100 }, unit: 'registers', limit: 75 },
])('$coordinator warns before the first refusal, and reports a full store', async ({ unit, limit, ...fields }) => {
  const http = `127.0.0.1:${await freePort()}`;
  const { scheduler, folder, logged } = embeddedNode({ ...fields, http });
  const task = scheduler.handle('convert', (input: string) => input.length);
  await scheduler.start();
  const submit = () => task.submit('x'.repeat(10_000), TOMORROW);
  while (!logged.includes('state-large')) await submit();
  expect(await status(folder)).toMatchObject({ code: 0, stderr: expect.stringMatching(/[78]\d% full.*add workers/) });
  expect(await diagnosis(folder)).toMatchObject({ capacity: { unit, limit }, backlogAgeMs: 0 });

  await fillStore(submit, 1);
  expect(await status(folder)).toMatchObject({ code: 1, stderr: expect.stringContaining('refuses new runs') });
  const read = async (path: string): Promise<string> => (await fetch(`http://${http}/${path}`)).text();
  expect(await read('api/v1/status')).toContain('refuses new runs');
  const metrics = await read('metrics');
  expect(metrics).toContain(`\norrery_store_capacity_${unit} ${limit}\n`);
  expect(Number(metrics.match(`\norrery_store_used_${unit} (.*)`)?.[1])).toBeGreaterThanOrEqual(limit);
  expect(logged.filter((message) => message === 'state-large')).toHaveLength(1);
});

it('names the run that holds the reserve', async () => {
  const { scheduler, folder } = embeddedNode({ coordinator: 'raft', coordinatorOptions: SMALL, slots: 1 });
  const task = scheduler.durable('draft', async (_input: null, run) => {
    await run.step('write', () => 'x'.repeat(100_000));
    await run.waitFor('review');
  });
  await scheduler.start();
  await task.submitMany(Array(10).fill(null));
  await expect.poll(async () => (await status(folder)).stderr, WAIT).toMatch(/reserve is held by draft.*cancel/s);
});

it('finds the oldest due run behind long queues of delayed runs, and ignores sleeping runs', async () => {
  const { scheduler, folder } = embeddedNode({ coordinator: 'raft' });
  const nap = scheduler.durable('nap', (_input: null, run) => run.sleep('nap', { ms: TOMORROW.delayMs }));
  await scheduler.start();
  await nap.submit(null);
  const limited = (key: string) => scheduler.task(key, { limit: { key, concurrency: 1 } });
  for (const task of [scheduler.task('plain'), limited('a')]) await task.submitMany(Array(250).fill(null), TOMORROW);
  await expect.poll(() => diagnosis(folder), WAIT).toMatchObject({ backlogAgeMs: 0 });
  const run = await limited('b').submit(null);
  await expect.poll(async () => (await diagnosis(folder)).backlogAgeMs, WAIT).toBeGreaterThan(0);
  await run.cancel();
  expect(await diagnosis(folder)).toMatchObject({ backlogAgeMs: 0 });
});

it('reports the backlog on gossip', async () => {
  const { scheduler, folder } = embeddedNode({ coordinator: 'gossip', slots: 1 });
  let release!: () => void;
  const released = new Promise<void>((resolve) => (release = resolve));
  const task = scheduler.handle('block', () => released);
  await scheduler.start();
  await task.submitMany([null, null]);
  await expect.poll(async () => (await diagnosis(folder)).backlogAgeMs, WAIT).toBeGreaterThan(200);
  release();
  await expect.poll(() => diagnosis(folder), WAIT).toMatchObject({ backlogAgeMs: 0 });
});

it.each([false, true])('warns of dropped history only without an archive (archive: %s)', async (enabled) => {
  const { scheduler, folder, logged } = embeddedNode({
    coordinator: 'raft',
    coordinatorOptions: SMALL,
    archive: { enabled },
  });
  const task = scheduler.handle('measure', (input: string) => input.length);
  await scheduler.start();
  for (let n = 0; n < 20; n++) await (await task.submit('x'.repeat(20_000))).result();
  await expect.poll(async () => (await diagnosis(folder)).capacity?.used, WAIT).toBeLessThan(330_000);
  expect(logged.filter((message) => message === 'history-dropped')).toHaveLength(enabled ? 0 : 1);
});
