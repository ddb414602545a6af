import { describe, expect, test } from 'vitest';
import { PermanentFailure, type DurableContext, type Run } from '../../tasks/index.js';
import { delay, fail } from '../durable/trial.fixture.js';
import { startedScheduler } from './test-scheduler.fixture.js';

async function startedShop() {
  const [{ scheduler }, ledger] = [await startedScheduler(), [] as string[]];
  const act =
    (name: string, ms = 0) =>
    () =>
      delay(ms).then(() => void ledger.push(name));
  const charged = () => scheduler.workflow('order').step('charge', [], act('charge'), { undo: act('refund') });
  return { scheduler, ledger, act, charged };
}

const reasonOf = (run: Run<unknown>): Promise<string> => run.result().then(() => 'succeeded', String);
const lose = () => fail('no response');
const decline = () => Promise.reject(new PermanentFailure('declined'));

describe.each(['fails', 'is cancelled'])('a run that %s names the effects that remain', (end) => {
  test('in a workflow', async () => {
    const { scheduler, act, charged } = await startedShop();
    const parcel = scheduler
      .workflow('parcel')
      .step('label', [], act('label'), { undo: act('void') })
      .step('ship', ['label'], act('ship'));
    const order = charged().step('look', [], act('look')).workflow('parcel', ['charge'], parcel);
    const run = await order.step('mail', ['parcel'], lose).step('stats', ['mail'], act('stats')).submit(null);
    if (end !== 'fails') await scheduler.advance(500).then(() => run.cancel());
    expect(await reasonOf(run)).toMatch(
      /; the steps with an undo were compensated; step look, step parcel\+ship, step mail have no undo, so any effect of them remains$/,
    );
  });

  test('in a durable function, however long its error is', async () => {
    const { scheduler, act } = await startedShop();
    const order = scheduler.durable('order', async (_input: null, run) => {
      await run.step('look', act('look'));
      await run.step('charge', act('charge'), { undo: act('refund') });
      await run.step('ship', act('ship'));
      await run.step('coupon', decline).catch(String);
      await run.step('mail', () => fail('down '.repeat(100)));
    });
    const run = await order.submit(null);
    if (end !== 'fails') await scheduler.advance(500).then(() => run.cancel());
    expect(await reasonOf(run)).toMatch(
      /; step "look", step "ship", step "mail" have no undo, so any effect of them remains$/,
    );
  });
});

test('a cancelled run names a child whose steps only the undo of its call could reverse', async () => {
  const { scheduler, act } = await startedShop();
  const pay = scheduler.durable('pay', (_input: null, run) => run.step('charge', act('charge'), { undo: act('undo') }));
  const order = scheduler.durable('order', (_input: null, run) =>
    run.call('pay', pay, null).then(() => run.waitFor('go')),
  );
  const run = await order.submit(null);
  await scheduler.advance(1_000).then(() => run.cancel());
  expect(await reasonOf(run)).toContain('call "pay" has no undo');
});

describe.each(['returns', 'throws', 'is cancelled'])(
  'a parent that %s names what its stopped child has left',
  (end) => {
    test.each([
      ['a shipment', 'step "ship" has no undo, so any effect of it remains (in call "fulfil")'],
      ['a signal', 'it has not read signal "paid" (in call "fulfil")'],
    ])('%s', async (what, note) => {
      const { scheduler, act } = await startedShop();
      let childId = '';
      const fulfil = scheduler.durable('fulfil', async (_input: null, run) => {
        childId = run.id;
        await run.step('charge', act('charge'), { undo: act('refund') });
        if (what === 'a shipment') await run.step('ship', act('ship'));
        await run.waitFor('delivered');
      });
      const order = scheduler.durable('order', (_input: null, run) =>
        Promise.race([
          run.call('fulfil', fulfil, null),
          run.sleep('deadline', { ms: 9_000 }).then(() => end === 'throws' && fail('late')),
        ]),
      );
      const run = await order.submit(null);
      await scheduler.advance(1_000);
      if (what === 'a signal') await scheduler.run(childId).signal('paid');
      if (end === 'is cancelled') await run.cancel();
      expect(await reasonOf(run)).toContain(note);
    });
  },
);

