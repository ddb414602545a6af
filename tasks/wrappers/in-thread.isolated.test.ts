import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Worker } from 'node:worker_threads';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { inThread, Scheduler, type Handler } from '../index.js';

const WAIT = { timeout: 60_000 };
const folder = mkdtempSync(join(tmpdir(), 'orrery-threads-'));
const module = join(folder, 'work.mjs');
writeFileSync(
  module,
  `import { threadId } from 'node:worker_threads';
   export function spins(_input, { progress }) { progress(threadId); for (const end = Date.now() + 120000; Date.now() < end; ); }
   export function adds(input, { first }, { progress, attempt }) { progress('adding'); return input + first + attempt; }`,
);
const scheduler = new Scheduler({ folder, log: () => undefined });
const spins = scheduler.handle('spins', inThread<Handler<null, void>>(module, 'spins'), {
  timeoutMs: 600_000,
  heartbeatMs: 600_000,
  leaseMs: 60_000,
});
const absent = scheduler.handle('absent', inThread(module, 'absent'), { retry: { maxAttempts: 1 } });
const sum = scheduler
  .workflow<number>('sum')
  .step('first', [], () => 20)
  .step('second', ['first'], inThread(module, 'adds'));
beforeAll(() => scheduler.start());
afterAll(async () => {
  await scheduler.close();
  rmSync(folder, { recursive: true });
});

it('a busy loop reports progress, and cancelling terminates its thread', async () => {
  const ended = new Set<unknown>();
  process.on('worker', (thread: Worker) => {
    const { threadId } = thread;
    thread.once('exit', () => ended.add(threadId));
  });
  const run = await spins.submit(null);
  await expect.poll(() => run.progress(), WAIT).toMatchObject({ attempt: 1 });
  const threadId = (await run.progress())?.value;
  await run.cancel();
  await expect.poll(() => ended.has(threadId), WAIT).toBe(true);
});

it('a step in a thread gets the same arguments as any step', async () => {
  const run = await sum.submit(300);
  expect(await run.result()).toEqual({ first: 20, second: 321 });
  expect([await run.progress('first'), await run.progress('second')]).toMatchObject([undefined, { value: 'adding' }]);
});

it('reports a missing export and an invalid heap size', async () => {
  await expect((await absent.submit(null)).result()).rejects.toThrow('exports no function "absent"');
  expect(() => inThread(module, undefined as never)).toThrow('the name of an exported function');
  expect(() => inThread(module, 'adds', { heapMegabytes: 1 })).toThrow('must be from 16 to');
});

it('a shutdown requeues a single attempt whose thread is still loading, unless a wrapper has run', async () => {
  const slow = join(folder, 'slow.mjs');
  writeFileSync(slow, `await new Promise((resolve) => setTimeout(resolve, 600000)); export default () => 'late';`);
  const options = { folder: join(folder, 'restarted'), log: () => undefined };
  const once = { retry: { maxAttempts: 1 } };
  const threaded = inThread(slow, 'default', { heapMegabytes: 99 });
  const first = new Scheduler(options);
  const tasks = [
    first.handle('direct', threaded, once),
    first.workflow('steps').step('only', [], threaded, once),
    first.handle('wrapped', (input, context) => threaded(input, context), once),
  ];
  let threadCount = 0;
  process.on('worker', (thread: Worker) => {
    if (thread.resourceLimits?.maxOldGenerationSizeMb === 99) threadCount++;
  });
  await first.start();
  const runs = await Promise.all(tasks.map((task) => task.submit(null)));
  await expect.poll(() => threadCount, WAIT).toBe(3);
  await first.close({ graceMs: 0 });

  const second = new Scheduler(options);
  onTestFinished(() => second.close());
  for (const name of ['direct', 'wrapped']) second.handle(name, () => 'ran', once);
  second.workflow('steps').step('only', [], () => 'ran', once);
  await second.start();
  expect(await Promise.allSettled(runs.map(({ id }) => second.run(id).result()))).toMatchObject([
    { value: 'ran' },
    { value: { only: 'ran' } },
    { reason: { message: expect.stringContaining('its worker was stopped') } },
  ]);
});
