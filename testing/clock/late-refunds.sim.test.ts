import { expect, test, vi } from 'vitest';
import { PermanentFailure, Snooze } from '../../tasks/index.js';
import { delay, ONCE } from '../durable/trial.fixture.js';
import { deployed } from './deploys.fixture.js';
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
  const refund = vi.fn(act('refund')).mockRejectedValueOnce(Object.assign(new Error('refused'), { status: 402 }));
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.step('charge', act('charge'), { undo: refund });
    throw new Error('sold out');
  });
  await order.submit(null);
  await scheduler.advance('5s');
  expect(ledger).toEqual(['charge', 'refund']);
});

test.each([
  ['durable function', 'is forced to end'],
  ['durable function', 'fails past its point of no return'],
  ['workflow', 'fails past its point of no return'],
])('the retry of a %s that %s does not refund before the earlier charge has arrived', async (kind, how) => {
  const { scheduler, act, ledger } = await startedShop();
  const isForced = how === 'is forced to end';
  const charge = vi.fn().mockRejectedValue(Object.assign(new Error('refused'), { status: 402 }));
  charge.mockImplementationOnce(() => {
    void delay(20_000).then(() => ledger.push('late-charge'));
    return isForced ? delay(20_000) : Promise.reject(new Error('socket hang up'));
  });
  const ship = vi.fn().mockRejectedValue(new PermanentFailure('sold out'));
  if (!isForced) ship.mockRejectedValueOnce(new Error('no response'));
  const [paid, shipped] = [
    { ...ONCE, undo: act('refund') },
    { ...ONCE, undo: 'impossible' as const },
  ];
  const order =
    kind === 'workflow'
      ? scheduler.workflow('order').step('charge', [], charge, paid).step('ship', [], ship, shipped)
      : scheduler.durable('order', (_input: null, run) =>
          Promise.all([run.step('charge', charge, paid), isForced || run.step('ship', ship, shipped)]),
        );
  const run = await order.submit(null);
  await scheduler.advance('1s');
  if (isForced) await run.cancel({ force: true });
  await reasonOf(run);
  await reasonOf(await run.retry({ keepOthers: true, ...(!isForced && { repeat: ['ship'] }) }));
  await scheduler.advance('1m');
  expect(ledger).toEqual(['late-charge', 'refund']);
});

test.each([
  ['child', 'with force'],
  ['step', 'with force'],
  ['child', 'before a restart'],
  ['step', 'before a restart'],
])('a charge in a %s that is cancelled %s arrives before its refund', async (kind, how) => {
  const { scheduler, act, ledger } = await startedShop();
  const force = how === 'with force';
  const charge = (...given: unknown[]) => {
    const { signal } = given.at(-1) as { signal: AbortSignal };
    return new Promise((_resolve, reject) => force && signal.addEventListener('abort', () => reject(signal.reason)));
  };
  const define = (own: typeof scheduler) => {
    const [pay, options] = [own.handle('pay', (input, context) => charge(input, context)), { undo: act('refund') }];
    return kind === 'step'
      ? own.workflow('order').step('charge', [], charge, options)
      : own.durable('order', (_input: null, run) => run.call('charge', pay, null, options));
  };
  const run = await define(scheduler).submit(null);
  await scheduler.advance('1s');
  const [child] = await Array.fromAsync(scheduler.runs({ task: 'pay' }));
  await scheduler.run(child?.id ?? `${run.id}+charge`).cancel({ force });
  if (!force) await scheduler.close({ graceMs: 0 });
  const next = force ? scheduler : await deployed(scheduler, define);
  await next.advance('20s');
  expect(ledger).toEqual([]);
  await next.advance('1m');
  expect(ledger).toEqual(['refund']);
});

test.each([423, 425, 429])("status %i may follow a request that the step's client has given up on", async (status) => {
  const { scheduler, act, endOf, ledger } = await startedShop();
  const charge = () => {
    void delay(20_000).then(() => ledger.push('late-charge'));
    return Promise.reject(Object.assign(new Error('busy'), { status }));
  };
  const order = scheduler.durable('order', (_input: null, run) =>
    run.step('charge', charge, { ...ONCE, undo: act('refund') }),
  );
  expect(await endOf(await order.submit(null))).toBe('FAILED late-charge refund');
});

test.each(['durable step', 'child', 'workflow step'])(
  'a %s that sends its charge shortly before it is aborted is refunded afterwards',
  async (kind) => {
    const { scheduler, act, endOf, ledger } = await startedShop();
    const charge = async (...given: unknown[]) => {
      const { signal } = given.at(-1) as { signal: AbortSignal };
      void delay(45_000).then(() => ledger.push('late-charge'));
      await new Promise((_resolve, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
    };
    const [pay, options] = [scheduler.handle('pay', (input, own) => charge(input, own)), { undo: act('refund') }];
    const order =
      kind === 'workflow step'
        ? scheduler.workflow('order').step('charge', [], charge, options)
        : scheduler.durable('order', (_input: null, run) =>
            kind === 'child' ? run.call('charge', pay, null, options) : run.step('charge', charge, options),
          );
    const run = await order.submit(null);
    await scheduler.advance('2s');
    await run.cancel();
    expect(await endOf(run)).toBe('CANCELLED late-charge refund');
  },
);

test.each(['child', 'step'])('a %s that is cancelled while it snoozes is refunded after its request', async (kind) => {
  const { scheduler, act, endOf, ledger } = await startedShop();
  const charge = () => {
    void delay(20_000).then(() => ledger.push('late-charge'));
    throw new Snooze({ ms: 60_000 });
  };
  const [pay, options] = [scheduler.handle('pay', charge), { undo: act('refund') }];
  const order =
    kind === 'step'
      ? scheduler.workflow('order').step('charge', [], charge, options)
      : scheduler.durable('order', (_input: null, run) => run.call('charge', pay, null, options));
  const run = await order.submit(null);
  await scheduler.advance('2s');
  await run.cancel();
  expect(await endOf(run)).toBe('CANCELLED late-charge refund');
});
