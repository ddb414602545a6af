import { describe, expect, it, vi } from 'vitest';
import { batched, PermanentFailure, Snooze, type Handler, type Run, type Scheduler } from './index.js';
import { BACKENDS, testScheduler } from './open-schedulers.fixture.js';

const QUICK = { retry: { initialMs: 20 } };
const range = (count: number): number[] => Array.from({ length: count }, (_, index) => index);
const resultsOf = <T>(runs: readonly Run<T>[]): Promise<T[]> => Promise.all(runs.map((run) => run.result()));

describe.each(BACKENDS)('%s', (_backend, settingsOf) => {
  async function open(concurrency: number): Promise<Scheduler> {
    return testScheduler({ ...(await settingsOf()), concurrency }).scheduler;
  }

  it('runs with one order key end in order, despite a retry, a snooze and a workflow', async () => {
    const scheduler = await open(8);
    const ended: unknown[] = [];
    const work: Handler<number, void> = (input, { attempt, checkpoint, progress }) => {
      if (input === 0 && attempt === 1) throw new Error('try again');
      if (input === 1 && checkpoint === undefined) throw (progress(1), new Snooze({ ms: 20 }));
      ended.push(input);
    };
    const task = scheduler.handle('apply', work, QUICK);
    const flow = scheduler.workflow('close').step('only', [], () => void ended.push('workflow'));
    await scheduler.start();
    const runs: Run<unknown>[] = await Promise.all(
      range(55).map((input) => task.submit(input, { orderKey: 'account 7' })),
    );
    runs.push(...(await task.submitMany(range(60).slice(55), { orderKey: 'account 7' })));
    runs.push(await flow.submit(null, { orderKey: 'account 7' }));
    runs.push(await task.submit(60, { orderKey: 'account 7', priority: 9 }));
    await resultsOf(runs);
    expect(ended).toEqual([...range(60), 'workflow', 60]);
    await expect(task.submit(0, { orderKey: 'a', delayMs: 5 })).rejects.toThrow(
      'orderKey: applies only to a submission',
    );
  });

  it('a waiting durable run keeps its order key, and heldBack() explains each kind of wait', async () => {
    const scheduler = await open(2);
    const review = scheduler.durable('review', (_input: null, run) => run.waitFor<string>('verdict'));
    const task = scheduler.handle('ship', () => 'shipped');
    const later = scheduler.handle('later', () => null, { debounceMs: 60_000 });
    await scheduler.start();
    const first = await review.submit(null, { orderKey: 'o1' });
    await vi.waitFor(async () => expect(await first.heldBack()).toContain('verdict'), { timeout: 20_000 });
    const second = await task.submit(null, { orderKey: 'o1' });
    await (await task.submit(null, { orderKey: 'o2' })).result();
    expect(await second.heldBack()).toBe(`held back by order key o1: the earlier run ${first.id} has not ended`);
    expect(await (await later.submit(null)).heldBack()).toMatch(/^debounced: due at .* postpones it$/);
    await first.signal('verdict', 'approved');
    expect(await resultsOf([first, second])).toEqual(['approved', 'shipped']);
  });

  it('a fairness key and a namespace do not wait behind the backlog of another key', async () => {
    const scheduler = await open(1);
    const started: string[] = [];
    const task = scheduler.handle('export', (tenant: string) => void started.push(tenant));
    await scheduler.start();
    await task.pause();
    const runs = [...(await task.submitMany(Array(20).fill('big'), { fairnessKey: 'big', fairnessWeight: 2 }))];
    runs.push(await task.submit('small', { fairnessKey: 'small' }), await task.submit('acme', { namespace: 'acme' }));
    await task.resume();
    await resultsOf(runs);
    expect(started.slice(0, 10)).toEqual(expect.arrayContaining(['acme', 'small']));
  });

  it('debounced submissions share one run, which gets the last input', async () => {
    const scheduler = await open(2);
    const task = scheduler.handle('index', (version: number) => version, { debounceMs: 10 });
    await scheduler.start();
    // The pause keeps the run waiting, however slowly the submissions arrive.
    await task.pause();
    const runs = await Promise.all(range(50).map((version) => task.submit(version, { key: 'doc' })));
    const other = await task.submit(-1, { key: 'another doc' });
    await task.resume();
    expect(await resultsOf([...runs, other])).toEqual([...Array(50).fill(49), -1]);
    expect([new Set(runs.map(({ id }) => id)).size, runs[0]!.isDuplicate, runs[1]!.isDuplicate]).toEqual([
      1,
      false,
      true,
    ]);
    expect(await (await task.submit(50, { key: 'doc' })).result()).toBe(50);
  });

  it('a batch handler gives each run its own result or failure', async () => {
    const scheduler = await open(4);
    const sizes: number[] = [];
    const invert = (numbers: number[]) => {
      sizes.push(numbers.length);
      return numbers.map((n) => (n === 0 ? new PermanentFailure('zero') : 1 / n));
    };
    const task = scheduler.handle('invert', batched(invert, { maxSize: 4, maxWaitMs: 30_000 }));
    await scheduler.start();
    const runs = await task.submitMany([1, 2, 0, 4]);
    const results = await Promise.all(runs.map((run) => run.result().catch(String)));
    expect([results, sizes]).toEqual([[1, 0.5, expect.stringContaining('zero'), 0.25], [4]]);
  });
});
