import { expect, test, vi } from 'vitest';
import type { Run } from '../../tasks/index.js';
import { reasonOf, startedShop } from './shop.fixture.js';

/* A retry must neither forget what an operator has reported, nor assume what only an operator can know. */

test.each([1, 2])(
  "a child's refund that was reported to a retry outlasts %i cancellations before the call",
  async (count) => {
    const { scheduler, act, endOf } = await startedShop();
    const ship = vi.fn().mockRejectedValueOnce(new Error('hang up'));
    const fulfil = scheduler.durable('fulfil', async (_input: null, run) => {
      await run.step('charge', act('charge'), { undo: act('refund') });
      await run.step('ship', ship, { undo: 'impossible', retry: { maxAttempts: 1 } });
    });
    const order = scheduler.durable('order', (_input: null, run) => run.call('fulfil', fulfil, null));
    let run: Run<unknown> = await order.submit(null);
    await reasonOf(run);
    for (let index = 0; index < count; index++) {
      await order.pause();
      run = await run.retry(index === 0 ? { repeat: ['fulfil > charge', 'fulfil > ship'], keepOthers: true } : {});
      await run.cancel().then(() => order.resume());
      await reasonOf(run);
    }
    expect(await endOf(await run.retry())).toBe('SUCCEEDED charge charge');
  },
);

test.each(['durable', 'workflow'])('a %s step that outlasted its compensation needs a person', async (kind) => {
  const { scheduler, act } = await startedShop();
  const [charge, undo] = [() => new Promise<void>(() => undefined), vi.fn(act('refund'))];
  const task =
    kind === 'durable'
      ? scheduler.durable('order', (_input: null, run) => run.step('charge', charge, { undo }))
      : scheduler.workflow('order').step('charge', [], charge, { undo });
  const run: Run<unknown> = await task.submit(null);
  await reasonOf(run);
  await expect(run.retry()).rejects.toThrow('"charge" was still running after its compensation');
  await reasonOf(await run.retry({ keepOthers: true }));
  expect(undo).toHaveBeenCalledTimes(2);
});
