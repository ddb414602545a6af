import { expect, test, vi } from 'vitest';
import { PermanentFailure, type DurableContext } from '../../tasks/index.js';
import { fail } from '../durable/trial.fixture.js';
import { reasonOf, startedShop } from './shop.fixture.js';

type Steps = Record<'charge' | 'chargeInChild' | 'ship', (continues?: boolean) => Promise<unknown>>;

/** The provider charges, loses every response, and sends its webhook before the refund. */
async function suspected(order: (run: DurableContext, steps: Steps) => Promise<unknown>) {
  const shop = await startedShop();
  const { scheduler, act } = shop;
  const charge = (run: DurableContext) =>
    run
      .step('charge', (step) => act('charge')(step).then(() => fail('hang up')), { undo: act('refund') })
      .catch(() => 'unknown');
  const pay = scheduler.durable('pay', async (continues: boolean | null, run): Promise<unknown> => {
    if (continues === null) return null;
    await charge(run);
    return continues && run.continueAsNew(null);
  });
  const body = (_input: null, run: DurableContext) =>
    order(run, {
      charge: () => charge(run),
      chargeInChild: (continues = false) => run.call('pay', pay, continues),
      ship: () => run.step('ship', act('ship'), { undo: 'impossible' }),
    });
  const run = await scheduler.durable('order', body).submit(null);
  await scheduler.advance('2s').then(() => run.signal('settled', true));
  expect(await reasonOf(run)).toContain('may be about work of');
  return { ...shop, run };
}

test('a retry does not believe the webhook of a charge that a child has refunded', async () => {
  const { run } = await suspected(async (run, { chargeInChild, ship }) => {
    await chargeInChild();
    await run.waitFor('settled').then(ship);
  });
  await expect(run.retry()).rejects.toThrow('a signal from that time may be about work that was undone');
});

test('a retry does not refund a charge whose webhook has started the shipment', async () => {
  const { run, endOf } = await suspected(async (run, { charge, ship }) => {
    const charging = charge();
    await run.waitFor('settled').then(ship);
    await charging;
  });
  expect(await endOf(await run.retry())).toBe('FAILED charge ship');
});

test('a parent doubts the webhook of a charge that its child has refunded before continuing as new', async () => {
  await suspected((run, { chargeInChild, ship }) => chargeInChild(true).then(() => run.waitFor('settled').then(ship)));
});

test.each([
  ['2s', /a signal from that time may be about work that was undone/],
  ['1h', /^SUCCEEDED charge refund ship$/],
])(
  'a retry judges a signal %s after the call of a child that has failed and refunded by its time',
  async (wait, end) => {
    const { scheduler, act, endOf } = await startedShop();
    const mail = vi.fn().mockRejectedValueOnce(new PermanentFailure('down'));
    const pay = scheduler.durable('pay', (_input: null, run) =>
      run.step('charge', (step) => act('charge')(step).then(() => fail('hang up')), { undo: act('refund') }),
    );
    const order = scheduler.durable('order', async (_input: null, run) => {
      await run.undoSignal('paid', act('refund signal'));
      await run.call('pay', pay, null).catch(() => undefined);
      await run.waitFor('paid');
      await run.step('ship', act('ship'), { undo: 'impossible' });
      await run.step('mail', mail);
    });
    const run = await order.submit(null);
    await scheduler.advance(wait).then(() => run.signal('paid', true));
    await reasonOf(run);
    expect(await run.retry().then(endOf, String)).toMatch(end);
  },
);
