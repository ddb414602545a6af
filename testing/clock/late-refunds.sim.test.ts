import { expect, test, vi } from 'vitest';
import { PermanentFailure } from '../../tasks/index.js';
import { delay } from '../durable/trial.fixture.js';
import { reasonOf, startedShop } from './shop.fixture.js';

/** Its first refund loses the connection, and reaches the provider 20 s later. */
async function shopWithLateRefund() {
  const shop = await startedShop();
  const refund = vi.fn(shop.act('refund')).mockImplementationOnce(() => {
    void delay(20_000).then(() => shop.ledger.push('late-refund'));
    return Promise.reject(new Error('socket hang up'));
  });
  const ship = vi.fn(shop.act('ship')).mockRejectedValueOnce(new PermanentFailure('sold out'));
  return { ...shop, refund, ship };
}

test.each([
  ['durable function', 5],
  ['durable function', 1],
  ['workflow', 5],
  ['workflow', 1],
])('the retry of a %s whose refund has %i attempts charges after a late refund', async (kind, maxAttempts) => {
  const { scheduler, act, endOf, ledger, refund, ship } = await shopWithLateRefund();
  const options = { undo: refund, undoOptions: { retry: { maxAttempts } } };
  const order =
    kind === 'workflow'
      ? scheduler.workflow('order').step('charge', [], act('charge'), options).step('ship', ['charge'], ship)
      : scheduler.durable('order', (_input: null, run) =>
          run.step('charge', act('charge'), options).then(() => run.step('ship', ship)),
        );
  let run = await order.submit(null);
  await reasonOf(run);
  if (maxAttempts === 1) await reasonOf((run = await run.retry()));
  expect(await endOf(await run.retry())).toMatch(/^SUCCEEDED charge .* charge ship$/);
  expect(ledger).toContain('late-refund');
});

test('a workflow ends only after its late refund, so that the order can be submitted again', async () => {
  const { scheduler, act, endOf, refund, ship } = await shopWithLateRefund();
  const order = scheduler
    .workflow('order')
    .step('charge', [], act('charge'), { undo: refund })
    .step('ship', ['charge'], ship);
  await reasonOf(await order.submit(null));
  expect(await endOf(await order.submit(null))).toBe('SUCCEEDED charge refund late-refund charge ship');
});

test('a backup card is charged after a late refund', async () => {
  const { scheduler, act, endOf, refund } = await shopWithLateRefund();
  const order = scheduler.durable('order', (_input: null, run) =>
    run
      .step('charge', () => Promise.reject(new Error('lost')), { undo: refund, undoOptions: { retry: {} } })
      .catch(() => run.step('backup', act('backup'))),
  );
  expect(await endOf(await order.submit(null))).toBe('SUCCEEDED late-refund refund backup');
});

test('a refund that the provider has rejected is retried without that wait', async () => {
  const { scheduler, act, ledger } = await startedShop();
  const refund = vi.fn(act('refund')).mockRejectedValueOnce(Object.assign(new Error('slow down'), { status: 429 }));
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.step('charge', act('charge'), { undo: refund });
    throw new Error('sold out');
  });
  await order.submit(null);
  await scheduler.advance('5s');
  expect(ledger).toEqual(['charge', 'refund']);
});
