import { describe, expect, test } from 'vitest';
import { startedScheduler } from '../../testing/clock/test-scheduler.fixture.js';
import { checkCrashes } from '../../testing/durable/check-crashes.js';
import { defining, delay, fail, ONCE, trialOf, type Body } from '../../testing/durable/trial.fixture.js';
import type { DurableContext } from './context.js';
import { TestJournal } from './port.fixture.js';
import { at, ledgerOf, shopOf, type Order, type Shop } from '../../testing/durable/ledger.fixture.js';

const CANCEL = { signals: [at('cancel', 500)] };

describe.each<[string, Order]>([
  ['in a helper that loses before it ends', (shop) => Promise.race([shop.fulfil(900), shop.sleep(500)])],
  ['in a nested race', (shop) => Promise.race([Promise.all([shop.charge(), shop.sleep(999)]), shop.sleep(500)])],
  ['that ends before its all rejects', (shop) => Promise.all([shop.charge(), shop.soldOut(50)]).catch(String)],
  ['that ends after its all rejects', (shop) => Promise.all([shop.charge(90), shop.soldOut(50)]).catch(String)],
  ['that ends after its deadline', (shop) => Promise.race([shop.charge(90), shop.sleep(50)])],
])('a step with an undo %s', (where, lose) => {
  test.each([0, 5_000])('is compensated if the function returns %i ms later', async (ms) => {
    const order: Order = (shop) => lose(shop).then(() => shop.sleep(ms));
    // Other code may have awaited the helper, and so rely on a charge that has finished.
    const state = ms > 0 && where.includes('helper') ? 'FAILED' : 'SUCCEEDED';
    expect(await ledgerOf(order)).toBe(`${state} charge refund`);
  });

  test.each([1, 5_000])('fails the run before a later step of %i ms can rely on it', async (ms) => {
    const order: Order = (shop) => lose(shop).then(() => shop.step('mail', ms));
    expect(await ledgerOf(order)).toBe('FAILED charge refund');
  });
});

test.each([
  ['harmless', 'SUCCEEDED'],
  [() => {}, 'FAILED'],
])('a later step with the undo %s ends the run as %s', async (undo, state) => {
  const order: Order = ({ charge, sleep, step }) =>
    Promise.race([charge(90), sleep(50)]).then(() => step('mail', 500, { undo }));
  expect(await ledgerOf(order)).toBe(`${state} charge mail refund`);
});

test('two charges that each lose to a deadline are both compensated', async () => {
  const order: Order = async ({ charge, sleep }) => {
    for (const _card of [1, 2]) await Promise.race([charge(90), sleep(50)]).then(() => sleep(100));
  };
  expect(await ledgerOf(order)).toBe('SUCCEEDED charge charge refund refund');
});

