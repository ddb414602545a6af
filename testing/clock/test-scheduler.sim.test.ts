import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { defineTask, PermanentFailure, Snooze, TaskFailed, type Scheduler } from '../../tasks/index.js';
import { elapsedMs, START, startedScheduler } from './test-scheduler.fixture.js';
import { TestScheduler } from './test-scheduler.js';
import { VirtualClock } from './virtual-clock.js';

const DAY_MS = 86_400_000;
const never = (): Promise<never> => new Promise(() => undefined);

describe('the production scheduler on a virtual clock', () => {
  test('a delayed run starts exactly when it is due', async () => {
    const { scheduler } = await startedScheduler();
    const task = scheduler.handle('task', () => elapsedMs());
    const delayed = await task.submit(null, { delayMs: 2_000 });
    const dated = await task.submit(null, { at: new Date('2030-01-01T00:00:03Z') });

    await scheduler.advance(1_999);
    expect(await delayed.state()).toBe('PENDING');
    await scheduler.advance(1);
    expect([await delayed.state(), await dated.state()]).toEqual(['SUCCEEDED', 'PENDING']);
    expect([await delayed.result(), await dated.result(), elapsedMs(scheduler.now)]).toEqual([2_000, 3_000, 3_000]);
  });

  test.each([
    ['forward', '2030-03-30T00:00Z', ['03-30T01:30', '03-31T01:00', '04-01T00:30']],
    ['back', '2030-10-26T00:00Z', ['10-26T00:30', '10-27T00:30', '10-28T01:30']],
  ])('a daily schedule runs once on the day when clocks go %s', async (_, now, expected) => {
    const { scheduler } = await startedScheduler({ now });
    const times: string[] = [];
    const task = scheduler.handle('task', () => void times.push(new Date().toISOString()));
    await task.schedule('nightly', { cron: '30 2 * * *', timeZone: 'Europe/Berlin' }, null);
    await scheduler.advance('3d');
    expect(times).toEqual(expected.map((time) => `2030-${time}:00.000Z`));
  });

  test('waiting 30 days moves the clock in fewer than 100 steps', async () => {
    const { scheduler } = await startedScheduler();
    const task = scheduler.handle('task', (ms: number) => sleep(ms).then(() => elapsedMs()), { timeoutMs: 7 * DAY_MS });
    const run = await task.submit(6 * DAY_MS, { delayMs: 20 * DAY_MS });
    const fired = vi.spyOn(VirtualClock.prototype, 'moveToNextTimer');
    onTestFinished(() => fired.mockRestore());
    await scheduler.advance('30d');
    expect(fired.mock.calls.length).toBeLessThan(100);
    expect([await run.result(), elapsedMs(scheduler.now)]).toEqual([26 * DAY_MS, 30 * DAY_MS]);
  });

  test.each([
    [undefined, [undefined, false]],
    [{ dedupeKeyDays: 60 }, ['SUCCEEDED', true]],
    [{}, [undefined, false]],
  ])('with history %o, a run and its key after 40 days are %o', async (history, expected) => {
    const { scheduler } = await startedScheduler(history && { history });
    const task = scheduler.handle('task', () => null);
    const run = await task.submit(null, { key: 'once' });
    await scheduler.advance('40d');
    expect([await run.state(), (await task.submit(null, { key: 'once' })).isDuplicate]).toEqual(expected);
  });

  test.each(['durable', 'workflow'])('the key of a refunded %s run outlasts dedupeKeyDays', async (kind) => {
    const { scheduler } = await startedScheduler({ history: { hours: 1, dedupeKeyDays: 1 } });
    const [charge, options] = [
      () => Promise.reject(new Error('lost')),
      { retry: { maxAttempts: 1 }, undo: () => null },
    ];
    const order =
      kind === 'durable'
        ? scheduler.durable('order', (_input: null, run) => run.step('charge', charge, options))
        : scheduler.workflow<null>('order').step('charge', [], charge, options);
    await order.submit(null, { key: 'once' });
    await scheduler.advance('99d');
    expect((await order.submit(null, { key: 'once' })).isDuplicate).toBe(true);
    await scheduler.advance('2d');
    expect((await order.submit(null, { key: 'once' })).isDuplicate).toBe(false);
  });

  test('retries back off, and listeners see the virtual time', async () => {
    const { scheduler } = await startedScheduler();
    const events: unknown[] = [];
    for (const event of ['retrying', 'failed'] as const)
      scheduler.on(event, ({ attempt, error }) => events.push([event, attempt, error?.message, elapsedMs()]));
    const retry = { maxAttempts: 3, initialMs: 1_000, multiplier: 3, jitterPercent: 0 };
    const task = scheduler.handle('task', () => Promise.reject(new Error('busy')), { retry });

    await expect((await task.submit(null)).result()).rejects.toThrow(TaskFailed);
    expect(events).toEqual([
      ['retrying', 1, 'busy', 0],
      ['retrying', 2, 'busy', 1_000],
      ['failed', 3, 'busy', 4_000],
    ]);
  });

  test('a snoozed run continues later', async () => {
    const { scheduler } = await startedScheduler();
    const task = scheduler.handle('task', () =>
      elapsedMs() < 3_000 ? Promise.reject(new Snooze({ ms: 2_000 })) : elapsedMs(),
    );
    expect(await (await task.submit(null)).result()).toBe(4_000);
  });

  test.each([
    ['concurrency', { concurrency: 2 }, [0, 0, 1, 1, 2]],
    ['rate', { starts: 1, perMs: 2_000 }, [0, 2, 4, 6, 8]],
  ])('a %s limit spaces out the runs', async (_, limit, seconds) => {
    const { scheduler } = await startedScheduler();
    const task = scheduler.handle('task', () => sleep(1_000, Math.floor(elapsedMs() / 1_000)), { limit });
    const runs = await task.submitMany([1, 2, 3, 4, 5]);
    expect(await Promise.all(runs.map((run) => run.result()))).toEqual(seconds);
  });

  test('a handler that never ends times out, and fails after the grace period', async () => {
    const { scheduler } = await startedScheduler({ abortGraceMs: 1_000, stuckAfterMs: 5 });
    let abortedMs = 0;
    const task = scheduler.handle(
      'task',
      (_: null, { signal }) => {
        signal.addEventListener('abort', () => (abortedMs = elapsedMs()));
        return never();
      },
      { timeoutMs: 2_000, retry: { maxAttempts: 1 } },
    );
    await expect((await task.submit(null)).result()).rejects.toThrow('took longer than 2000 ms');
    expect([abortedMs, elapsedMs(scheduler.now)].map((ms) => Math.floor(ms / 10))).toEqual([200, 300]);
  });

  test('cancelling aborts a sleeping handler without moving the clock', async () => {
    const { scheduler } = await startedScheduler();
    const errors: string[] = [];
    const task = scheduler.handle('task', (_: null, { signal }) =>
      sleep(5_000, null, { signal }).catch(({ name }: Error) => errors.push(name)),
    );
    const run = await task.submit(null);
    await scheduler.advance('1s');
    const result = expect(run.result()).rejects.toMatchObject({ state: 'CANCELLED' });
    expect(await run.cancel()).toBe(true);
    await result;
    await scheduler.advance(0);
    expect([errors, elapsedMs(scheduler.now)]).toEqual([['AbortError'], 1_000]);
  });

  test('a workflow compensates when its last retry fails', async () => {
    const { scheduler } = await startedScheduler();
    const undone: unknown[] = [];
    const trip = scheduler
      .workflow('trip')
      .step('book', [], () => sleep(700, '12A'), { undo: (_input, seat) => void undone.push(seat, elapsedMs()) })
      .step('pay', ['book'], () => Promise.reject(new Error('declined')), {
        retry: { maxAttempts: 2, initialMs: 2_000, jitterPercent: 0 },
      });
    await expect((await trip.submit(null)).result()).rejects.toThrow('declined');
    expect([...undone, elapsedMs(scheduler.now)]).toEqual(['12A', 2_700, 2_700]);
  });

  test('the seed decides jitter and run ids', async () => {
    const outcomeOf = async (seed: number): Promise<unknown[]> => {
      const { scheduler } = await startedScheduler({ seed });
      const task = scheduler.handle('task', (_: null, { attempt }) =>
        attempt < 3 ? Promise.reject(new Error('no')) : elapsedMs(),
      );
      const run = await task.submit(null);
      return [run.id, await run.result()];
    };
    const [first, again, other] = await Promise.all([outcomeOf(1), outcomeOf(1), outcomeOf(2)]);
    expect(again).toEqual(first);
    expect(other![1]).not.toBe(first![1]);
  });
});