test.each([1, 100])(
  'a parent names what its failed child has left, once, after an error of %i words',
  async (count) => {
    const { scheduler, act } = await startedShop();
    const fulfil = scheduler.durable('fulfil', async (_input: null, run) => {
      await run.step('charge', act('charge'), { undo: act('refund') });
      await run.step('ship', act('ship'));
      fail('down '.repeat(count));
    });
    const order = scheduler.durable('order', (_input: null, run) => run.call('fulfil', fulfil, null));
    expect((await reasonOf(await order.submit(null))).match(/step "ship" has no undo/g)).toHaveLength(1);
  },
);

describe('a workflow with a failed step', () => {
  test('starts only its handlers if it has a compensation', async () => {
    const { scheduler, ledger, act, charged } = await startedShop();
    const twoSteps = (name: string) =>
      scheduler
        .workflow(name)
        .step('first', [], act(`${name} 1`, 3_000))
        .step('second', ['first'], act(`${name} 2`));
    const receipt = scheduler.workflow('receipt').step('send', [], decline).step('file', [], act('file', 9_000));
    const run = await charged()
      .workflow('pack', ['charge'], twoSteps('pack'))
      .step('items', [], () => [1, 2])
      .each('pick', 'items', act('pick', 2_000), { concurrency: 1 })
      .step('reserve', [], act('reserve', 1_000))
      .step('ship', ['charge', 'reserve'], act('ship'))
      .workflow('receipt', ['charge'], receipt)
      .onFailure('alert', ['receipt'], act('alert'))
      .step('page', ['alert'], act('page'))
      .submit(null);
    expect(await reasonOf(run)).toContain('failed: step receipt: step send: declined; ');
    expect(ledger).toEqual(['charge', 'reserve', 'pick', 'pack 1', 'file', 'alert', 'page', 'refund']);
  });

  test('goes on with its other steps if it has none', async () => {
    const { scheduler, ledger, act } = await startedShop();
    const report = scheduler.workflow('report').step('a', [], decline).step('b', [], act('b', 1_000));
    await reasonOf(await report.step('c', ['b'], act('c')).submit(null));
    expect(ledger).toEqual(['b', 'c']);
  });
});

