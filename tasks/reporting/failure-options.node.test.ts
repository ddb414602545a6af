import { describe, expect, test } from 'vitest';
import type { RunFailure } from '../index.js';
import { BACKENDS, testScheduler } from '../open-schedulers.fixture.js';

const ONCE = { retry: { maxAttempts: 1 } };

describe.each(BACKENDS)('%s', (_name, settings) => {
  test('a failed task and a failed workflow are each reported once, and a retried attempt is not', async () => {
    const { scheduler } = testScheduler(await settings());
    const reported: RunFailure[] = [];
    scheduler.handle('page', (failure: RunFailure) => void reported.push(failure));
    const onFailure = { task: 'page' };
    const fail = (): never => {
      throw new Error('out of stock');
    };
    const order = scheduler.handle('order', fail, { retry: { maxAttempts: 2, initialMs: 1 }, onFailure });
    const ship = scheduler.workflow('ship', { onFailure }).step('pack', [], fail, ONCE);
    await scheduler.start();
    const runs = [await order.submit(null), await ship.submit(null)];
    await expect.poll(() => reported.length, { timeout: 30_000 }).toBe(2);
    expect(reported.toSorted((left, right) => left.task.localeCompare(right.task))).toMatchObject([
      {
        task: 'order',
        runId: runs[0]!.id,
        outcome: 'failed',
        attempts: 2,
        text: expect.stringContaining('out of stock'),
      },
      { task: 'ship', runId: runs[1]!.id, reason: expect.stringContaining('pack') },
    ]);
  });

  test('a schedule counts its failures since the last success', async () => {
    const { scheduler } = testScheduler(await settings());
    let isBroken = false;
    const report = scheduler.handle('report', () => (isBroken ? Promise.reject(new Error('no data')) : null), ONCE);
    await scheduler.start();
    await report.schedule('nightly', { cron: '0 0 29 2 *' }, null);
    const runTogether = async (count: number) => {
      const runs = await Promise.all(Array.from({ length: count }, () => scheduler.schedules.run('nightly')));
      await Promise.allSettled(runs.map((run) => run.result()));
      return (await scheduler.schedules.get('nightly'))!;
    };
    expect(await runTogether(0)).toMatchObject({ lastResult: undefined, consecutiveFailures: 0 });
    const { lastResult, lastSuccessAt } = await runTogether(1);
    expect(lastResult).toMatchObject({ state: 'SUCCEEDED', endedAt: lastSuccessAt, reason: '' });
    isBroken = true;
    expect(await runTogether(3)).toMatchObject({
      lastResult: { state: 'FAILED', reason: expect.stringContaining('no data') },
      lastSuccessAt,
      consecutiveFailures: 3,
    });
    isBroken = false;
    expect(await runTogether(1)).toMatchObject({ lastResult: { state: 'SUCCEEDED' }, consecutiveFailures: 0 });
  });
});

test.each([
  [{}, 'exactly one of task, http and shell, not 0'],
  [{ task: 'page', shell: 'true' }, 'exactly one of task, http and shell, not 2'],
  [{ url: 'https://example.org' }, 'url: there is no such option'],
])('onFailure: %j is rejected', (onFailure, message) => {
  expect(() => testScheduler().scheduler.task('order', { onFailure: onFailure as object })).toThrow(message);
});
