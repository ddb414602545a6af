import { expect, test } from 'vitest';
import { PermanentFailure, TaskRejected } from '../../tasks/index.js';
import { delay, fail, ONCE } from '../durable/trial.fixture.js';
import { reasonOf, startedShop } from './shop.fixture.js';

/** The manual's prepaid order and its webhook handler. Each name in `down` makes that step fail. */
async function prepaidShop(...names: string[]) {
  const shop = await startedShop();
  const { scheduler, act, ledger } = shop;
  const down = new Set(names);
  const work = (name: string) => (step: unknown) =>
    down.has(name) ? delay(1_000).then(() => Promise.reject(new PermanentFailure('no'))) : act(name, 1_000)(step);
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.undoSignal<string>('paid', (id, step) => (down.has(id) ? fail('down') : act(`refund-${id}`)(step)), ONCE);
    await run.step('reserve', work('reserve'), { undo: () => delay(1_000) });
    await run.waitFor('paid');
    await run.sleep('pack', { ms: 1_000 });
    await run.step('ship', work('ship'), { undo: 'impossible' });
  });
  const pay = (key: string) =>
    order.submitWithSignal(null, { name: 'paid', payload: key, key }, { key: 'o1' }).catch((error: unknown) => {
      if (!(error instanceof TaskRejected) || error.code !== 'ended') throw error;
      ledger.push(`refund-${key}`);
    });
  return { ...shop, order, pay, down, submit: () => order.submit(null, { key: 'o1' }) };
}

test.each([0, 500, 1_500].flatMap((paidMs) => [-1, 0, 1, 400].map((laterMs) => [paidMs, laterMs] as const)))(
  'a payment after %i ms is refunded once if the order is cancelled %i ms later',
  async (paidMs, laterMs) => {
    const { scheduler, ledger, endOf, pay, submit } = await prepaidShop();
    const run = await submit();
    await scheduler.advance(paidMs);
    if (laterMs > 0) await pay('e1').then(() => scheduler.advance(laterMs).then(() => run.cancel()));
    else await Promise.all(laterMs < 0 ? [run.cancel(), pay('e1')] : [pay('e1'), run.cancel()]);
    expect(await endOf(run)).toMatch(/^CANCELLED/);
    expect(ledger.filter((entry) => entry !== 'reserve')).toEqual(['refund-e1']);
    expect(await reasonOf(run)).not.toContain('has not read');
  },
);

test('a payment is refunded if the order is cancelled before any worker has started it', async () => {
  const { order, endOf, pay, submit } = await prepaidShop();
  await order.pause().then(() => pay('e1'));
  const run = await submit();
  await run.cancel().then(() => order.resume());
  expect(await endOf(run)).toBe('CANCELLED refund-e1');
});

test.each([
  ['reserve', 'FAILED refund-e1 refund-e2'],
  ['ship', 'FAILED reserve refund-e1 refund-e2'],
])('every payment is refunded if %s fails, and the retry gets none of them', async (step, end) => {
  const { scheduler, endOf, pay, submit, down, ledger } = await prepaidShop(step);
  await pay('e1').then(() => scheduler.advance(100).then(() => pay('e2')));
  const run = await submit();
  expect(await endOf(run)).toBe(end);
  down.clear();
  await expect(run.retry()).rejects.toThrow('paid');
  const retry = await run.retry({ fresh: true });
  await scheduler.advance('1m');
  expect(ledger).not.toContain('ship');
  await retry.signal('paid', 'e3', { key: 'e3' });
  expect(await endOf(retry)).toMatch(/^SUCCEEDED .*refund-e2 reserve ship$/);
});

test('the retry of a failed refund makes the remaining refunds', async () => {
  const { endOf, pay, submit, down } = await prepaidShop('ship', 'e2');
  await pay('e1').then(() => pay('e2'));
  const run = await submit();
  expect(await endOf(run)).toBe('FAILED reserve refund-e1');
  down.clear();
  expect(await endOf(await run.retry())).toBe('FAILED reserve refund-e1 refund-e2');
});

test('a shipped order is not refunded, even if it was paid twice', async () => {
  const { endOf, pay, submit } = await prepaidShop();
  await pay('e1').then(() => pay('e2'));
  const run = await submit();
  expect(await endOf(run)).toBe('FAILED reserve ship');
  expect(await reasonOf(run)).toContain('without reading a signal, "paid"');
});

test('not even keepOthers gives a retry the refunded payment that came with the submission', async () => {
  const { scheduler, endOf, pay, submit, down, ledger } = await prepaidShop('reserve');
  await pay('e1');
  const run = await submit();
  expect(await endOf(run)).toBe('FAILED refund-e1');
  down.clear();
  await expect(run.retry({ keepOthers: true })).rejects.toThrow('unread:paid');
  const retry = await run.retry({ repeat: ['unread:paid'] });
  await expect(pay('e1')).rejects.toMatchObject({ code: 'taken', message: expect.stringContaining('another key') });
  await scheduler.advance('1m');
  expect([await retry.state(), ledger.includes('ship')]).toEqual(['PENDING', false]);
});

test('a run that is cancelled before its first start runs no step, although it has accepted a signal', async () => {
  const { scheduler, act, endOf } = await startedShop();
  const order = scheduler.durable('order', (_input: null, run) => run.step('ship', act('ship')));
  await order.pause();
  const run = await order.submitWithSignal(null, { name: 'paid', payload: 1 }, { key: 'o1' });
  await run.cancel().then(() => order.resume());
  expect(await endOf(run)).toBe('CANCELLED');
});