describe('a loser that has gone on after a step with an undo', () => {
  const bill = async ({ charge, sleep }: Shop, chargeMs = 0): Promise<void> => {
    for (;;) await charge(chargeMs).then(() => sleep(300));
  };
  const billConcurrently = async ({ charge, sleep }: Shop): Promise<void> => {
    for (;;) await Promise.all([charge(), sleep(300)]);
  };
  const cancelled: Order = (shop) => Promise.race([shop.fulfil(), shop.cancel()]);

  test.each<[string, string, Order]>([
    ['a billing loop', 'charge charge', (shop) => Promise.race([bill(shop), shop.cancel()])],
    ['a loop in its next charge', 'charge charge refund', (shop) => Promise.race([bill(shop, 150), shop.cancel()])],
    ['a loop of concurrent calls', 'charge charge', (shop) => Promise.race([billConcurrently(shop), shop.cancel()])],
    ['an order', 'charge', cancelled],
    ['an order before a mail', 'charge mail', (shop) => cancelled(shop).then(() => shop.step('mail'))],
    [
      'a chain that ends after it has lost',
      'charge',
      ({ charge, sleep, cancel }) => Promise.race([charge().then(() => sleep(999)), cancel()]).then(() => sleep(999)),
    ],
    [
      'an order in its second charge before a shipment',
      'charge ship charge',
      ({ charge, cancel, step }) => Promise.race([charge().then(() => charge(900)), cancel()]).then(() => step('ship')),
    ],
    ['a helper of a rejected all', 'charge', (shop) => Promise.all([shop.fulfil(), shop.soldOut(50)]).catch(String)],
    [
      'a loop that was started before its race',
      'charge charge',
      (shop) => {
        const billed = bill(shop);
        return shop.sleep(10).then(() => Promise.race([billed, shop.cancel()]));
      },
    ],
  ])('fails the run, and is not compensated: %s', async (_what, ledger, order) => {
    expect(await ledgerOf(order, CANCEL)).toBe(`FAILED ${ledger}`);
  });

  test('is compensated if the function throws', async () => {
    expect(await ledgerOf((shop) => cancelled(shop).then(() => fail('no')), CANCEL)).toBe('FAILED charge refund');
  });

  test('is kept by a loop that races only its sleep', async () => {
    const order: Order = async ({ charge, sleep, cancel }) => {
      do await charge();
      while (!(await Promise.race([sleep(300), cancel()])));
    };
    expect(await ledgerOf(order, CANCEL)).toBe('SUCCEEDED charge charge');
  });

  test('is not compensated after a crash either', async () => {
    const body: Body = (run, effect) => cancelled(shopOf(run, effect));
    const { writes } = await trialOf(body, CANCEL);
    expect(await ledgerOf(cancelled, { ...CANCEL, crashes: [`after write ${writes.length}`] })).toBe('FAILED charge');
  });

  test('is left to the code that a retry finds', async () => {
    const [{ scheduler }, ledger] = [await startedScheduler(), [] as string[]];
    let throws = false;
    const order = scheduler.durable('order', async (_input: null, run) => {
      await cancelled(shopOf(run, (name) => ledger.push(name) > 0));
      if (throws) fail('cancelled');
    });
    const run = await order.submit(null);
    await scheduler.advance(500).then(() => run.signal('cancel'));
    await expect(run.result()).rejects.toThrow('step "charge"');
    const retry = await run.retry();
    await expect(retry.result()).rejects.toThrow('step "charge"');
    expect(ledger).toEqual(['charge']);
    throws = true;
    await expect((await retry.retry()).result()).rejects.toThrow('cancelled');
    expect(ledger).toEqual(['charge', 'refund']);
  });

  test('fails a parent that catches the failure of its child', async () => {
    const { scheduler } = await startedScheduler();
    const child = scheduler.durable('bill', (_input: null, run) => {
      const shop = shopOf(run, () => true);
      return Promise.race([bill(shop), shop.sleep(500)]);
    });
    const parent = scheduler.durable('parent', (_input: null, run) => run.call('bill', child, null).catch(String));
    await expect((await parent.submit(null)).result()).rejects.toThrow('"bill" failed without compensating');
  });
});

describe('a loser that the deadline has stopped', () => {
  const paid = ({ run }: Shop) => run.waitFor('paid');
  const collect = async (shop: Shop): Promise<never> => {
    for (;;) await paid(shop).then(() => shop.step('keep'));
  };

  test.each<[string, string, Order]>([
    ['before it could act on its signal', 'FAILED ', (shop) => paid(shop).then(() => shop.sleep(900))],
    [
      'in a backoff after its signal',
      'FAILED ',
      (shop) => paid(shop).then(() => shop.run.step('a', () => fail('503'))),
    ],
    ['while it waits for its next signal', 'SUCCEEDED keep', collect],
    ['in the charge for a shipment', 'FAILED ship charge', ({ step, charge }) => step('ship').then(() => charge(900))],
  ])('%s ends as %s', async (_when, ledger, lose) => {
    const order: Order = (shop) => Promise.race([lose(shop), shop.run.sleep('deadline', { ms: 500 })]);
    expect(await ledgerOf(order, ledger.includes('ship') ? {} : { signals: [at('paid', 400)] })).toBe(ledger);
  });

  test('fails the run if it was started earlier, and so still takes a signal', async () => {
    const order: Order = async (shop) => {
      const payment = (async () => void (await paid(shop)))();
      await shop.step('reserve');
      await Promise.race([payment, shop.sleep(100)]);
      await shop.step('release', 900);
    };
    expect(await ledgerOf(order, { signals: [at('paid', 400)] })).toBe('FAILED reserve release');
  });
});

describe('a step without an undo does not start', () => {
  test.each<[string, string, Order]>([
    ['a second charge', 'charge charge refund refund', ({ charge }) => Promise.any([charge(900), charge(100)])],
    ['its own webhook', 'charge refund', ({ charge, run }) => Promise.race([charge(900), run.waitFor('cancel')])],
  ])('after a charge has lost to %s', async (_rival, ledger, pay) => {
    const order: Order = (shop) => pay(shop).then(() => shop.step('ship'));
    expect(await ledgerOf(order, CANCEL)).toBe(`FAILED ${ledger}`);
  });

  test.each([
    [{}, 'FAILED charge refund'],
    [{ undo: 'harmless' }, 'FAILED release charge refund'],
  ])('in a finally block with the options %j ends as %s', async (options, ledger) => {
    const order: Order = ({ charge, sleep, step }) =>
      Promise.race([charge(900), sleep(50).then(() => fail('late'))]).finally(() => step('release', 0, options));
    expect(await ledgerOf(order)).toBe(ledger);
  });

  test('and the reason names the failure that the function had caught', async () => {
    const { outcome } = await trialOf((run, effect) => {
      const { charge, soldOut, step } = shopOf(run, effect);
      return Promise.all([charge(), soldOut(50)]).catch(() => step('ship'));
    });
    expect(outcome.reason).toMatch(
      /^step "ship" was not started.*"charge".*allSettled.*'harmless'; step "reserve" had failed/,
    );
  });
});

