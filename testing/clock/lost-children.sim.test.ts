import { describe, expect, test } from 'vitest';
import { PermanentFailure, type DurableContext, type StepContext } from '../../tasks/index.js';
import { delay, fail, ONCE } from '../durable/trial.fixture.js';
import { reasonOf, startedShop } from './shop.fixture.js';

const deadline = (run: DurableContext) => run.sleep('deadline', { ms: 5_000 });
const decline = () => Promise.reject(new PermanentFailure('declined'));

describe('a child that loses to a deadline', () => {
  /** The child ships after `bookMs`, and ends `trackMs` later. */
  async function startedOrder(bookMs: number, trackMs: number, then: 'ships' | 'waits and ships' | 'returns') {
    const shop = await startedShop();
    const { scheduler, act } = shop;
    const carriers = { isDown: false };
    const dhl = scheduler.durable('dhl', async (_input: null, run) => {
      await run.sleep('book', { ms: bookMs });
      await run.step('ship', act('dhl'));
      await run.sleep('track', { ms: trackMs });
    });
    const order = scheduler.durable('order', async (_input: null, run) => {
      await run.step('charge', act('charge'), { undo: act('refund') });
      await Promise.race([run.call('dhl', dhl, null), deadline(run)]);
      if (then === 'waits and ships') await run.sleep('think', { ms: 20_000 });
      if (then === 'returns') return;
      await run.step('ups', (context) => (carriers.isDown ? decline() : act('ups')(context)));
      await run.sleep('track', { ms: 60_000 });
    });
    return { ...shop, carriers, order };
  }

  test.each([
    [9_000, 0, 'ships', 'SUCCEEDED charge ups'],
    [9_000, 0, 'returns', 'SUCCEEDED charge'],
    [0, 9_000, 'ships', 'FAILED charge dhl'],
    [0, 9_000, 'returns', 'FAILED charge dhl'],
    [9_000, 0, 'waits and ships', 'FAILED charge dhl'],
  ] as const)('ships at %i ms, ends %i ms later, and its parent %s', async (bookMs, trackMs, then, end) => {
    const { order, endOf } = await startedOrder(bookMs, trackMs, then);
    const run = await order.submit(null);
    expect(await endOf(run)).toBe(end);
    if (end.startsWith('SUCCEEDED')) return;
    expect(await reasonOf(run)).toContain('call "dhl"');
    expect(await endOf(await run.retry())).toMatch(/^\w+ charge dhl$/);
  });

  test('stays stopped in the retry of a later failure', async () => {
    const { order, endOf, carriers } = await startedOrder(9_000, 0, 'ships');
    carriers.isDown = true;
    const run = await order.submit(null);
    expect(await endOf(run)).toBe('FAILED charge refund');
    carriers.isDown = false;
    expect(await endOf(await run.retry())).toBe('SUCCEEDED charge refund charge ups');
  });

  test.each([
    ['is in flight', 'FAILED dhl'],
    ['has not started', 'SUCCEEDED ups'],
  ])('and is a plain task that %s', async (state, end) => {
    const { scheduler, act, endOf } = await startedShop();
    const dhl = scheduler.handle('dhl', act('dhl', 9_000));
    if (state === 'has not started') await dhl.pause();
    const order = scheduler.durable('order', async (_input: null, run) => {
      await Promise.race([run.call('dhl', dhl, null), deadline(run)]);
      await run.step('ups', act('ups'));
    });
    expect(await endOf(await order.submit(null))).toBe(end);
  });

  test.each([
    ['has only waited', 'SUCCEEDED ups'],
    ['has read a signal', 'FAILED'],
  ])('and %s', async (what, end) => {
    const { scheduler, act, endOf } = await startedShop();
    let childId = '';
    const paid = scheduler.durable(
      'paid',
      (_input: null, run) => ((childId = run.id), run.waitFor('paid', { timeoutMs: 9_000 })),
    );
    const order = scheduler.durable('order', async (_input: null, run) => {
      await Promise.race([run.call('paid', paid, null), deadline(run)]);
      await run.sleep('think', { ms: 20_000 });
      await run.step('ups', act('ups'));
    });
    const run = await order.submit(null);
    if (what === 'has read a signal')
      await scheduler.advance(6_000).then(() => scheduler.run(childId).signal('paid', 1));
    expect(await endOf(run)).toBe(end);
  });

  test('and has shipped before continueAsNew fails its parent', async () => {
    const { scheduler, act, endOf } = await startedShop();
    const dhl = scheduler.durable('dhl', (isShipped: boolean, run) =>
      isShipped ? run.waitFor('delivered') : run.step('ship', act('dhl')).then(() => run.continueAsNew(true)),
    );
    const order = scheduler.durable('order', (_input: null, run) =>
      Promise.race([run.call('dhl', dhl, false), deadline(run)]).then(() => run.step('ups', act('ups'))),
    );
    expect(await endOf(await order.submit(null))).toBe('FAILED dhl');
  });

  test.each([
    [{ undo: 'harmless' } as const, 'SUCCEEDED charge mail dhl'],
    [{}, 'FAILED charge mail'],
  ])('is awaited again after a step with the options %j', async (options, end) => {
    const { scheduler, act, endOf } = await startedShop();
    const dhl = scheduler.durable('dhl', (_input: null, run) =>
      run.sleep('book', { ms: 9_000 }).then(() => run.step('ship', act('dhl'))),
    );
    const order = scheduler.durable('order', async (_input: null, run) => {
      await run.step('charge', act('charge'), { undo: act('refund') });
      const shipped = run.call('dhl', dhl, null);
      await Promise.race([shipped, deadline(run)]);
      await run.step('mail', act('mail'), options);
      await shipped;
    });
    expect(await endOf(await order.submit(null))).toBe(end);
  });
});