test('a payment that comes during the refunds is refunded, although the run first seemed to have shipped', async () => {
  const { scheduler, act, endOf, ledger } = await startedShop();
  const ship = scheduler.handle('ship', act('ship'));
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.undoSignal<string>('paid', (id, step) => act(`refund-${id}`, 5_000)(step));
    await run.call('ship', ship, null, { undo: 'impossible' });
  });
  await ship.pause();
  const run = await order.submitWithSignal(null, { name: 'paid', payload: 'e1' }, { key: 'o1' });
  await scheduler.advance('1s').then(() => run.cancel());
  await scheduler.advance('2s');
  await run.signal('paid', 'e2').catch(({ code }: TaskRejected) => code === 'ended' && ledger.push('refund-e2'));
  expect(await endOf(run)).toBe('CANCELLED refund-e2 refund-e1');
});

test('a second undoSignal for a name throws, so that no payment is refunded twice', async () => {
  const { scheduler, act, endOf } = await startedShop();
  const order = scheduler.durable('order', async (_input: null, run) => {
    for (let count = 0; count < 2; count++) await run.undoSignal('paid', act('refund'));
    await run.waitFor('paid').then(() => fail('sold out'));
  });
  const run = await order.submitWithSignal(null, { name: 'paid', payload: 1 }, { key: 'o1' });
  expect(await endOf(run)).toBe('FAILED refund');
  expect(await reasonOf(run)).toContain('already');
});

test.each([
  ['before it is due', { delayMs: 86_400_000 }],
  ['before a worker has registered its function', {}],
])('a payment is refunded if the order is cancelled %s', async (_when, options) => {
  const { scheduler, act, endOf } = await startedShop();
  const run = await scheduler.task('order').submit(null, options);
  await run.signal('paid', 'e1').then(() => run.cancel());
  scheduler.durable('order', async (_input: null, run) => {
    await run.undoSignal('paid', act('refund'));
    await run.step('ship', act('ship'));
  });
  await scheduler.advance('1m');
  expect([await run.state(), await endOf(run)]).toEqual(['CANCELLED', 'CANCELLED refund']);
});

test('a plain handler does not get a cancelled run that has accepted a signal', async () => {
  const { scheduler, act, ledger } = await startedShop();
  const run = await scheduler.task('order').submit(null);
  await run.signal('paid', 'e1').then(() => run.cancel());
  scheduler.handle('order', act('ship'));
  await scheduler.advance('1m');
  expect([await run.state(), ...ledger]).toEqual(['CANCELLED']);
});

test('a repeated webhook does not start a debounced order again', async () => {
  const { scheduler, act, ledger } = await startedShop();
  const order = scheduler.durable(
    'order',
    (_input: null, run) => run.waitFor('paid').then(() => run.step('ship', act('ship'))),
    { debounceMs: 5_000 },
  );
  for (const key of ['e1', 'e1', 'e2']) {
    await order.submitWithSignal(null, { name: 'paid', payload: 1, key }, { key: 'o1' });
    await scheduler.advance('10m');
  }
  expect(ledger).toEqual(['ship', 'ship']);
});

test('a run that is submitted with a signal waits for a durable function, which can read it', async () => {
  const { scheduler, act, ledger } = await startedShop();
  scheduler.handle('order', act('ship'));
  const run = await scheduler.task('order').submitWithSignal(null, { name: 'paid', payload: 1 }, { key: 'o1' });
  await scheduler.advance('1m');
  expect([await run.state(), ...ledger]).toEqual(['PENDING']);
});

test('a signal does not keep the step of a cancelled workflow alive', async () => {
  const { scheduler, act, endOf } = await startedShop();
  const order = scheduler
    .workflow('order')
    .step('charge', [], act('charge', 1_000), { undo: act('refund') })
    .step('ship', ['charge'], act('ship'));
  const run = await order.submit(null);
  await scheduler.advance(500).then(() => order.pause());
  await scheduler.advance(1_000);
  await expect(scheduler.run(`${run.id}+ship`).signal('paid', 1)).rejects.toMatchObject({ code: 'unknown-run' });
  await run.cancel().then(() => scheduler.advance(1_000).then(() => order.resume()));
  expect(await endOf(run)).toBe('CANCELLED charge refund');
});

test('a debounced submission does not join a run that its function is about to cancel', async () => {
  const { scheduler, act, endOf } = await startedShop();
  const order = scheduler.durable('order', (item: string, run) => run.step('ship', act(item)), { debounceMs: 5_000 });
  await order.pause();
  const first = await order.submitWithSignal('mug', { name: 'paid', payload: 1 }, { key: 'o1' });
  await scheduler.advance('10s').then(() => first.cancel());
  const second = await order.submit('pen', { key: 'o1' });
  await order.resume();
  expect(await endOf(second)).toBe('SUCCEEDED pen');
});

test('a debounced submission does not hand a signal to a plain handler', async () => {
  const { scheduler, act, ledger } = await startedShop();
  scheduler.handle('order', act('ship'), { debounceMs: 5_000 });
  const [order, options] = [scheduler.task('order'), { key: 'o1' }];
  await order.submitWithSignal(null, { name: 'paid', payload: 1 }, options).then(() => order.submit(null, options));
  await scheduler.advance('1m');
  expect(ledger).toEqual([]);
});