describe('a loser that has started a step without an undo', () => {
  const fulfil = async ({ step, sleep }: Shop, ms: number, options = {}): Promise<void> => {
    await step('pay', ms, options);
    await sleep(9_000);
    await step('ship');
  };

  test.each<[string, string, Order]>([
    ['in that step', 'FAILED pay', (shop) => fulfil(shop, 900)],
    ['after that step', 'FAILED pay', (shop) => fulfil(shop, 0)],
    ['after a harmless step', 'SUCCEEDED pay', (shop) => fulfil(shop, 0, { undo: 'harmless' })],
    ['in a step that is itself in the race', 'FAILED pay', ({ step }) => step('pay', 900)],
  ])('and is stopped %s ends as %s', async (_where, ledger, lose) => {
    expect(await ledgerOf((shop) => Promise.race([lose(shop), shop.run.sleep('deadline', { ms: 500 })]))).toBe(ledger);
  });
});

test.each([
  ['FAILED', {}],
  ['SUCCEEDED', { undo: 'harmless' }],
])('a loser that was started before its race, and sleeps after a step, ends as %s', async (state, options) => {
  const order: Order = async ({ step, sleep }) => {
    await step('look');
    const fulfilled = (async () => {
      await step('pay', 0, options);
      await sleep(9_000);
    })();
    await step('mail', 100);
    await Promise.race([fulfilled, sleep(500)]);
  };
  expect(await ledgerOf(order)).toBe(`${state} look pay mail`);
});

describe('a step without an undo in a rejected Promise.all', () => {
  test('finishes its attempt although the function has returned', async () => {
    const order: Order = ({ step, soldOut }) => Promise.all([step('pay back', 900), soldOut(50)]).catch(String);
    expect(await ledgerOf(order)).toBe('SUCCEEDED pay back');
  });

  test.each([10, 900])('fails the run if that attempt fails after %i ms', async (ms) => {
    const order: Order = ({ run, soldOut }) =>
      Promise.all([run.step('pay back', () => delay(ms).then(() => fail('busy'))), soldOut(50)]).catch(String);
    expect(await ledgerOf(order)).toBe('FAILED ');
  });
});

test('the compensation of a step that a shutdown has interrupted waits for its late request', async () => {
  const [journal, stop] = [new TestJournal(), new AbortController()];
  const order = (run: DurableContext) => run.step('charge', () => stop.abort(), { ...ONCE, undo: () => 'refund' });
  await journal.execute(order, { signal: stop.signal });
  expect(await journal.execute(order, {}, { abortGraceMs: 60_000 })).toMatchObject({
    type: 'suspended',
    untilMs: 31_000,
  });
});

test('a loser is compensated wherever the worker crashes', async () => {
  const define = defining((run, effect) => {
    const { charge, sleep } = shopOf(run, effect);
    return Promise.race([Promise.all([charge(), run.waitFor('packed')]), sleep(500)]);
  });
  await checkCrashes({
    define,
    check: ({ state, effects }) => state === 'SUCCEEDED' && effects.at(-1) === 'refund',
  });
});

