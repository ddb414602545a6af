import { describe, expect, onTestFinished, test } from 'vitest';
import { PermanentFailure } from '../../tasks/index.js';
import { delay, fail } from '../durable/trial.fixture.js';
import { deployed } from './deploys.fixture.js';
import { reasonOf, startedShop } from './shop.fixture.js';

const decline = () => Promise.reject(new PermanentFailure('declined'));
const FINAL = { undo: 'impossible', retry: { maxAttempts: 3, initialMs: 10_000 } } as const;

describe.each(['step', 'sub-workflow', 'fan-out'])("a workflow's point of no return in a %s", (shape) => {
  /** `faults` names what goes wrong. A test can change it before a retry. */
  async function submitOrder(...given: string[]) {
    const shop = await startedShop({ history: {} });
    const { scheduler, act } = shop;
    const faults = new Set(given);
    const ship = async (...args: unknown[]) => {
      if (faults.has('declined')) await decline();
      if (faults.has('unsent')) fail('socket hang up');
      await act('ship', faults.has('slow') ? 5_000 : 0)(...args);
      if (faults.has('lost')) fail('socket hang up');
    };
    const charge = (...args: unknown[]) => act('charge')(...args).then(() => [1]);
    const mail = () => (faults.has('no mail') ? decline() : delay(1));
    const parcel = scheduler.workflow<unknown>('parcel').step('send', [], ship, FINAL);
    const order = scheduler.workflow('order').step('charge', [], charge, { undo: act('refund') });
    if (shape === 'step') order.step('ship', ['charge'], ship, FINAL);
    else if (shape === 'fan-out') order.eachWorkflow('ship', 'charge', parcel);
    else order.workflow('ship', ['charge'], parcel);
    return { ...shop, faults, run: await order.step('mail', ['ship' as never], mail).submit(null) };
  }

  test.each([
    ['lost', 'FAILED charge ship'],
    ['no mail', 'FAILED charge ship'],
    ['declined', 'FAILED charge refund'],
  ])('ends after "%s" as %s', async (fault, end) => {
    const { run, endOf } = await submitOrder(fault);
    expect(await endOf(run)).toBe(end);
    expect((await reasonOf(run)).includes('the run was not compensated')).toBe(fault !== 'declined');
  });

  test.each(['lost', 'slow'])('is not refunded if it is cancelled during a %s shipment', async (fault) => {
    const { scheduler, run, endOf } = await submitOrder(fault);
    await scheduler.advance(1_000).then(() => run.cancel());
    expect(await endOf(run)).toBe('CANCELLED charge ship');
  });

  test('is finished by a retry, with the same key', async () => {
    const { run, endOf, faults } = await submitOrder('lost');
    await endOf(run).then(() => faults.clear());
    expect(await endOf(await run.retry())).toBe('SUCCEEDED charge ship');
  });

  test('is refunded by a retry whose shipment is declined, once the operator has ruled out the first', async () => {
    const { run, endOf, faults } = await submitOrder('unsent');
    await endOf(run).then(() => faults.add('declined'));
    expect(await endOf(await run.retry({ repeat: ['ship'], keepOthers: true }))).toBe('FAILED charge refund');
  });

  test('is not refunded by a retry whose shipment is declined', async () => {
    const { run, endOf, faults } = await submitOrder('lost');
    await endOf(run).then(() => faults.add('declined'));
    expect(await endOf(await run.retry())).toBe('FAILED charge ship');
  });
});

test.each([
  ['charge', 'CANCELLED charge refund'],
  ['ship', 'SUCCEEDED charge ship'],
])('a workflow that is cancelled during %s ends as %s', async (step, end) => {
  const { scheduler, act, endOf } = await startedShop();
  const run = await scheduler
    .workflow('order')
    .step('charge', [], act('charge', 5_000), { undo: act('refund') })
    .step('ship', ['charge'], act('ship', 5_000), FINAL)
    .submit(null);
  await scheduler.advance(step === 'charge' ? 1_000 : 7_000).then(() => run.cancel());
  expect(await endOf(run)).toBe(end);
});

test('a cancellation after a shutdown during the shipment does not refund it', async () => {
  const { scheduler, act, ledger } = await startedShop();
  const register = (on: typeof scheduler) =>
    on
      .workflow('order')
      .step('charge', [], act('charge'), { undo: act('refund') })
      .step('ship', ['charge'], (...given) => act('ship')(...given).then(() => delay(50_000, given[2].signal)), FINAL);
  const { id } = await register(scheduler).submit(null);
  await scheduler.advance(1_000);
  await scheduler.close({ graceMs: 0 });
  const next = scheduler.reopen();
  onTestFinished(() => next.close());
  register(next);
  await next.start();
  await next.run(id).cancel();
  await next.advance('5m');
  expect([await next.run(id).state(), ...ledger]).toEqual(['CANCELLED', 'charge', 'ship']);
});

