import { expect, test, vi } from 'vitest';
import { ONCE } from '../durable/trial.fixture.js';
import { reasonOf, startedShop } from './shop.fixture.js';

const DAY = { ms: 86_400_000 };

test('a refusal offers keepOthers for a payment that came while a reminder was in flight', async () => {
  const { scheduler, act, endOf } = await startedShop();
  const response = vi.fn().mockRejectedValueOnce(new Error('socket hang up'));
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.undoSignal('paid', act('refund'));
    const remind = async () => {
      for (;;) await run.step('remind', act('remind', 2_000), { undo: 'harmless' }).then(() => run.sleep('day', DAY));
    };
    await Promise.race([run.waitFor('paid'), remind()]);
    await run.step('ship', (context) => act('ship')(context).then(response), { undo: 'impossible', ...ONCE });
  });
  const run = await order.submit(null);
  await scheduler.advance(200);
  await run.signal('paid', 1, { key: 'e1' });
  expect(await reasonOf(run)).toContain('any effect of undoSignal "paid", step "ship" remains');
  await expect(run.retry()).rejects.toThrow(/^[^.]*"paid", "ship" came after/);
  expect(await endOf(await run.retry({ keepOthers: true }))).toBe('SUCCEEDED ship remind');
});

test('a retry is refused if the function may have refunded after a harmless check had lost a race', async () => {
  const { scheduler, act } = await startedShop();
  const notify = vi.fn().mockRejectedValueOnce(new Error('no mail server'));
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.step('charge', act('charge'));
    const verify = async () => {
      const check = run.step('fraud', act('check', 20_000), { undo: 'harmless' });
      await Promise.race([check, run.sleep('deadline', { ms: 1_000 })]);
      await run.step('refund', act('refund')).then(() => run.step('notify', notify, ONCE));
    };
    await Promise.all([verify(), run.sleep('pack', DAY).then(() => run.step('ship', act('ship')))]);
  });
  const run = await order.submit(null);
  await reasonOf(run);
  await expect(run.retry()).rejects.toThrow('"refund"');
});
