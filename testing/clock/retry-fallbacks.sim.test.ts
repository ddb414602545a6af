import { expect, test } from 'vitest';
import { PermanentFailure, type DurableContext } from '../../tasks/index.js';
import { fail } from '../durable/trial.fixture.js';
import { reasonOf, startedShop } from './shop.fixture.js';

/** An order that falls back on a second card. On the first day, the first card is declined and `end` fails. */
async function failedOrder(
  around: (run: DurableContext, pay: () => Promise<void>) => Promise<unknown>,
  hasUndo: boolean,
) {
  const shop = await startedShop();
  const { scheduler, act } = shop;
  const day = { isFirst: true };
  const laterOnly = (name: string) => (context: object) =>
    day.isFirst ? Promise.reject(new PermanentFailure('no')) : act(name)(context);
  const order = scheduler.durable('order', (_input: null, run) =>
    around(run, async () => {
      const options = hasUndo ? { undo: act('refund') } : {};
      await run.step('card', laterOnly('card'), options).catch(() => run.step('backup', act('backup'), options));
      if (hasUndo) await run.step('ship', act('ship'), { undo: 'impossible' });
      await run.step('end', laterOnly('end'));
    }),
  );
  const run = await order.submit(null);
  await reasonOf(run);
  day.isFirst = false;
  return { ...shop, run };
}

test.each([
  [[], 'SUCCEEDED backup ship end'],
  [['ship'], 'SUCCEEDED backup ship ship end'],
])('in a race with a deadline, keepOthers keeps the decline, with repeat: %j', async (repeat, end) => {
  const withDeadline = (run: DurableContext, pay: () => Promise<void>) =>
    Promise.race([pay(), run.sleep('deadline', { ms: 86_400_000 }).then(() => fail('late'))]);
  const { run, endOf } = await failedOrder(withDeadline, true);
  expect(await endOf(await run.retry({ keepOthers: true, repeat }))).toBe(end);
});

test('after the cut, keepOthers does not try a declined card again while its backup stands', async () => {
  const reserving = (run: DurableContext, pay: () => Promise<void>) =>
    run.step('reserve', () => undefined, { undo: () => undefined }).then(pay);
  const { run, endOf } = await failedOrder(reserving, false);
  await expect(run.retry({ keepOthers: true })).rejects.toThrow('"backup" may have replaced');
  // The operator has refunded the backup card.
  expect(await endOf(await run.retry({ keepOthers: true, repeat: ['backup'] }))).toBe('SUCCEEDED backup card end');
});

test('a retry does not go on to the backup card while the refund of the first charge is owed', async () => {
  const { scheduler, act, endOf } = await startedShop();
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.step('ship', act('ship'), { undo: 'impossible' });
    const charge = (step: object) => act('charge')(step).then(() => fail('hang up'));
    await run
      .step('charge', charge, { undo: act('refund'), retry: { maxAttempts: 1 } })
      .catch(() => run.step('backup', act('backup'), { undo: act('refund backup') }));
  });
  const run = await order.submit(null);
  await scheduler.advance('5s').then(() => run.cancel());
  await reasonOf(run);
  expect(await endOf(await run.retry())).toBe('SUCCEEDED ship charge refund backup');
});