describe('a signal', () => {
  async function startedOrder(body: (run: DurableContext) => Promise<unknown>, dedupeWhileOpen = false) {
    const { scheduler } = await startedShop();
    const order = scheduler.durable('order', (_input: null, run) => body(run), { dedupeWhileOpen });
    return { scheduler, order, run: await order.submit(null, { key: 'o1' }) };
  }
  const reserved = async (run: DurableContext) => {
    await run.step('reserve', () => 1, { undo: () => delay(5_000) });
    await run.sleep('pack', { ms: 9_000 });
    return (await run.waitFor('paid', { timeoutMs: 0 })) ?? fail('not paid');
  };

  test.each([
    ['paid', 'without reading a signal, "paid"'],
    ['declined', 'succeeded'],
  ])('%s that follows the winner of its race', async (name, reason) => {
    const { scheduler, run } = await startedOrder(async (context) => {
      for (let isOver = false; !isOver;)
        isOver = await Promise.race(['paid', 'note', 'declined'].map((one) => context.waitFor<boolean>(one)));
      await context.step('release', () => delay(5_000));
    });
    await run.signal('note', false);
    await run.signal('declined', true);
    await scheduler.advance(1_000).then(() => run.signal(name, true));
    expect(await reasonOf(run)).toContain(reason);
  });

  type Late = [name: string, payload: unknown, options?: { key: string }];
  const shipped = async (run: DurableContext) => {
    await run.waitFor('payment');
    await run.step('ship', () => delay(5_000));
  };

  test.each<[string, Late, boolean]>([
    ['has another payload', ['payment', 'ok'], true],
    ['has another name', ['refunded', 'failed'], true],
    ['has a key of its own', ['payment', 'failed', { key: 'e2' }], true],
    ['repeats the one that was read', ['payment', 'failed'], false],
  ])('that is unread and %s', async (_what, late, fails) => {
    const { scheduler, run } = await startedOrder(shipped);
    await run.signal('payment', 'failed');
    await scheduler.advance(1_000).then(() => run.signal(...late));
    expect(await reasonOf(run)).toContain(fails ? `call run.allowUnread("${late[0]}")` : 'succeeded');
    if (fails) expect(await reasonOf(await run.retry({ keepOthers: true }))).toBe('succeeded');
  });

  test('fails a function that returns before its worker has heard of it', async () => {
    const { scheduler } = await startedShop();
    const run = await scheduler.durable('deaf', () => 'done').submit(null, { delayMs: 1_000 });
    await run.signal('paid');
    expect(await reasonOf(run)).toContain('without reading a signal, "paid"');
  });

  test.each([false, true])('that only a listener takes fails the run, unless it is allowed: %s', async (isAllowed) => {
    const { scheduler, run } = await startedOrder(async (context) => {
      if (isAllowed) context.allowUnread('mute');
      void context.waitFor('mute').then(String);
      await context.step('mail', () => delay(5_000));
      await context.step('file', () => 1);
    });
    await scheduler.advance(1_000).then(() => run.signal('mute'));
    expect(await reasonOf(run)).toContain(isAllowed ? 'succeeded' : 'without reading a signal, "mute"');
  });

  test('may stay unread if the function allows it, however it was sent', async () => {
    const { order, run } = await startedOrder((context) => (context.allowUnread('payment'), shipped(context)));
    await run.signal('payment', 1);
    await run.signal('payment', 2);
    await order.submitWithSignal(null, { name: 'payment', payload: 3 }, { key: 'o1' });
    expect(await reasonOf(run)).toBe('succeeded');
  });

  test.each(['fails', 'is cancelled'])('is named or rejected by a run that %s', async (end) => {
    const { scheduler, order, run } = await startedOrder(reserved);
    await run.signal('coupon', 1, { key: 'e1' });
    await scheduler.advance(end === 'fails' ? 9_000 : 1_000);
    if (end !== 'fails') await run.cancel();
    await scheduler.advance(1_000);
    await expect(run.signal('paid', true)).rejects.toThrow('is being compensated');
    const signal = { name: 'paid', payload: true };
    await expect(order.submitWithSignal(null, signal, { key: 'o1' })).rejects.toThrow('is being compensated');
    await run.signal('coupon', 1, { key: 'e1' });
    expect(await reasonOf(run)).toMatch(/; it has not read signal "coupon"$/);
  });

  test.each([0, 1_000])('is named by a run that is cancelled by force or unstarted, after %i ms', async (ms) => {
    const { scheduler } = await startedShop();
    const order = scheduler.durable('order', (_input: null, run) => reserved(run));
    const run = await order.submit(null, { delayMs: 500 });
    await scheduler.advance(ms).then(() => run.signal('paid'));
    await run.cancel({ force: ms > 0 });
    expect(await reasonOf(run)).toMatch(/was cancelled: .*; it has not read signal "paid"$/);
  });

  test('is named by a run that is cancelled by force, even after a page of others', async () => {
    const { scheduler } = await startedShop();
    const order = scheduler.durable('order', (_input: null, run) => reserved(run));
    const run = await order.submit(null, { delayMs: 60_000 });
    for (let count = 0; count < 40; count++) await run.signal('viewed', count);
    await run.signal('paid');
    await run.cancel({ force: true });
    expect(await reasonOf(run)).toMatch(/; it has not read signal "viewed", signal "paid"$/);
  });

  test.each(['fails', 'is cancelled'])('in a Promise.all is named by a run that %s', async (end) => {
    const { scheduler, run } = await startedOrder((context) =>
      Promise.all([context.waitFor('paid'), context.sleep('pack', { ms: 5_000 }).then(decline)]),
    );
    await run.signal('paid', true);
    if (end !== 'fails') await scheduler.advance(1_000).then(() => run.cancel());
    expect(await reasonOf(run)).toMatch(/; it has not read signal "paid"$/);
  });

  test.each(['signal', 'submitWithSignal'])('from %s is a duplicate as long as its run has its key', async (method) => {
    const { scheduler } = await startedShop();
    const order = scheduler.durable('order', (_input: null, run) => run.waitFor('paid'));
    const send = () => order.signal('o1', 'paid', true, { key: 'e1' });
    const signal = { name: 'paid', payload: true, key: 'e1' };
    if (method === 'signal') await order.submit(null, { key: 'o1' }).then(send);
    else await order.submitWithSignal(null, signal, { key: 'o1' });
    await scheduler.advance('3d');
    await expect(send()).resolves.toBeUndefined();
  });

  test('is named by a run that fails without a compensation', async () => {
    const { scheduler, run } = await startedOrder((context) => context.step('ship', () => delay(5_000).then(decline)));
    await scheduler.advance(1_000).then(() => run.signal('paid', true));
    expect(await reasonOf(run)).toMatch(/declined; it has not read signal "paid"$/);
  });

  test.each([
    ['wins its race', (run: DurableContext) => run.waitFor('paid')],
    ['follows its deadline', (run: DurableContext) => run.sleep('slow', { ms: 500 })],
  ])('that %s fails the run that compensates a charge', async (how, rival) => {
    const { scheduler, run } = await startedOrder(async (context) => {
      await Promise.race([context.step('charge', () => delay(9_000), { undo: () => undefined }), rival(context)]);
      if (how !== 'wins its race') await context.waitFor('paid');
    });
    await scheduler.advance(1_000).then(() => run.signal('paid', true));
    expect(await reasonOf(run)).toContain('waitFor "paid" took a signal that may be about step "charge"');
  });

  test('that can start the next run is neither named nor rejected', async () => {
    const { scheduler, order, run } = await startedOrder(reserved, true);
    await scheduler.advance(10_000);
    await order.submitWithSignal(null, { name: 'paid', payload: 'late' }, { key: 'o1' });
    expect(await reasonOf(run)).toMatch(/not paid$/);
    await scheduler.advance(1_000);
    expect(await (await order.submit(null, { key: 'o1' })).result()).toBe('late');
  });
});

