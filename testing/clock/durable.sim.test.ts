import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import type { DurableContext } from '../../tasks/replay/context.js';
import type { TestSchedulerSettings } from './settings.js';
import { TestScheduler } from './test-scheduler.js';

const DAY_MS = 86_400_000;
const NOW = new Date('2030-01-01T00:00Z');

/** The clock must never wait for the engine. With this setting, such a wait would make the test time out. */
function open(settings: TestSchedulerSettings = {}): TestScheduler {
  const scheduler = new TestScheduler({ now: NOW, log: () => undefined, stuckAfterMs: 3_600_000, ...settings });
  onTestFinished(() => scheduler.close());
  return scheduler;
}

test('sleeps, backoffs and the timers of steps take only virtual time, and real I/O takes none', async () => {
  const scheduler = open();
  const task = scheduler.durable('slow', async (_input: null, run) => {
    const timesMs: number[] = [];
    const note = () => timesMs.push(+run.now() - +NOW);
    await run.sleep('trial', { ms: 3 * DAY_MS }).then(note);
    const retry = { initialMs: 500, jitterPercent: 0 };
    await run
      .step('flaky', ({ attempt }) => (attempt === 1 ? Promise.reject(new Error('busy')) : 1), { retry })
      .then(note);
    await Promise.all([
      run.step('timer', () => sleep(2_000)).then(note),
      run.step('file', async () => (await readFile(import.meta.filename)).length).then(note),
    ]);
    return timesMs.map((ms) => ms - 3 * DAY_MS);
  });
  await scheduler.start();
  expect(await (await task.submit(null)).result()).toEqual([0, 500, 500, 2_500]);
});

test('parents that wait for children and signals share one slot', async () => {
  const scheduler = open({ slots: 1 });
  const double = scheduler.handle('double', (value: number) => 2 * value);
  const parent = scheduler.durable('parent', async (_input: null, run) =>
    run.call('double', double, await run.waitFor<number>('value')),
  );
  await scheduler.start();
  const runs = [await parent.submit(null), await parent.submit(null)];
  await scheduler.advance('30d');
  await Promise.all(runs.map((run, index) => run.signal('value', index + 1)));
  expect(await Promise.all(runs.map((run) => run.result()))).toEqual([2, 4]);
});

test('result() names the step of a run that a deploy has paused, and a rollback resumes the run', async () => {
  const withStep = (name: string) => async (_input: null, run: DurableContext) => {
    await run.step(name, () => name);
    await run.sleep('nap', { ms: DAY_MS });
    return 'done';
  };
  const first = open();
  const task = first.durable('order', withStep('pay'));
  await first.start();
  const { id } = await task.submit(null);
  await first.advance('1h');
  await first.close();

  const second = first.reopen();
  second.durable('order', withStep('charge'));
  await second.start();
  await expect(second.run(id).result()).rejects.toThrow(
    'the journal has step "pay" next, but the function is at step "charge"',
  );
  await second.close();

  const third = second.reopen();
  onTestFinished(() => third.close());
  third.durable('order', withStep('pay'));
  await third.start();
  expect(await third.run(id).result()).toBe('done');
});

test('a long run that waits briefly is resumed without a replay, and leaves the memory during a long wait', async () => {
  const scheduler = open();
  let executions = 0;
  const task = scheduler.durable('loop', async (_input: null, run) => {
    executions++;
    for (let index = 0; index < 64; index++) await run.step('item', () => index);
    const votes: unknown[] = [];
    for (let index = 0; index < 3; index++) votes.push(await run.waitFor('vote', { timeoutMs: 1_000 }));
    await run.sleep('long', { ms: DAY_MS });
    return { votes: votes.filter(Boolean) };
  });
  await scheduler.start();
  const run = await task.submit(null);
  await scheduler.advance(1_500);
  await run.signal('vote', 'yes');
  await scheduler.advance('1h');
  expect(executions).toBe(1);
  expect([await run.result(), executions]).toEqual([{ votes: ['yes'] }, 2]);
});

test('a run that is only remembered by its key says that its outcome is gone', async () => {
  const scheduler = open({ history: { hours: 1 } });
  const task = scheduler.durable('check', async (isValid: boolean) =>
    isValid ? 'valid' : Promise.reject(new Error('invalid')),
  );
  await scheduler.start();
  const [valid, invalid] = [await task.submit(true, { key: 'a' }), await task.submit(false, { key: 'b' })];
  await scheduler.advance(2 * DAY_MS);
  await expect(valid.result()).rejects.toThrow('succeeded, but its result was not kept: the run has expired');
  await expect(invalid.result()).rejects.toThrow('failed: the reason is no longer stored');
});

test("a scheduled run's idempotency keys do not depend on when it was created", async () => {
  const keys: string[] = [];
  for (const delayMs of [0, 5_000]) {
    const scheduler = open();
    const bill = scheduler.durable('bill', (_input: null, run) =>
      run.step('charge', ({ idempotencyKey }) => keys.push(idempotencyKey)),
    );
    await scheduler.start();
    await bill.schedule('monthly', { cron: '0 0 15 * *' }, null);
    await scheduler.advance(delayMs);
    await scheduler.schedules.backfill('monthly', { from: new Date('2029-12-10'), to: new Date('2029-12-20') });
    await scheduler.advance(5_000);
    await scheduler.close();
  }
  expect(keys).toEqual([expect.any(String), keys[0]]);
});
