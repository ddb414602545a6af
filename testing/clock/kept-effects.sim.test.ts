import { describe, expect, onTestFinished, test } from 'vitest';
import { PermanentFailure, type DurableContext, type StepContext } from '../../tasks/index.js';
import { delay, fail, ONCE } from '../durable/trial.fixture.js';
import { reasonOf, startedShop } from './shop.fixture.js';

type Act = Awaited<ReturnType<typeof startedShop>>['act'];
type Rest = (run: DurableContext, act: Act) => Promise<unknown>;

const decline = () => Promise.reject(new PermanentFailure('declined'));

function circular(): object {
  const response: Record<string, unknown> = {};
  return Object.assign(response, { request: { response } });
}

describe.each(['the function', 'a child', 'a child with an undo'])('a run is not compensated if %s', (where) => {
  test.each<[string, string, Rest]>([
    [
      'gets a webhook while an optional step fails',
      '',
      async (run) => {
        await run.step('points', () => delay(2_000).then(() => fail('down')), { ...ONCE, undo: () => 0 }).catch(String);
        await run.waitFor('paid');
      },
    ],
    [
      'leaves the sleep of a hand-made timeout',
      ' ship',
      (run, act) =>
        new Promise((resolve, reject) => {
          run.step('ship', act('ship')).then(resolve, reject);
          void run.sleep('timeout', { ms: 9_000 }).then(reject);
        }),
    ],
    [
      'returns a shipment that cannot be stored',
      ' ship',
      (run, act) => run.step('ship', (context) => act('ship')(context).then(circular)),
    ],
    ['ignores a signal', ' ship', (run, act) => run.step('ship', act('ship', 2_000))],
    [
      'goes on after it has shipped, and a step with an undo has lost',
      ' ship points',
      async (run, act) => {
        await run.step('reserve', () => 0, { undo: act('release') });
        await run.step('ship', act('ship'));
        await Promise.race([run.step('points', act('points', 900), { undo: () => 0 }), run.sleep('wait', { ms: 50 })]);
        await run.step('mail', act('mail'));
      },
    ],
  ])('%s', async (what, ledger, rest) => {
    const { scheduler, act, endOf } = await startedShop();
    let runId = '';
    const body = (run: DurableContext) => ((runId = run.id), rest(run, act));
    const child = scheduler.durable('rest', async (_input: null, run) => {
      await run.step('label', () => 0, { undo: act('void') });
      await body(run);
    });
    const order = scheduler.durable('order', async (_input: null, run) => {
      await run.step('charge', act('charge'), { undo: act('refund') });
      if (where === 'the function') await body(run);
      else await run.call('rest', child, null, where === 'a child' ? {} : { undo: act('recall') });
    });
    const run = await order.submit(null);
    if (/webhook|signal/.test(what)) await scheduler.advance(1_000).then(() => scheduler.run(runId).signal('paid', 1));
    expect(await endOf(run)).toBe(`FAILED charge${ledger}`);
    expect(await reasonOf(run)).toMatch(/not compensated, so any effect of step "charge"/);
    if (what !== 'ignores a signal') return;
    await expect(run.retry()).rejects.toThrow('has not read a signal');
    expect(await endOf(await run.retry({ keepOthers: true }))).toBe('SUCCEEDED charge ship');
  });
});

test('a retry finishes an order whose shipment could not be stored', async () => {
  const { scheduler, act, endOf } = await startedShop();
  let result: unknown = circular();
  const ship = scheduler.handle('ship', (_input: null, context) => act('ship')(context).then(() => result));
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.step('charge', act('charge'), { undo: act('refund') });
    await run.call('ship', ship, null);
  });
  const run = await order.submit(null);
  expect(await endOf(run)).toBe('FAILED charge ship');
  result = 'label';
  expect(await endOf(await run.retry())).toBe('SUCCEEDED charge ship');
});

describe('a rollback names a shipment', () => {
  test('that a workflow made concurrently with its charge', async () => {
    const { scheduler, act } = await startedShop();
    const order = scheduler
      .workflow('order')
      .step('ship', [], act('ship'))
      .step('charge', [], act('charge'), { undo: act('refund') })
      .step('invoice', ['ship', 'charge'], decline);
    expect(await reasonOf(await order.submit(null))).toContain('step ship has no undo');
  });

  test('that a function made before its charge', async () => {
    const { scheduler, act } = await startedShop();
    const order = scheduler.durable('order', async (_input: null, run) => {
      await run.step('ship', act('ship'));
      await run.step('charge', act('charge'), { undo: act('refund') });
      await run.step('invoice', decline);
    });
    expect(await reasonOf(await order.submit(null))).toContain('step "ship" has no undo');
  });
});

