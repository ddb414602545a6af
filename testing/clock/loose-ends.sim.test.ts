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
  expect(await reasonOf(await first.retry({ keepOthers: true }))).toContain('did not reach step "ship"');
});

describe('a webhook from before a refund ships nothing', () => {
  test.each(['wins a race', 'follows a failed child', 'follows a child that caught', 'follows continueAsNew'])(
    'if it %s',
    async (how) => {
      const { scheduler, act, endOf } = await startedShop();
      const lose = (...given: unknown[]) => act('charge', 2_000)(...given).then(() => fail('lost'));
      const charge = (run: DurableContext) =>
        run.step('charge', how === 'wins a race' ? act('charge') : lose, { ...ONCE, undo: act('refund') });
      const pay = scheduler.durable('pay', async (_input: null, run) => {
        await (how.includes('caught') ? charge(run).catch(String) : charge(run));
        await run.sleep('poll', { ms: 9_000 });
      });
      const order = scheduler.durable('order', async (isCharged: boolean, run): Promise<unknown> => {
        if (how === 'wins a race') await Promise.race([run.call('pay', pay, null), run.waitFor('paid')]);
        else {
          if (how.includes('child')) await run.call('pay', pay, null).catch(String);
          else if (!isCharged) return charge(run).catch(() => run.continueAsNew(true));
          await run.waitFor('paid');
        }
        return run.step('ship', act('ship'));
      });
      const run = await order.submit(false);
      await scheduler.advance('1s').then(() => run.signal('paid', true));
      expect([await endOf(run), await reasonOf(run)]).toEqual([
        'FAILED charge refund',
        expect.stringContaining('"paid"'),
      ]);
    },
  );
});

test.each([
  ['a signal', 'FAILED'],
  ['a sleep', 'SUCCEEDED'],
])('if %s stops a child that then refunds, the run ends as %s', async (winner, state) => {
  const { scheduler, act, endOf } = await startedShop();
  const pay = scheduler.durable('pay', (_input: null, run) =>
    run.step('charge', act('charge'), { undo: act('refund') }).then(() => run.waitFor('go')),
  );
  const order = scheduler.durable('order', (_input: null, run) =>
    Promise.race([run.call('pay', pay, null), run.waitFor('cancel'), run.sleep('end', { ms: 5_000 })]),
  );
  const run = await order.submit(null);
  // The charge's own webhook would have the same journal.
  if (winner === 'a signal') await scheduler.advance('1s').then(() => run.signal('cancel', true));
  expect(await endOf(run)).toBe(`${state} charge refund`);
});

test.each([
  [false, 'FAILED charge ship void refund'],
  [true, 'FAILED charge ship'],
])('a caught Promise.all does not silently void a paid label (continued: %s)', async (continues, end) => {
  const { scheduler, act, endOf } = await startedShop();
  const order = scheduler.durable('order', async (isPaid: boolean, run): Promise<unknown> => {
    if (!isPaid) await run.step('charge', act('charge'), { undo: act('refund') });
    if (!isPaid && continues) return run.continueAsNew(true);
    const mail = run.step('mail', () => delay(1_000).then(() => fail('down')), { ...ONCE, undo: 'harmless' });
    return Promise.all([run.step('ship', act('ship'), { undo: act('void') }), mail]).catch(String);
  });
  expect(await endOf(await order.submit(false))).toBe(end);
});

test('a run that was not compensated asks for no refund, and its retry takes the signal', async () => {
  const { scheduler, act } = await startedShop();
  let quote: unknown = new Response('5');
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.step('reserve', act('reserve'), { undo: act('release') });
    await run.step('quote', () => quote);
    return run.waitFor('paid');
  });
  const first = await order.submit(null);
  await reasonOf(first);
  const pay = () => first.signal('paid', 'e1', { key: 'e1' });
  await expect(pay()).rejects.toMatchObject({ code: 'uncompensated' });
  quote = 5;
  const retry = await first.retry();
  await pay();
  expect(await retry.result()).toBe('e1');
});

test('a step that catches a lost response and waits 30 s is refunded only after its late charge', async () => {
  const { scheduler, act, endOf } = await startedShop();
  const order = scheduler.durable('order', async (_input: null, run) => {
    const charge = (step: unknown) => (void act('charge', 25_000)(step), Promise.reject(new Error('timed out')));
    await run.step('charge', (step) => charge(step).catch(() => delay(30_000).then(() => 'unknown')), {
      undo: act('refund'),
    });
    await run.waitFor('paid');
  });
  const run = await order.submit(null);
  await scheduler.advance('1s').then(() => run.cancel());
  expect(await endOf(run)).toBe('CANCELLED charge refund');
});