describe('result()', () => {
  test('says why a run cannot start', async () => {
    const { scheduler } = await startedScheduler();
    const task = scheduler.handle('task', () => null);
    await task.pause();
    const run = await task.submit(null);
    await expect(run.result()).rejects.toThrow(
      `${run.id} is still PENDING after result() advanced the clock from ${START} to 2031-02-05T00:00:00.000Z: task task is paused`,
    );
  });

  test('warns, and then gives up, if timers keep the clock busy', async () => {
    const { scheduler, warnings } = await startedScheduler();
    const task = scheduler.handle('task', () => void setInterval(() => undefined, 1));
    await task.submit(null);
    const run = await task.submit(null, { delayMs: DAY_MS });
    await expect(run.result()).rejects.toThrow('call advance() first');
    expect(warnings).toEqual(['result-still-waiting']);
  });

  test('in a handler does not move the clock, and does not hold it', async () => {
    const { scheduler } = await startedScheduler({ stuckAfterMs: 1e9 });
    const child = scheduler.handle('child', () => elapsedMs());
    const parent = scheduler.handle('parent', async () => (await child.submit(null, { delayMs: 2_000 })).result());
    const run = await parent.submit(null);
    await scheduler.advance('1s');
    await sleep(20);
    expect([await run.state(), elapsedMs(scheduler.now)]).toEqual(['RUNNING', 1_000]);
    expect(await run.result()).toBe(2_000);
  });

  test('that is pending does not carry the clock past an advance', async () => {
    const { scheduler } = await startedScheduler();
    const run = await scheduler.handle('task', () => 'done').submit(null, { delayMs: 2_000 });
    const result = run.result();
    await scheduler.advance('1s');
    expect([await run.state(), elapsedMs(scheduler.now)]).toEqual(['PENDING', 1_000]);
    expect(await result).toBe('done');
  });
});