test.each([
  ['returns', 'FAILED charge refund'],
  ['throws', 'FAILED charge refund release'],
])('a child in a rejected Promise.all does not ship after a function that refunds and %s', async (how, end) => {
  const { scheduler, act, endOf } = await startedShop();
  const dhl = scheduler.durable('dhl', (_input: null, run) =>
    run.sleep('book', { ms: 3_000 }).then(() => run.step('ship', act('dhl'))),
  );
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.step('charge', act('charge'), { undo: act('release') });
    const screened = run.step('screen', () => delay(1_000).then(decline));
    await Promise.all([run.call('dhl', dhl, null), screened]).catch(() => run.step('refund', act('refund', 9_000)));
    if (how === 'throws') fail('fraud');
  });
  expect(await endOf(await order.submit(null))).toBe(end);
});

test.each([
  [9_000, 'SUCCEEDED ups'],
  [0, 'FAILED dhl'],
])('the child of a loser that ships after %i ms is stopped or reported', async (ms, end) => {
  const { scheduler, act, endOf } = await startedShop();
  const dhl = scheduler.durable('dhl', async (_input: null, run) => {
    await run.sleep('book', { ms });
    await run.step('ship', act('dhl'));
    await run.waitFor('delivered');
  });
  const parcel = scheduler.durable('parcel', (_input: null, run) => run.call('dhl', dhl, null));
  const order = scheduler.durable('order', async (_input: null, run) => {
    const send = async () => void (await run.call('parcel', parcel, null));
    await Promise.race([send(), deadline(run)]);
    await run.step('ups', act('ups'));
  });
  expect(await endOf(await order.submit(null))).toBe(end);
});

test.each([
  ['awaits it again', 'SUCCEEDED invoice remind dhl ups'],
  ['gives it up', 'SUCCEEDED invoice remind ups'],
])('a concurrent step leaves a child alone while its own branch, which %s, is busy', async (how, end) => {
  const { scheduler, act, endOf } = await startedShop();
  const dhl = scheduler.durable('dhl', (_input: null, run) =>
    run.sleep('book', { ms: 20_000 }).then(() => run.step('ship', act('dhl'))),
  );
  const order = scheduler.durable('order', async (_input: null, run) => {
    const send = async (): Promise<void> => {
      const shipped = run.call('dhl', dhl, null);
      await Promise.race([shipped, deadline(run)]);
      await run.step('remind', act('remind', 3_000), { undo: 'harmless' });
      if (how === 'awaits it again') await shipped;
    };
    const bill = () => run.sleep('due', { ms: 6_000 }).then(() => run.step('invoice', act('invoice')));
    await Promise.all([send(), bill().then(() => run.sleep('rest', { ms: 5_000 }))]);
    await run.step('ups', act('ups'));
  });
  expect(await endOf(await order.submit(null))).toBe(end);
});

