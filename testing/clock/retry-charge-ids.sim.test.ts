import { expect, test, vi } from 'vitest';
import { PermanentFailure, type DurableContext } from '../../tasks/index.js';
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

test.each([{}, { keepOthers: true }])(
  'a retry with %j is refused if a shipment may have used that id too',
  async (how) => {
    const { run } = await failedOrder(false);
    await expect(run.retry(how)).rejects.toThrow(
      '"ship" came after a call of run.uuid() or run.random(), or after the result',
    );
  },
);

const chargeId = (run: DurableContext, name = 'charge-id') =>
  run.step(name, (step) => step.idempotencyKey, { undo: 'harmless' });
const failsOnce = (error: Error) => vi.fn().mockRejectedValueOnce(error);
const ONCE = { retry: { maxAttempts: 1 } };

test('same:values keeps the id of a charge that stands, and replaces that of a refunded one', async () => {
  const { scheduler, act, endOf } = await startedShop();
  const [response, mail] = [failsOnce(new Error('hang up')), failsOnce(new PermanentFailure('down'))];
  const order = scheduler.durable('order', async (_input: null, run) => {
    const id = await chargeId(run);
    await run.step('charge', () => act('charge')({ idempotencyKey: id }), { undo: act('refund') });
    await run.step('ship', act('ship'), { undo: 'impossible' });
    const tipId = await chargeId(run, 'tip-id');
    const tip = () => act('tip')({ idempotencyKey: tipId }).then(response);
    await run.step('tip', tip, { undo: act('untip'), ...ONCE }).catch(() => undefined);
    await run.step('mail', mail);
  });
  const run = await order.submit(null);
  await reasonOf(run);
  await expect(run.retry({ keepOthers: true })).rejects.toThrow('same:values');
  expect(await endOf(await run.retry({ repeat: ['same:values'] }))).toBe('SUCCEEDED charge ship tip untip tip');
});

test('a child that has refunded itself gets a new id', async () => {
  const { scheduler, act, endOf } = await startedShop();
  const book = failsOnce(new PermanentFailure('down'));
  const payment = scheduler.durable('payment', async (idempotencyKey: string, run) => {
    await run.step('charge', () => act('charge')({ idempotencyKey }), { undo: act('refund') });
    await run.step('book', book);
  });
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.step('engrave', act('engrave'), { undo: 'impossible' });
    await run.call('pay', payment, await chargeId(run));
  });
  const run = await order.submit(null);
  expect(
    await reasonOf(run)
      .then(() => run.retry())
      .then(endOf),
  ).toBe('SUCCEEDED engrave charge refund charge');
});

test.each([[[]], [['reserve']]])(
  'a charge that the operator has refunded and named after %j gets a new id',
  async (first) => {
    const { scheduler, act, endOf } = await startedShop();
    const ship = failsOnce(new Error('hang up'));
    const charge = scheduler.handle('charge', (idempotencyKey: string) => act('charge')({ idempotencyKey }));
    const order = scheduler.durable('order', async (_input: null, run) => {
      for (const name of first) await run.step(name, () => undefined, { undo: () => undefined });
      await run.call('charge', charge, await chargeId(run), { undo: act('refund') });
      await run.step('ship', ship, { undo: 'impossible', ...ONCE });
    });
    const run = await order.submit(null);
    await reasonOf(run);
    const retry = await run.retry({ repeat: [...first, 'charge', 'ship'], keepOthers: true });
    expect(await endOf(retry)).toBe('SUCCEEDED charge charge');
  },
);

test.each([
  [false, {}, /^SUCCEEDED reserve charge release reserve$/],
  [true, {}, /same:values/],
  [true, { repeat: ['same:values'] }, /^SUCCEEDED reserve charge pack unpack release reserve pack$/],
])('a charge without an undo keeps its id in a compensated order; later undo: %s, %j', async (packs, how, end) => {
  const { scheduler, act, endOf } = await startedShop();
  const ship = failsOnce(new PermanentFailure('sold out'));
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.step('reserve', act('reserve'), { undo: act('release') });
    const idempotencyKey = await chargeId(run);
    await run.step('charge', () => act('charge')({ idempotencyKey }));
    if (packs) await run.step('pack', act('pack'), { undo: act('unpack') });
    await run.step('ship', ship);
  });
  const run = await order.submit(null);
  await reasonOf(run);
  expect(await run.retry({ keepOthers: true, ...how }).then(endOf, String)).toMatch(end);
});

test('a refunded charge gets a new id, although a later step stands', async () => {
  const { scheduler, act, endOf } = await startedShop();
  const ship = failsOnce(new PermanentFailure('sold out'));
  const order = scheduler.durable('order', async (_input: null, run) => {
    const idempotencyKey = await chargeId(run);
    await run.step('charge', () => act('charge')({ idempotencyKey }), { undo: act('refund') });
    await run.step('notify', act('notify')).then(() => run.step('ship', ship));
  });
  const run = await order.submit(null);
  await reasonOf(run);
  expect(await endOf(await run.retry({ keepOthers: true }))).toBe('SUCCEEDED charge notify refund charge');
});

test.each([
  ['a uuid', (run: DurableContext) => run.uuid()],
  ['the result of a harmless step', chargeId],
])('a retry is refused if a refunded charge may have %s from before continueAsNew as its key', async (_what, draw) => {
  const { scheduler, act, endOf } = await startedShop();
  const ship = failsOnce(new PermanentFailure('sold out'));
  const order = scheduler.durable('order', async ({ id, round }: { id: string; round: number }, run) => {
    if (round < 2) return run.continueAsNew({ id: round === 0 ? await draw(run) : id, round: round + 1 });
    await run.step('charge', act('charge'), { undo: act('refund') });
    return run.step('ship', ship);
  });
  const run = await order.submit({ id: '', round: 0 });
  await reasonOf(run);
  await expect(run.retry()).rejects.toThrow('a random value from before continueAsNew');
  expect(await endOf(await run.retry({ repeat: ['same:values'] }))).toBe('SUCCEEDED charge refund charge');
});
