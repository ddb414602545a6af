import { expect, test, vi } from 'vitest';
import { ONCE } from '../durable/trial.fixture.js';
import { reasonOf, startedShop } from './shop.fixture.js';

const DAY = { ms: 86_400_000 };

test('a harmless reminder that was in flight when the payment came does not refuse the retry', async () => {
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
  expect(await endOf(await run.retry())).toBe('SUCCEEDED ship remind');
});

test('a refusal offers keepOthers for a signal if that is enough', async () => {
  const { scheduler, act, endOf } = await startedShop();
  const response = vi.fn().mockRejectedValueOnce(new Error('socket hang up'));
  const order = scheduler.durable('order', async (_input: null, run) => {
    const later = run.sleep('day', DAY);
    await run.step('lookup', () => Promise.reject(new Error('down')), ONCE).catch(() => undefined);
    await Promise.race([run.waitFor('paid'), later]);
    await run.step('ship', (context) => act('ship')(context).then(response), { undo: 'impossible', ...ONCE });
  });
  const run = await order.submitWithSignal(null, { name: 'paid', payload: 1 }, { key: 'o' });
  await reasonOf(run);
  await expect(run.retry()).rejects.toThrow(/^[^.]*"paid", "ship" came after/);
  expect(await endOf(await run.retry({ keepOthers: true }))).toBe('SUCCEEDED ship');
});