describe('reopen()', () => {
  test('keeps runs and keys across downtime', async () => {
    const { scheduler } = await startedScheduler();
    const define = (on: Scheduler) => on.handle('task', () => elapsedMs());
    const run = await define(scheduler).submit(null, { delayMs: 60_000, key: 'once' });
    const other = await scheduler.task('task').submit(null, { delayMs: 60_000 });
    expect(() => scheduler.reopen()).toThrow('still open');
    await scheduler.close();

    const next = scheduler.reopen();
    const task = define(next);
    await next.advanceTo('2030-01-01T03:00Z');
    await next.start();
    expect(await task.submit(null, { key: 'once' })).toMatchObject({ id: run.id, isDuplicate: true });
    expect((await task.submit(null)).id).not.toBe(other.id);
    expect(Math.floor((await next.run<number>(run.id).result()) / 60_000)).toBe(180);
    await next.close();
  });
});

describe('bad input', () => {
  test.each([
    [{ now: 'tomorrow' }, "now: 'tomorrow' is not a time"],
    [{ now: 0 }, 'now: 0 is not a time from 1971'],
    [{ seed: 1.5 }, 'seed: expected a whole number'],
    [{ ioWaitMs: -1 }, 'ioWaitMs: expected a whole number'],
    [{ config: 'n1.yaml' }, 'remove config'],
  ])('%o is refused', (settings, message) => {
    expect(() => new TestScheduler(settings as object)).toThrow(message);
  });

  test('the clock does not move for an invalid request', async () => {
    const { scheduler } = await startedScheduler();
    for (const duration of ['soon', -1, NaN, undefined])
      await expect(scheduler.advance(duration!)).rejects.toThrow('is not a duration');
    await expect(scheduler.advance('9999999d')).rejects.toThrow('beyond the year');
    await expect(scheduler.advanceTo('2029-01-01')).rejects.toThrow(`before the current time, ${START}`);
    const task = scheduler.handle('task', () => scheduler.advance('1s'), { retry: { maxAttempts: 1 } });
    await expect((await task.submit(null)).result()).rejects.toThrow('a handler cannot move the clock');
    expect(scheduler.now.toISOString()).toBe(START);
  });
});

test('takes the settings and the shared definitions of an application that connects by URL', async () => {
  const log = vi.fn();
  const scheduler = new TestScheduler({ url: 'http://127.0.0.1:1', token: 'unused', log });
  onTestFinished(() => scheduler.close());
  const double = defineTask<number, number>('double');
  scheduler.handle(double, (n) => 2 * n);
  await scheduler.start();
  expect(await (await scheduler.task(double).submit(2)).result()).toBe(4);
  expect(log.mock.calls.filter(([level]) => level === 'warn')).toEqual([]);
});

test.each([
  [new Error('socket hang up'), [undefined]],
  [new PermanentFailure('declined'), []],
])('a workflow step that throws %s gets the compensations %j', async (error, expected) => {
  const { scheduler } = await startedScheduler();
  const undone: unknown[] = [];
  const undo = (_input: unknown, result: unknown) => void undone.push(result);
  const trip = scheduler.workflow('trip').step('charge', [], () => Promise.reject(error), { undo });
  await expect((await trip.submit(null)).result()).rejects.toThrow(error.message);
  expect(undone).toEqual(expected);
});
