import { once } from 'node:events';
import { describe, expect, test, vi } from 'vitest';
import { z } from 'zod';
import { defineTask, PermanentFailure, StepFailed, TaskRejected, type DurableContext, type Run } from '../index.js';
import { BACKENDS, testScheduler } from '../open-schedulers.fixture.js';

const WAIT = { timeout: 30_000, interval: 10 };
const waitsFor = (run: Run<unknown>, reason: string) => expect.poll(() => run.heldBack(), WAIT).toContain(reason);

describe.each(BACKENDS)('%s', (_name, settingsOf) => {
  test('a function keeps its results across waits, and its waits are neither logged nor emitted', async () => {
    const { scheduler, warnings } = testScheduler(await settingsOf());
    const charge = vi.fn(() => ({ at: new Date(5) }));
    const order = scheduler.durable('order', async (cents: bigint, run) => {
      const { at } = await run.step('charge', charge);
      await run.sleep('cool-off', { ms: 20 });
      return { cents, at, early: await run.waitFor('early'), review: await run.waitFor('review') };
    });
    const events: unknown[] = [];
    for (const name of ['completed', 'retrying', 'failed'] as const) scheduler.on(name, () => events.push(name));
    const completed = once(scheduler, 'completed');
    await scheduler.start();

    const run = await order.submitWithSignal(9n, { name: 'early' }, { key: 'order 1' });
    await waitsFor(run, 'waiting for signal "review"');
    expect(await run.state()).toBe('PENDING');
    await order.signal('order 1', 'review', new Set(['ok']));

    const result = { cents: 9n, at: new Date(5), early: null, review: new Set(['ok']) };
    expect(await run.result()).toEqual(result);
    expect(await completed).toMatchObject([{ runId: run.id, attempt: 1, result }]);
    expect({ events, warnings }).toEqual({ events: ['completed'], warnings: [] });
    expect(charge).toHaveBeenCalledOnce();
    await expect(run.signal('review')).rejects.toThrow(/has already ended: SUCCEEDED/);
    await expect(order.signal('order 2', 'review')).rejects.toThrow(/no such run/);
  });

  test('a cancelled function that compensates emits no event', async () => {
    const { scheduler } = testScheduler(await settingsOf());
    const undo = vi.fn();
    const trip = scheduler.durable('trip', async (_: null, run) => {
      await run.step('book', () => 1, { undo });
      await run.waitFor('go');
    });
    const later = scheduler.handle('later', () => 1);
    const events: string[] = [];
    for (const name of ['completed', 'retrying', 'failed'] as const)
      scheduler.on(name, ({ task }) => events.push(`${task} ${name}`));
    await scheduler.start();
    const run = await trip.submit(null);
    await waitsFor(run, 'waiting for signal "go"');
    await run.cancel();
    await expect.poll(() => run.state(), WAIT).toBe('CANCELLED');
    await Promise.all([once(scheduler, 'completed'), later.submit(null)]);
    expect([undo.mock.calls.length, events]).toEqual([1, ['later completed']]);
  });

  test('two parents that each await a child finish on two slots', async () => {
    const { scheduler } = testScheduler({ ...(await settingsOf()), slots: 2 });
    const double = scheduler.handle('double', (n: number) => 2 * n);
    const shared = defineTask('increment', { schema: z.number() }).returns<number>();
    scheduler.durable(shared, (n, run) => run.step('add', () => n + 1));
    let started = 0;
    const parent = scheduler.durable('parent', async (n: number, run) => {
      await run.step('fill both slots', async () => {
        started++;
        await vi.waitUntil(() => started === 2, WAIT);
      });
      return run.call('increment', shared, await run.call('double', double, n));
    });
    await scheduler.start();
    const runs = [await parent.submit(1), await parent.submit(2, { namespace: 'acme' })];
    expect(await Promise.all(runs.map((run) => run.result()))).toEqual([3, 5]);
  });

  test('cancellation aborts the running step and the child, and then compensates in reverse order', async () => {
    // A saga lets its running step finish for this long before it aborts the step.
    const { scheduler, warnings } = testScheduler({ ...(await settingsOf()), abortGraceMs: 500 });
    const log: string[] = [];
    const undoable = (run: DurableContext, name: string) =>
      run.step(name, () => log.push(name), { undo: () => log.push(`undo ${name}`) });
    const child = scheduler.durable('child', async (_input: null, run) => {
      await undoable(run, 'pack');
      await run.waitFor('never');
    });
    const parent = scheduler.durable('parent', async (_input: null, run) => {
      await undoable(run, 'reserve');
      await undoable(run, 'charge');
      const hang = run.step('hang', ({ signal }) => once(signal, 'abort').then(() => signal.throwIfAborted()));
      await Promise.all([hang, run.call('child', child, null)]);
    });
    await scheduler.start();
    const run = await parent.submit(null);
    await vi.waitUntil(() => log.includes('pack'), WAIT);
    expect(await run.cancel()).toBe(true);
    await expect(run.result()).rejects.toMatchObject({ state: 'CANCELLED' });
    expect(log).toEqual(['reserve', 'charge', 'pack', 'undo pack', 'undo charge', 'undo reserve']);
    expect(warnings).toEqual([]);
  });

  test('a deploy that does not match pauses the run, and matching code resumes it', async () => {
    const settings = await settingsOf();
    const charge = vi.fn();
    const deploy = async (step: string, schema: z.ZodType = z.string()) => {
      const { scheduler, warnings } = testScheduler(settings);
      const durable = (_input: unknown, run: DurableContext) => run.step(step, charge).then(() => run.waitFor('go'));
      const order = scheduler.durable('order', durable, { schema });
      await scheduler.start();
      return { scheduler, warnings, order };
    };
    const first = await deploy('charge');
    const { id } = await first.order.submit('a');
    await waitsFor(first.scheduler.run(id), 'signal "go"');
    await first.scheduler.close();

    const renamed = await deploy('pay');
    await renamed.scheduler.run(id).signal('go', 7);
    await waitsFor(renamed.scheduler.run(id), 'paused: the code does not match the journal');
    expect(renamed.warnings[0]).toMatchObject({ event: 'run-paused', reason: expect.stringContaining('"charge"') });
    await renamed.scheduler.close();

    const stricter = await deploy('charge', z.number());
    await waitsFor(stricter.scheduler.run(id), 'paused: the schema no longer accepts the input');
    await stricter.scheduler.close();

    expect(await (await deploy('charge')).scheduler.run(id).result()).toBe(7);
    expect(charge).toHaveBeenCalledOnce();
  });

  test('closing lets the running step finish, and the next worker continues after it', async () => {
    const settings = await settingsOf();
    const calls: string[] = [];
    const start = async (worker: string) => {
      const { scheduler } = testScheduler(settings);
      const task = scheduler.durable('pair', async (_input: null, run) => {
        await run.step('close', () => void (calls.push(`close on ${worker}`), scheduler.close()));
        await run.step('next', () => calls.push(`next on ${worker}`));
      });
      await scheduler.start();
      return { scheduler, task };
    };
    const first = await start('a');
    const { id } = await first.task.submit(null, { delayMs: 20 });
    await vi.waitUntil(() => calls.length > 0, WAIT);
    await first.scheduler.close();
    await (await start('b')).scheduler.run(id).result();
    expect(calls).toEqual(['close on a', 'next on b']);
  });
});