describe('ordinary code keeps its charge', () => {
  const remind = async ({ sleep, step }: Shop): Promise<void> => {
    for (;;) await sleep(400).then(() => step('mail', 200, { undo: 'harmless' }));
  };
  const approve = async (shop: Shop): Promise<void> => {
    await shop.charge();
    const reminders = remind(shop);
    await shop.sleep(1);
    await Promise.race([reminders, shop.run.waitFor('approve')]);
  };

  test.each<[string, Order]>([
    ['a helper wins', (shop) => Promise.race([shop.fulfil(), shop.cancel()])],
    ['a reminder loses', (shop) => shop.charge().then(() => Promise.race([remind(shop), shop.run.waitFor('approve')]))],
    ['an earlier reminder loses', approve],
    ['an earlier reminder loses in a helper', (shop) => Promise.all([approve(shop), shop.sleep(900)])],
    [
      'a harmless reminder loses',
      async ({ charge, step, run }) => {
        await charge();
        await Promise.race([
          step('mail', 0, { undo: 'harmless' }).then(() => run.waitFor('never')),
          run.waitFor('approve'),
        ]);
      },
    ],
    ['a timeout wins', (shop) => shop.charge().then(() => Promise.race([shop.cancel(), shop.sleep(10)]))],
    ['allSettled has a failure', (shop) => Promise.allSettled([shop.charge(), shop.soldOut(50)])],
    [
      'a loser is awaited again',
      async ({ charge, soldOut }) => {
        const charged = charge();
        await Promise.all([charged, soldOut(50)]).catch(() => charged);
      },
    ],
  ])('if %s', async (_what, order) => {
    const ledger = await ledgerOf(
      (shop) => (shop.run.allowUnread('approve'), order(shop).then(() => shop.step('last'))),
      {
        signals: [at('approve', 500)],
      },
    );
    expect(ledger).toMatch(/^SUCCEEDED charge( mail| ship)* last( mail)?$/);
  });
});

describe('a step without an undo', () => {
  const refunding =
    (rival: Order): Order =>
    async (shop) => {
      await shop.step('pay', 1_000);
      const ship = async () => await shop.step('ship', 1_000).then(() => 'shipped');
      if ((await Promise.race([ship(), rival(shop)])) !== 'shipped') await shop.step('pay back', 2_000);
    };

  test.each<[string, Order]>([
    ['a buffered signal', (shop) => shop.cancel()],
    [
      'a deadline that has passed',
      ({ run }) => (run.allowUnread('cancel'), run.sleep('deadline', { until: new Date(0) })),
    ],
  ])('does not start in a race with %s', async (_what, rival) => {
    expect(await ledgerOf(refunding(rival), CANCEL)).toBe('SUCCEEDED pay pay back');
  });

  test('finishes before a signal can win, which then fails the run as unread', async () => {
    const order = refunding((shop) => shop.cancel());
    expect(await ledgerOf(order, { signals: [at('cancel', 1_500)] })).toBe('FAILED pay ship');
  });

  test('delays a signal for only 30 s', async () => {
    const order: Order = ({ step, cancel }) => Promise.race([step('render', 50_000), cancel()]);
    const { outcome } = await trialOf((run, effect) => order(shopOf(run, effect)), CANCEL);
    expect(outcome.reason).toContain('step "render" has lost a race');
  });

  test('lets the run succeed if it is the last, and in flight at a cancellation', async () => {
    const order: Order = ({ charge, step }) => charge().then(() => step('ship', 5_000));
    expect(await ledgerOf(order, { cancelAtMs: 1_000 })).toBe('SUCCEEDED charge ship');
  });
});

test('the compensation of a step that has timed out waits for its late request', async () => {
  const { outcome } = await trialOf((run, effect) =>
    run.step('charge', ({ signal }) => (void delay(15_000).then(() => effect('charge')), delay(15_000, signal)), {
      ...ONCE,
      timeoutMs: 1_000,
      undo: () => effect('refund'),
    }),
  );
  expect(outcome.effects).toEqual(['charge', 'refund']);
});

test.each(['has ended', 'was interrupted'])('a deploy cannot drop the undo of a step that %s', async (how) => {
  const [journal, crash, refunds] = [new TestJournal(), new AbortController(), [] as unknown[]];
  const order = (options: object) => async (run: DurableContext) => {
    await run.step('charge', () => (how === 'has ended' ? undefined : crash.abort()), options);
    await run.step('pack', () => crash.abort());
    fail('sold out');
  };
  const withUndo = order({ undo: () => refunds.push('refund') });
  await journal.execute(withUndo, { signal: crash.signal });
  const undo = { state: 'UNDO_FAILED', reason: expect.stringContaining('"charge"') };
  expect(await journal.execute(order({}))).toMatchObject({ type: 'failed', undo });
  journal.records.push({ type: 'undo-resumed', runId: 'retry' });
  const resumed = await journal.execute(withUndo, { nowMs: () => 2_000 });
  expect([resumed, refunds]).toMatchObject([{ undo: { state: 'UNDONE' } }, ['refund']]);
});

test('a loser keeps the steps that release 0.5.0 has recorded', async () => {
  const journal = new TestJournal();
  journal.records.push({ type: 'ended', kind: 'step', step: 'charge', atMs: 0 });
  const bill = (run: DurableContext) =>
    run.step('charge', () => 1, { undo: () => fail('refunded') }).then(() => run.waitFor('next'));
  const outcome = await journal.execute((run) => Promise.race([bill(run), run.sleep('end', { ms: 0 })]));
  expect(outcome.type).toBe('returned');
});
