import { describe, expect, test, vi } from 'vitest';
import { PermanentFailure, type DurableContext, type Run, type TaskRejected } from '../../tasks/index.js';
import { reasonOf, startedShop } from './shop.fixture.js';

/* A provider knows an order by its `run.id`, which a retry keeps. So that id must lead to the latest retry. */

describe.each(['payment', 'order', 'basket'])('after the retry of a %s, a webhook for run.id', (task) => {
  async function retried(failures: number) {
    const { scheduler } = await startedShop();
    const ids = new Set<string>();
    const charge = vi.fn();
    for (let count = 0; count < failures; count++) charge.mockRejectedValueOnce(new PermanentFailure('declined'));
    const payment = scheduler.durable('payment', async (_input: null, run: DurableContext) => {
      ids.add(run.id);
      await run.step('charge', charge);
      return (await run.waitFor('paid', { timeoutMs: 600_000 })) ?? 'found by polling';
    });
    const order = scheduler.durable('order', (_input: null, run) => run.call('pay', payment, null));
    scheduler.durable('basket', (_input: null, run) => run.call('order', order, null));
    let run: Run<unknown> = await scheduler.task(task).submit(null);
    for (let count = 0; count < failures; count++) run = await reasonOf(run).then(() => run.retry());
    const pay = (key = 'e1') =>
      scheduler
        .run([...ids][0]!)
        .signal('paid', key, { key })
        .then(
          () => 'accepted',
          (error: TaskRejected) => error.code,
        );
    return { scheduler, run, ids, pay };
  }

  test.each([1, 2])('reaches the retry after %i failures, once', async (failures) => {
    const { scheduler, run, ids, pay } = await retried(failures);
    await scheduler.advance('1s');
    expect([await pay(), await pay(), await run.result(), await pay()]).toEqual([
      'accepted',
      'accepted',
      'e1',
      'accepted',
    ]);
    expect(ids.size).toBe(1);
  });

  test('never asks for a refund once the retry exists, or has succeeded', async () => {
    const { scheduler, run, pay } = await retried(1);
    await run.result();
    for (const wait of ['1s', '10m', '23h', '1h', '1h', '2d']) {
      await scheduler.advance(wait);
      expect(['succeeded', 'unknown-run']).toContain(await pay(wait));
    }
  });
});

test('a webhook for a child that the retry has yet to call must be sent again', async () => {
  const { scheduler } = await startedShop();
  const charge = vi.fn().mockRejectedValueOnce(new PermanentFailure('declined'));
  const payment = scheduler.durable('payment', (_input: null, run) =>
    run.step('charge', charge).then(() => run.waitFor('paid')),
  );
  const order = scheduler.durable('order', (_input: null, run) => run.call('pay', payment, null));
  const failed = await order.submit(null);
  await reasonOf(failed);
  const [child] = await Array.fromAsync(scheduler.runs({ task: 'payment' }));
  await order.pause();
  const run = await failed.retry();
  await expect(scheduler.run(child!.id).signal('paid', 1)).rejects.toMatchObject({ code: 'unknown-run' });
  await order.resume().then(() => scheduler.advance('1s'));
  await scheduler.run(child!.id).signal('paid', 1);
  expect(await run.result()).toBe(1);
});