describe.each(['step', 'workflow step', 'child'])('the compensation of a %s', (kind) => {
  /** The charge throws immediately, and takes effect 20 s later. */
  async function endAfter(error: unknown) {
    const { scheduler, act, endOf } = await startedShop();
    const charge = (...given: unknown[]) => (void act('charge', 20_000)(...given), Promise.reject(error));
    const undo = act('refund');
    const pay = scheduler.handle('pay', charge, ONCE);
    const order =
      kind === 'workflow step'
        ? scheduler.workflow('order').step('charge', [], charge, { ...ONCE, undo, leaseMs: 5_000 })
        : scheduler.durable('order', (_input: null, run) =>
            kind === 'step' ? run.step('charge', charge, { ...ONCE, undo }) : run.call('pay', pay, null, { undo }),
          );
    return endOf(await order.submit(null));
  }
  const errorWith = (fields: object) => Object.assign(new Error('no luck'), fields);

  test.each([
    new DOMException('The operation was aborted due to timeout', 'TimeoutError'),
    Object.assign(new Error('timeout of 1000ms exceeded'), { code: 'ECONNABORTED' }),
    new TypeError('fetch failed', { cause: new Error('other side closed') }),
    new Error('the gateway answered 504'),
    new Error('Bad Gateway'),
    new Error('charge: HTTP 409'),
    new TypeError('terminated'),
    new (class ProviderError extends Error {})('no luck'),
    new Error('no luck', { cause: { errno: -104 } }),
    errorWith({ type: 'StripeConnectionError' }),
    errorWith({ statusCode: 500 }),
    errorWith({ statusCode: 502 }),
    errorWith({ status: 409 }),
    errorWith({ response: { status: 503 } }),
    errorWith({ response: { status: 200 } }),
    { code: 14 },
    new Error('the charge failed'),
    'no luck',
  ])('waits for its late request after error %#, %s', async (error) => {
    expect(await endAfter(error)).toBe('FAILED charge refund');
  });

  test.each([errorWith({ statusCode: 402 }), errorWith({ response: { status: 402 } })])(
    'does not wait after response %#',
    async (error) => expect(await endAfter(error)).toBe('FAILED refund charge'),
  );
});

test.each([
  ['workflow step', new TypeError('terminated')],
  ['workflow step', new Error('socket hang up')],
  ['child', new (class ProviderError extends Error {})()],
])('the compensation of a %s waits after %s that follows a cancellation', async (kind, error) => {
  const { scheduler, act, endOf } = await startedShop();
  const charge = (...given: unknown[]) => (
    void act('charge', 20_000)(...given),
    delay(2_000).then(() => Promise.reject(error))
  );
  const [undo, pay] = [act('refund'), scheduler.handle('pay', charge)];
  const run = await (
    kind === 'child'
      ? scheduler.durable('order', (_input: null, run) => run.call('pay', pay, null, { undo }))
      : scheduler.workflow('order').step('charge', [], charge, { undo, leaseMs: 5_000 })
  ).submit(null);
  await scheduler.advance(1_000).then(() => run.cancel());
  expect(await endOf(run)).toBe('CANCELLED charge refund');
});

test('the compensation of a step waits for the request that a shutdown has interrupted', async () => {
  const { scheduler, act, ledger } = await startedShop();
  const register = (on: typeof scheduler, charge: (step: StepContext) => unknown) =>
    on.durable('order', (_input: null, run) => run.step('charge', charge, { undo: act('refund') }));
  await register(scheduler, ({ signal }) => delay(50_000, signal)).submit(null);
  await scheduler.advance(1_000);
  await scheduler.close({ graceMs: 0 });
  const next = scheduler.reopen();
  onTestFinished(() => next.close());
  register(next, decline);
  await next.start();
  await next.advance('29s');
  expect(ledger).toEqual([]);
  await next.advance('1m');
  expect(ledger).toEqual(['refund']);
});

