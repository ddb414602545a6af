import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { delay, fail } from '../durable/trial.fixture.js';
import { startedScheduler } from './test-scheduler.fixture.js';

/* With default settings, an older attempt or run never overlaps or overtakes a newer one. */

const HOUR_MS = 3_600_000;

test('handlers that are slow or never settle do not overlap within the hour, and every run ends', async () => {
  const durations = fc.array(fc.constantFrom(10, 300_000, Infinity), { minLength: 1, maxLength: 4 });
  const bounds = fc.constantFrom({ slots: 1 }, { limit: { concurrency: 1 } }, { orderKey: 'one' });
  const property = fc.property(durations, bounds, async (durationsMs, { slots = 8, ...options }) => {
    const { scheduler } = await startedScheduler({ slots, stuckAfterMs: 1 });
    const calls: { index: number; startMs: number; durationMs: number }[] = [];
    const work = (index: number): Promise<unknown> => {
      const durationMs = durationsMs[index]!;
      calls.push({ index, startMs: Date.now(), durationMs });
      return durationMs === Infinity ? new Promise(() => undefined) : delay(durationMs);
    };
    const runs = await scheduler.handle('work', work, options).submitMany(durationsMs.keys());
    await scheduler.advance(durationsMs.length * (HOUR_MS + 70_000));

    for (const [at, { startMs, durationMs }] of calls.slice(0, -1).entries())
      expect(calls[at + 1]!.startMs - startMs).toBeGreaterThanOrEqual(Math.min(durationMs, HOUR_MS));
    for (const [index, run] of runs.entries()) {
      expect(await run.state()).toBe(durationsMs[index] === 10 ? 'SUCCEEDED' : 'FAILED');
      if (durationsMs[index] !== Infinity) continue;
      expect(calls.filter((call) => call.index === index)).toHaveLength(1);
      await expect(run.result()).rejects.toThrow('may still be running');
    }
  });
  await fc.assert(property, { numRuns: 12 });
});

test.each(['fails once', 'is slow'])('the last debounced input is written last if the first run %s', async (how) => {
  const { scheduler } = await startedScheduler();
  const writes: number[] = [];
  let calls = 0;
  const write = async (revision: number): Promise<void> => {
    if (++calls === 1) await (how === 'is slow' ? delay(5_000) : fail('the index is busy'));
    writes.push(revision);
  };
  const reindex = scheduler.handle('reindex', write, { debounceMs: 100 });
  await reindex.submit(1, { key: 'a' });
  await scheduler.advance(150);
  await reindex.submit(2, { key: 'a' });
  await reindex.submit(3, { key: 'a' });
  await reindex.submit(0, { key: 'another' });
  await scheduler.advance('1m');
  expect(writes).toEqual([0, 1, 3]);
});

test("a submission's limit applies together with its task's", async () => {
  const keys = fc.array(fc.constantFrom(undefined, 'a', 'b', 'c', 'work'), { minLength: 4, maxLength: 16 });
  const property = fc.property(keys, fc.boolean(), async (customers, isByName) => {
    const { scheduler } = await startedScheduler();
    const running: string[] = [];
    const seen: string[][] = [];
    const work = async (customer: string): Promise<void> => {
      running.push(customer);
      seen.push([...running]);
      await delay(1_000);
      running.splice(running.indexOf(customer), 1);
    };
    const byName = scheduler.task<string>('work');
    const own = scheduler.handle('work', work, { limit: { concurrency: 2 } });
    await scheduler.advance(0);
    for (const key of customers) {
      const limit = key && { key, concurrency: key === 'work' ? 10 : 1 };
      await (isByName ? byName : own).submit(key ?? 'work', { ...(limit && { limit }) });
    }
    await scheduler.advance('1m');
    expect(seen).toHaveLength(customers.length);
    expect(seen.filter(([first, second, third]) => third ?? (first === second && first !== 'work'))).toEqual([]);
  });
  await fc.assert(property, { numRuns: 12 });
});

test("a task's breaker opens although each submission has its own limit", async () => {
  const { scheduler } = await startedScheduler();
  let calls = 0;
  const limit = { concurrency: 1, breaker: { failures: 2, pauseMs: 600_000 } };
  const sync = scheduler.handle('sync', () => fail(`call ${++calls}`), { limit });
  for (const key of 'abcd') await sync.submit(null, { limit: { key, concurrency: 1 } });
  await scheduler.advance('1m');
  expect(calls).toBe(2);
});

test('a step that never settles fails its durable run after an hour, without a retry', async () => {
  const { scheduler } = await startedScheduler({ stuckAfterMs: 1 });
  let calls = 0;
  const hang = (): Promise<void> => new Promise(() => void calls++);
  const run = await scheduler.durable('order', (_input: null, { step }) => step('hang', hang)).submit(null);
  await scheduler.advance('59m');
  expect(await run.state()).toBe('RUNNING');
  await scheduler.advance('3m');
  expect([calls, await run.state()]).toEqual([1, 'FAILED']);
});

test.each([
  ['cancel-running', 'handler'],
  ['skip', 'handler'],
  ['queue-one', 'handler'],
  ['skip', 'workflow'],
  ['queue-one', 'workflow'],
] as const)('with %s, no tick overlaps a cancelled %s that ignores its signal', async (overlap, kind) => {
  for (const durationMs of [600_000, Infinity]) {
    const { scheduler } = await startedScheduler({ stuckAfterMs: 1 });
    const calls: { id: string; atMs: number }[] = [];
    const work = (_input: unknown, { idempotencyKey }: { idempotencyKey: string }): Promise<unknown> => {
      if (calls.push({ id: idempotencyKey.split('+')[0]!, atMs: Date.now() }) > 1) return delay(1);
      return durationMs === Infinity ? new Promise(() => undefined) : delay(durationMs);
    };
    const options = { timeoutMs: 2 * HOUR_MS };
    const task =
      kind === 'handler'
        ? scheduler.handle('work', work, options)
        : scheduler.workflow('work').step('only', [], (input, _, context) => work(input, context), options);
    await task.schedule('often', { cron: '*/5 * * * *', overlap }, null);
    await scheduler.advance('6m');
    if (overlap !== 'cancel-running') await scheduler.run(calls[0]!.id).cancel();
    await scheduler.advance('80m');
    const waitedMs = calls[1]!.atMs - calls[0]!.atMs;
    expect(waitedMs).toBeGreaterThanOrEqual(Math.min(durationMs, HOUR_MS));
    expect(waitedMs).toBeLessThan(Math.min(durationMs, HOUR_MS) + 660_000);
    await scheduler.close({ graceMs: 0 });
  }
});
