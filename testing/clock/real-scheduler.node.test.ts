import { execFileSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { PermanentFailure, type Run, type Scheduler } from '../../tasks/index.js';
import { testScheduler } from '../../tasks/open-schedulers.fixture.js';
import { startedScheduler } from './test-scheduler.fixture.js';

/** Uses each feature in turn, and returns everything that the application saw. Run ids differ, so they are left out. */
async function application(scheduler: Scheduler): Promise<unknown[]> {
  const seen: unknown[] = [];
  for (const event of ['completed', 'retrying', 'failed'] as const)
    scheduler.on(event, ({ task, attempt, outcome, result, error }) =>
      seen.push([event, task, attempt, outcome, result, error?.message]),
    );
  const finish = async (submitted: Promise<Run<unknown>>): Promise<void> => {
    const run = await submitted;
    const outcome = await run.result().catch(({ message }: Error) => message.replaceAll(run.id, 'ID'));
    seen.push([outcome, await run.state(), run.isDuplicate, (await run.progress())?.value]);
  };
  const once = { retry: { maxAttempts: 1 } };

  const echo = scheduler.handle('echo', (input: unknown) => input);
  const flaky = scheduler.handle(
    'flaky',
    (_: null, { attempt, checkpoint, progress }) => {
      progress(attempt);
      if (attempt < 3) throw new Error('busy');
      return checkpoint;
    },
    { retry: { initialMs: 5 } },
  );
  const hopeless = scheduler.handle('hopeless', () => Promise.reject(new PermanentFailure('gone')));
  const slow = scheduler.handle('slow', (_: null, { signal }) => sleep(60_000, null, { signal }), {
    ...once,
    timeoutMs: 100,
  });
  const trip = scheduler
    .workflow('trip')
    .step('book', [], () => '12A', { undo: (_input, seat) => `released ${seat}` })
    .step('pay', ['book'], () => Promise.reject(new Error('declined')), once);

  await finish(echo.submit(new Map([[1n, new Date(5)]]), { key: 'k', delayMs: 10 }));
  await finish(echo.submit('ignored', { key: 'k' }));
  await finish(flaky.submit(null));
  await finish(hopeless.submit(null));
  await finish(slow.submit(null));
  await finish(trip.submit(null));
  await echo.schedule('yearly', { cron: '0 0 29 2 *' }, 'tick');
  await finish(scheduler.schedules.run('yearly'));
  await echo.pause();
  const paused = await echo.submit('never');
  seen.push(await paused.heldBack(), await paused.cancel());
  await finish(Promise.resolve(paused));
  const failed: string[] = [];
  for await (const { task } of scheduler.runs({ state: 'FAILED' })) failed.push(task);
  seen.push(failed.sort());
  return seen;
}

test('an application sees the same on a test scheduler as on a real one', async () => {
  const { scheduler: real } = testScheduler();
  await real.start();
  const expected = await application(real);
  expect(expected.length).toBeGreaterThan(15);
  expect(await application((await startedScheduler()).scheduler)).toEqual(expected);
});

test('the CommonJS build works under node:test, and an open scheduler lets the process exit', () => {
  const program = `
    const { setTimeout: sleep } = require('node:timers/promises');
    const { TestScheduler } = require('orrery/testing');
    require('node:test').test('sleeps', async () => {
      const scheduler = new TestScheduler({ now: '2030-01-01T00:00Z' });
      const task = scheduler.handle('task', () => (setInterval(() => {}, 1e6), sleep(50_000)).then(() => new Date()));
      await scheduler.start();
      console.log(await (await task.submit(null)).result());
    });`;
  const args = ['--no-experimental-require-module', '-e', program];
  expect(execFileSync(process.execPath, args, { encoding: 'utf8', timeout: 120_000 })).toContain(
    '2030-01-01T00:00:50.000Z',
  );
});