test('keepOthers keeps the keys of the parcels that a workflow has shipped', async () => {
  const { scheduler, act, endOf } = await startedShop();
  const down = new Set<unknown>([3]);
  const order = scheduler
    .workflow('order')
    .step('charge', [], (...given) => act('charge')(...given).then(() => [1, 2, 3]), { undo: act('refund') })
    .each('ship', 'charge', (parcel, ...given) => (down.has(parcel) ? decline() : act(`ship-${parcel}`)(...given)), {
      concurrency: 1,
    });
  const first = await order.submit(null);
  expect(await endOf(first)).toBe('FAILED charge ship-1 ship-2 refund');
  await expect(first.retry()).rejects.toThrow('keepOthers');
  down.add(1).delete(3);
  const second = await first.retry({ keepOthers: true });
  await reasonOf(second);
  down.clear();
  await expect(second.retry()).rejects.toThrow('keepOthers');
  expect(await endOf(await second.retry({ keepOthers: true }))).toBe(
    'SUCCEEDED charge ship-1 ship-2 refund charge refund charge ship-3',
  );
});

test.each([
  [false, 'SUCCEEDED look charge mail ship mail'],
  [true, 'SUCCEEDED look charge mail refund look charge ship mail'],
])('a retry repeats an earlier harmless step only if a charge was refunded: %s', async (hasUndo, end) => {
  const { scheduler, act, endOf } = await startedShop();
  let isDown = true;
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.step('look', act('look'), { undo: 'harmless' });
    await run.step('charge', act('charge'), hasUndo ? { undo: act('refund') } : {});
    await run
      .step('ship', (context) => (isDown ? decline() : act('ship')(context)))
      .finally(() => run.step('mail', act('mail'), { undo: 'harmless' }));
  });
  const run = await order.submit(null);
  await reasonOf(run);
  isDown = false;
  expect(await endOf(await run.retry())).toBe(end);
});

test.each([
  ['after a shipment', 'FAILED ship charge'],
  ['in a child before a shipment', 'FAILED charge refund'],
  ['before continueAsNew and a shipment', 'FAILED charge refund'],
])('a run does not succeed by refunding the charge of a caught Promise.all %s', async (where, end) => {
  const { scheduler, act, endOf } = await startedShop();
  const pay = (run: DurableContext) =>
    Promise.all([
      run.step('charge', act('charge'), { undo: act('refund') }),
      run.step('mail', () => delay(8_000).then(decline), { undo: 'harmless' }),
    ]).catch(String);
  const child = scheduler.durable('pay', (_input: null, run) => pay(run));
  const order = scheduler.durable('order', async (isPaid: boolean, run): Promise<unknown> => {
    if (where.includes('child')) await run.call('pay', child, null);
    if (where.includes('continueAsNew') && !isPaid) return pay(run).then(() => run.continueAsNew(true));
    await run.step('ship', act('ship'));
    return where === 'after a shipment' && pay(run);
  });
  expect(await endOf(await order.submit(false))).toBe(end);
});

test.each([
  ['renames', 'PENDING charge ship refund charge'],
  ['moves to a child', 'PENDING charge ship refund charge'],
  ['patches', 'SUCCEEDED charge ship refund charge invoice'],
  ['keeps', 'SUCCEEDED charge ship refund charge invoice'],
])('a retry with keepOthers does not ship twice after a deploy that %s the shipment', async (change, end) => {
  const { scheduler, act, ledger } = await startedShop();
  let isDeployed = false;
  const child = scheduler.handle('ship', act('ship'));
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.step('charge', act('charge'), { undo: act('refund') });
    const isRenamed = isDeployed && (change === 'renames' || (change === 'patches' && run.patched('label')));
    if (isDeployed && change === 'moves to a child') await run.call('ship', child, null);
    else await run.step(isRenamed ? 'label' : 'ship', act('ship'));
    await run
      .step('mail', () => isDeployed || decline())
      .catch(() => run.step('alert', () => 0).then(() => fail('no mail')));
    await run.step('invoice', act('invoice'));
  });
  const first = await order.submit(null);
  await reasonOf(first);
  isDeployed = true;
  const retry = await first.retry({ keepOthers: true });
  await scheduler.advance('1m');
  expect([await retry.state(), ...ledger].join(' ')).toBe(end);
  if (end.startsWith('PENDING')) expect(await retry.heldBack()).toContain('has step "ship" next');
});