test('a pool of children goes on while the function records each result', async () => {
  const { scheduler, act, endOf } = await startedShop();
  const pack = scheduler.durable('pack', (ms: number, run) => run.step('pack', act('pack', ms)).then(() => ms));
  const order = scheduler.durable('order', async (_input: null, run) => {
    const pool = new Map([1_000, 5_000].map((ms) => [ms, run.call(`pack-${ms}`, pack, ms)]));
    while (pool.delete(await Promise.race(pool.values()))) {
      await run.step('record', act('record'));
      if (pool.size === 0) return;
    }
  });
  expect(await endOf(await order.submit(null))).toBe('SUCCEEDED pack record pack record');
});

describe('a step without an undo that loses', () => {
  test.each([0, 20_000])('to another carrier fails a run that returns %i ms later', async (ms) => {
    const { scheduler, act, endOf } = await startedShop();
    const order = scheduler.durable('order', async (_input: null, run) => {
      await run.step('charge', act('charge'), { undo: act('refund') });
      await Promise.any([run.step('dhl', act('dhl', 9_000)), run.step('ups', act('ups'))]);
      await run.sleep('rest', { ms });
    });
    const run = await order.submit(null);
    expect([await endOf(run), await reasonOf(run)]).toEqual(['FAILED charge ups dhl', expect.stringContaining('dhl')]);
  });

  test.each([
    [{}, 'FAILED dhl'],
    [{ undo: 'harmless' } as const, 'SUCCEEDED ups dhl'],
  ])('to a deadline, with the options %j', async (options, end) => {
    const { scheduler, act, endOf } = await startedShop();
    const order = scheduler.durable('order', async (_input: null, run) => {
      await Promise.race([run.step('dhl', act('dhl', 9_000), options), deadline(run)]);
      await run.step('ups', act('ups'));
    });
    expect(await endOf(await order.submit(null))).toBe(end);
  });
});

test.each(['step', 'child'])('a harmless %s that has lost does not delay the result', async (kind) => {
  const { scheduler } = await startedShop();
  const look = ({ signal }: StepContext) => delay(60_000, signal);
  const [child, options] = [
    scheduler.handle('look', (_input: null, context) => look(context)),
    { undo: 'harmless' } as const,
  ];
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.step('ask', () => fail('timed out'), { ...ONCE, ...options }).catch(String);
    await Promise.race([
      kind === 'step' ? run.step('look', look, options) : run.call('look', child, null, options),
      deadline(run),
    ]);
  });
  const run = await order.submit(null);
  await scheduler.advance('7s');
  expect(await run.state()).toBe('SUCCEEDED');
});

describe.each([true, false])('the undo of a call may miss the shipment of its child (inner undo: %s)', (hasUndo) => {
  test.each(['has succeeded', 'has failed', 'was stopped'])('that %s', async (how) => {
    const { scheduler, act, ledger } = await startedShop();
    const fulfil = scheduler.durable('fulfil', async (_input: null, run) => {
      await run.step('charge', act('charge'), hasUndo ? { undo: act('refund') } : {});
      await run.step('ship', act('ship'));
      if (how === 'has failed') fail('no mail');
      if (how === 'was stopped') await run.waitFor('delivered');
    });
    const order = scheduler.durable('order', async (_input: null, run) => {
      await Promise.race([run.call('fulfil', fulfil, null, { undo: act('refund') }), deadline(run)]);
      if (how !== 'was stopped' || !hasUndo) fail('no invoice');
    });
    const run = await order.submit(null);
    expect(await reasonOf(run)).toContain('step "ship"');
    await expect(run.retry({ keepOthers: true })).rejects.toThrow('"fulfil" was compensated, but');
    await expect(run.retry({ input: 1 as never })).rejects.toThrow('"fulfil"');
    ledger.length = 0;
    await reasonOf(await run.retry({ repeat: ['fulfil'] }));
    if (how !== 'was stopped') expect(ledger).toContain('ship');
  });
});

test('the undo of a call covers a child with one effect', async () => {
  const { scheduler, act, endOf } = await startedShop();
  const pay = scheduler.durable('pay', (_input: null, run) => run.step('charge', act('charge')));
  const order = scheduler.durable('order', (_input: null, run) =>
    run.call('pay', pay, null, { undo: act('refund') }).then(() => fail('sold out')),
  );
  const run = await order.submit(null);
  expect(await reasonOf(run)).toMatch(/sold out$/);
  expect(await endOf(await run.retry())).toBe('FAILED charge refund charge refund');
});
