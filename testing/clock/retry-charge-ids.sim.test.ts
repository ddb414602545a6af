import { expect, test } from 'vitest';
import { PermanentFailure } from '../../tasks/index.js';
import { reasonOf, startedShop } from './shop.fixture.js';

/** Follows the manual's recipe for an id that a child and its compensation share. The run is not compensated. */
async function failedOrder(chargesOnDispatch: boolean) {
  const shop = await startedShop();
  const { scheduler, act } = shop;
  const provider = { losesResponses: true };
  const charge = scheduler.handle('charge', async (idempotencyKey: string) => {
    await act('charge')({ idempotencyKey });
    if (provider.losesResponses) throw new Error('socket hang up');
  });
  const order = scheduler.durable('order', async (_input: null, run) => {
    const ship = () => run.step('ship', act('ship'), { undo: 'impossible' });
    if (chargesOnDispatch) await ship();
    const id = await run.step('charge-id', (step) => step.idempotencyKey, { undo: 'harmless' });
    if (!chargesOnDispatch) await ship();
    await run
      .call('charge', charge, id, { undo: act('refund') })
      .catch(() => run.step('backup', () => Promise.reject(new PermanentFailure('declined'))));
  });
  const run = await order.submit(null);
  await reasonOf(run);
  provider.losesResponses = false;
  return { ...shop, run };
}

test('a retry does not charge with the id of a refunded charge', async () => {
  const { run, endOf } = await failedOrder(true);
  expect(await endOf(await run.retry())).toBe('SUCCEEDED ship charge refund charge');
});

test('a retry is refused if a shipment may have used that id too', async () => {
  const { run, endOf } = await failedOrder(false);
  await expect(run.retry()).rejects.toThrow('"ship" came after');
  expect(await endOf(await run.retry({ keepOthers: true }))).toBe('SUCCEEDED ship charge refund charge');
});
