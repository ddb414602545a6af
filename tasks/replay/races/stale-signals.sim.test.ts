import { describe, expect, test } from 'vitest';
import { delay, fail } from '../../../testing/durable/trial.fixture.js';
import { at, ledgerOf, type Order, type Shop } from '../../../testing/durable/ledger.fixture.js';
import type { DurablePort } from '../port.js';
import { TestJournal } from '../port.fixture.js';

describe('a signal after a caught failure', () => {
  const paid = ({ run }: Shop) => run.waitFor('paid');
  const shipping =
    (pay: Order): Order =>
    (shop) =>
      pay(shop).then(() => shop.step('ship'));

  test.each<[string, Order]>([
    ['in the catch block', (shop) => shop.lostCharge().catch(() => paid(shop))],
    ['after another step', (shop) => shop.lostCharge().catch(() => shop.step('log').then(() => paid(shop)))],
    [
      'by a listener',
      (shop) => (shop.run.allowUnread('paid'), void paid(shop).then(String), shop.lostCharge().catch(String)),
    ],
    ['concurrently', (shop) => Promise.allSettled([shop.lostCharge(), paid(shop)])],
  ])('fails the run if it was sent before the compensation, and is read %s', async (_where, pay) => {
    expect(await ledgerOf(shipping(pay), { signals: [at('paid', 50)] })).toMatch(/^FAILED refund( log)?$/);
  });

  const mail = ({ run }: Shop) => run.step('mail', () => delay(200), { undo: 'harmless' });
  const retriedCharge = ({ run }: Shop) => run.step('charge', () => delay(100).then(() => fail('lost')), { undo() {} });
  const afterSleep = (shop: Shop) => shop.sleep(10).then(shop.lostCharge);

  test.each<[string, Order]>([
    ['after later attempts', (shop) => retriedCharge(shop).catch(() => paid(shop))],
    ['after a step with an undo', (shop) => shop.lostCharge().catch(() => mail(shop).then(() => paid(shop)))],
    ['after a slower step', (shop) => Promise.allSettled([shop.lostCharge(), mail(shop)]).then(() => paid(shop))],
    ['beside a helper that charges', (shop) => Promise.allSettled([afterSleep(shop), paid(shop)])],
    [
      'from a wait that was called first',
      async (shop) => {
        const payment = paid(shop);
        try {
          await afterSleep(shop);
        } catch {
          await payment;
        }
      },
    ],
  ])('fails the run if it was sent during the first attempt, and is read %s', async (_where, pay) => {
    expect(await ledgerOf(shipping(pay), { signals: [at('paid', 50)] })).toMatch(/^FAILED (refund)?$/);
  });

  test.each<[string, Order, number[]]>([
    ['was sent after the compensation', (shop) => shop.lostCharge().catch(() => paid(shop)), [31_000]],
    [
      'is the next input of a loop',
      (shop) =>
        paid(shop)
          .then(shop.lostCharge)
          .catch(() => paid(shop)),
      [0, 50],
    ],
  ])('fails nothing if it %s', async (_what, pay, times) => {
    const signals = times.map((atMs) => at('paid', atMs));
    expect(await ledgerOf(shipping(pay), { signals })).toBe('SUCCEEDED refund ship');
  });
});

test.each([
  [0, 'returned'],
  [500, 'failed'],
])("a signal dated 200 ms before the charge, with a worker's clock up to %i ms ahead: %s", async (leadMs, type) => {
  const body = { kind: 'signal', name: 'paid', value: true } as const;
  const subscribe: DurablePort['subscribe'] = (receive) => receive({ id: 'm1', sequence: 1, atMs: 800, body });
  const options = { undo() {}, retry: { maxAttempts: 1 } };
  const charge = () => Promise.reject(Object.assign(new Error('server error'), { status: 402 }));
  const outcome = await new TestJournal().execute(
    (run) => run.step('charge', charge, options).catch(() => run.waitFor('paid')),
    { leadMs, subscribe },
  );
  expect(outcome.type).toBe(type);
});