test('a signal with a repeated key is dropped, and a run continues as new with its buffered signals', async () => {
  const { scheduler } = testScheduler();
  const cart = scheduler.durable('cart', async (items: string[], run): Promise<string[]> => {
    const item = await run.waitFor<string>('add');
    return item === 'end' ? items : run.continueAsNew([...items, item]);
  });
  await scheduler.start();
  const add = (item: string) => cart.submitWithSignal([], { name: 'add', payload: item, key: item }, { key: 'ada' });
  const runs = [await add('mug'), await add('mug'), await add('pen'), await add('end')];
  expect(runs.map(({ isDuplicate }) => isDuplicate)).toEqual([false, true, true, true]);
  expect(await runs[0]!.result()).toEqual(['mug', 'pen']);
});

test("the task's retry is the default of its steps, and a failed run is not retried", async () => {
  const { scheduler } = testScheduler();
  const [charge, release] = [vi.fn(() => Promise.reject(new Error('declined'))), vi.fn()];
  release.mockRejectedValue(new PermanentFailure('no such seat'));
  const durable = async (_input: null, run: DurableContext) => {
    await run.step('reserve', () => 1, { undo: release });
    await run.step('charge', charge);
  };
  const order = scheduler.durable('order', durable, { retry: { maxAttempts: 2, initialMs: 1 } });
  const failed = once(scheduler, 'failed');
  await scheduler.start();
  const reason =
    'step "charge": declined; then the compensation of "reserve" failed: no such seat; step "charge" has no undo, so any effect of it remains';
  await expect((await order.submit(null)).result()).rejects.toThrow(reason);
  expect(await failed).toMatchObject([{ attempt: 1, error: { message: reason } }]);
  expect([charge.mock.calls.length, release.mock.calls.length]).toEqual([2, 1]);
});