test('a deadline during the shipment does not refund it', async () => {
  const { scheduler, act, endOf } = await startedShop();
  const order = scheduler
    .workflow('order', { timeoutMs: 2_000 })
    .step('charge', [], act('charge'), { undo: act('refund') })
    .step('ship', ['charge'], act('ship', 5_000), FINAL);
  expect(await endOf(await order.submit(null))).toBe('FAILED charge ship');
});

test('a point of no return takes no undoOptions', async () => {
  const { scheduler } = await startedShop();
  expect(() => scheduler.workflow('order').step('ship', [], decline, { ...FINAL, undoOptions: {} })).toThrow(
    'undoOptions: has no effect',
  );
});

test.each([
  ['succeeds', 'FAILED ship'],
  ['is declined', 'FAILED refund'],
])('an onFailure step waits for a concurrent shipment that %s', async (how, end) => {
  const { scheduler, act, endOf } = await startedShop();
  const order = scheduler
    .workflow('order')
    .step('ship', [], how === 'succeeds' ? act('ship', 5_000) : () => delay(5_000).then(decline), FINAL)
    .step('invoice', [], () => delay(1_000).then(decline))
    .onFailure('refund', ['invoice'], act('refund'));
  expect(await endOf(await order.submit(null))).toBe(end);
});

test('an onFailure step does not follow a shipment whose result is no list', async () => {
  const { scheduler, act, endOf } = await startedShop();
  const order = scheduler
    .workflow('order')
    .step('ship', [], act('ship') as () => Promise<never>, FINAL)
    .each('mail', 'ship', act('mail'))
    .onFailure('refund', ['mail'], act('refund'));
  expect(await endOf(await order.submit(null))).toBe('FAILED ship');
});

test('an empty list of shipments is no point of no return', async () => {
  const { scheduler, act, endOf } = await startedShop();
  const order = scheduler
    .workflow('order')
    .step('charge', [], (...given) => act('charge')(...given).then(() => []), { undo: act('refund') })
    .each('ship', 'charge', act('ship'), FINAL)
    .step('licence', ['ship'], decline);
  expect(await endOf(await order.submit(null))).toBe('FAILED charge refund');
});

test('a charge in doubt after the shipment keeps its key through two retries', async () => {
  const { scheduler, act, endOf } = await startedShop({ history: {} });
  let lostResponses = 2;
  const charge = (...given: unknown[]) =>
    act('charge')(...given).then(() => lostResponses-- > 0 && fail('no response'));
  const first = await scheduler
    .workflow('order')
    .step('ship', [], act('ship'), FINAL)
    .step('charge', ['ship'], charge, { undo: act('refund'), retry: { maxAttempts: 1 } })
    .submit(null);
  const second = await endOf(first).then(() => first.retry());
  expect(await endOf(second)).toBe('FAILED ship charge');
  expect(await endOf(await second.retry())).toBe('SUCCEEDED ship charge');
});

test('a run without the point of no return that a deploy has added pauses before its shipment', async () => {
  const { scheduler, act, ledger } = await startedShop();
  const register = (on: typeof scheduler, options: object) =>
    on
      .workflow('order')
      .step('charge', [], act('charge'), { undo: act('refund') })
      .step('ship', ['charge'], act('ship'), options)
      .step('mail', ['ship'], decline);
  await register(scheduler, {}).submit(null, { delayMs: 1_000 });
  await (await deployed(scheduler, (on) => register(on, FINAL))).advance('1m');
  expect(ledger).toEqual([]);
});

test.each([
  [1, 'CANCELLED charge refund'],
  [2, 'CANCELLED charge'],
])('a workflow that is cancelled before attempt %i of its shipment is declined ends as %s', async (last, end) => {
  const { scheduler, act, endOf } = await startedShop();
  let attempts = 0;
  const ship = () => (++attempts < last ? fail('socket hang up') : delay(20_000).then(decline));
  const order = scheduler.workflow('order').step('charge', [], act('charge'), { undo: act('refund') });
  const run = await order.step('ship', ['charge'], ship, FINAL).submit(null);
  await scheduler.advance('15s');
  await run.cancel();
  expect([await endOf(run), attempts]).toEqual([end, last]);
});