test('a workflow whose schema rejects an accepted input pauses its steps and compensations', async () => {
  const { scheduler, ledger, act } = await startedShop();
  let isStrict = false;
  const validate = (value: unknown) => (isStrict ? { issues: [{ message: 'needs a currency' }] } : { value });
  const run = await scheduler
    .workflow('order', { schema: { '~standard': { version: 1, vendor: 'test', validate } } })
    .step('charge', [], () => void (isStrict = true), { undo: act('refund') })
    .step('ship', ['charge'], act('ship'))
    .submit(null);
  await scheduler.advance('1m');
  expect(await run.heldBack()).toContain('the schema no longer accepts the input: needs a currency');
  await run.cancel();
  await scheduler.advance('1m');
  isStrict = false;
  expect([await reasonOf(run), ledger]).toEqual([expect.stringContaining('was cancelled'), ['refund']]);
});

test('a cancelled order names its child that has shipped, and whose own child could not refund', async () => {
  const { scheduler, act } = await startedShop();
  const undo = () => Promise.reject(new PermanentFailure('down'));
  const fee = scheduler.durable('fee', (_input: null, run) =>
    run.step('fee', act('fee'), { undo }).then(() => run.waitFor('never')),
  );
  const item = scheduler.durable('item', (_input: null, run) =>
    run.step('ship', act('ship'), { undo: 'impossible' }).then(() => run.call('fee', fee, null)),
  );
  const run = await scheduler.durable('order', (_input: null, run) => run.call('item', item, null)).submit(null);
  await scheduler.advance('1s').then(() => run.cancel());
  expect(await reasonOf(run)).toContain('any effect of call "item" remains');
});

test('a parent names a child that has charged before it continued as new', async () => {
  const { scheduler, act } = await startedShop();
  const pay = scheduler.durable('pay', async (isPaid: boolean, run): Promise<void> => {
    if (!isPaid) await run.step('charge', act('charge'), { undo: act('refund') }).then(() => run.continueAsNew(true));
  });
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.call('pay', pay, false);
    throw new Error('sold out');
  });
  expect(await reasonOf(await order.submit(null))).toContain('call "pay"');
});