test('schedules, shards, limits and producers that only know the name all run the function', async () => {
  const { scheduler } = testScheduler();
  const echo = scheduler.durable('echo', (text: string, run) => run.waitFor('go', { timeoutMs: 5 }).then(() => text), {
    limit: { concurrency: 1 },
  });
  await scheduler.start();
  await echo.schedule('yearly', { cron: '0 0 1 1 *' }, 'scheduled');
  const runs = [
    await scheduler.schedules.run('yearly'),
    await echo.sharded(2).submit('shard'),
    await scheduler.task('echo').submit('by name'),
  ];
  expect(await Promise.all(runs.map((run) => run.result()))).toEqual(['scheduled', ['shard', 'shard'], 'by name']);
});

test.each([{ orderKey: 'account' }, { debounceMs: 5 }, { dedupeWhileOpen: true }])(
  'with %j, a run gets the signals that are sent with its submissions',
  async (options) => {
    const { scheduler } = testScheduler();
    const pair = scheduler.durable(
      'pair',
      async (_input: null, run) => [await run.waitFor('n'), await run.waitFor('n')],
      options,
    );
    await scheduler.start();
    const run = await pair.submitWithSignal(null, { name: 'n', payload: 1 }, { key: 'k' });
    await pair.signal('k', 'n', 2);
    expect(await run.result()).toEqual([1, 2]);
  },
);

test('an invalid child fails only its call, and a forced cancellation skips the compensations', async () => {
  const { scheduler } = testScheduler();
  const workflow = scheduler.workflow('declared').step('a', [], () => 1);
  const undo = vi.fn();
  const errors: string[] = [];
  const parent = scheduler.durable('parent', async (_input: null, run) => {
    await run.step('reserve', () => 1, { undo });
    const keep = (error: unknown) => error instanceof StepFailed && errors.push(error.message);
    await run.call('workflow', workflow, null).catch(keep);
    await run.call('options', defineTask('slow', { timeoutMs: -1 }), null).catch(keep);
    await run.call('ordered', defineTask('next', { orderKey: 'account' }), null).catch(keep);
    await run.call('large', defineTask('echo'), '"'.repeat(450_000)).catch(keep);
    await run.waitFor('never');
  });
  await scheduler.start();
  const run = await parent.submit(null, { orderKey: 'account' });
  await waitsFor(run, 'signal "never"');
  expect(errors).toEqual(
    ['submit it in a step', 'timeoutMs', 'order key', 'pass a reference'].map((part) => expect.stringContaining(part)),
  );
  await run.cancel({ force: true });
  expect(await run.state()).toBe('CANCELLED');
  expect(undo).not.toHaveBeenCalled();
});

test('invalid options and signals are rejected with the reason', async () => {
  const { scheduler } = testScheduler();
  expect(() => scheduler.durable('a', () => 1, { heartbeatMs: 500 } as never)).toThrow(/^heartbeatMs: a durable/);
  const task = scheduler.durable('a', (_input: null, run) => run.waitFor('go'));
  await scheduler.start();
  const run = await task.submit(null);
  const refusals: readonly (readonly [() => Promise<unknown>, RegExp])[] = [
    [() => run.signal(5 as never), /the name must be a string/],
    [() => run.signal(''), /name has 0 characters/],
    [() => run.signal('go', () => 1), /^payload/],
    [() => run.signal('go', 'x'.repeat(500_000)), /900000/],
    [() => run.signal('go', 1, { id: 'a' } as never), /^id: there is no such option/],
    [() => task.signal(7 as never, 'go'), /^runKey: expected a string/],
    [() => task.submitWithSignal(null, { name: 'go' }, { transaction: vi.fn() } as never), /^transaction: /],
  ];
  for (const [send, reason] of refusals) {
    await expect(send()).rejects.toSatisfy((error) => error instanceof TaskRejected && reason.test(error.message));
  }
});
