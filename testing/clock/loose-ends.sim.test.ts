import { describe, expect, test } from 'vitest';
import { PermanentFailure, type DurableContext } from '../../tasks/index.js';
import { delay, fail, ONCE } from '../durable/trial.fixture.js';
import { reasonOf, startedShop } from './shop.fixture.js';

describe('an unsuccessful run names a payment that it has read', () => {
  const accept = (run: DurableContext) => run.step('accept', () => null, { undo: () => 0 });

  test.each<[string, (run: DurableContext) => Promise<unknown>]>([
    ['before its step could start', accept],
    ['in a sleep', (run) => run.sleep('settle', { ms: 9_000 }).then(() => accept(run))],
  ])('in a loser that was stopped %s', async (_where, act) => {
    const { scheduler } = await startedShop();
    const order = scheduler.durable('order', async (_input: null, run) => {
      const takePayment = async () => void (await run.waitFor('paid'), await act(run));
      await run.step('reserve', () => delay(5_000), { undo: () => 0 });
      await Promise.race([takePayment(), run.waitFor('cancel').then(() => fail('cancelled'))]);
    });
    const run = await order.submit(null);
    for (const name of ['paid', 'cancel']) await scheduler.advance('1s').then(() => run.signal(name, true));
    expect(await reasonOf(run)).toMatch(/cancelled; it has not read signal "paid"$/);
  });

  test.each([true, false])('only if the child that it was for had not started: %s', async (isQueued) => {
    const { scheduler } = await startedShop();
    const fulfil = scheduler.durable('fulfil', (_payment: unknown, run) => accept(run).then(() => run.waitFor('go')));
    const order = scheduler.durable('order', async (_input: null, run) =>
      run.call('fulfil', fulfil, await run.waitFor('paid')),
    );
    if (isQueued) await fulfil.pause();
    const run = await order.submitWithSignal(null, { name: 'paid', payload: true }, { key: 'o1' });
    await scheduler.advance('1m').then(() => run.cancel());
    expect((await reasonOf(run)).includes('signal "paid"')).toBe(isQueued);
  });
});

test('a retry that is cancelled before it starts compensates the steps that it has kept', async () => {
  const { scheduler, act, endOf } = await startedShop();
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.step('charge', act('charge'), { undo: act('refund') });
    await run.step('quote', () => new Response('5'));
  });
  const first = await order.submit(null);
  expect(await endOf(first)).toBe('FAILED charge');
  await order.pause();
  const retry = await first.retry();
  await retry.cancel();
  await order.resume();
  expect(await endOf(retry)).toBe('CANCELLED charge refund');
});

test('a retry that fails early names the shipment of the first run', async () => {
  const { scheduler } = await startedShop();
  let isDeclined = false;
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.step('charge', () => isDeclined && Promise.reject(new PermanentFailure('no')), { undo: () => 0 });
    await run.step('ship', () => fail('lost'), ONCE);
  });
  const first = await order.submit(null);
  await reasonOf(first);
  isDeclined = true;
  expect(await reasonOf(await first.retry({ keepOthers: true }))).toContain('step "ship" has no undo');
});
