import { describe, expect, test } from 'vitest';
import { PermanentFailure, type DurableContext, type RunFailure } from '../../tasks/index.js';
import { submitTask } from '../../tasks/requests.js';
import { definitionOf } from '../../tasks/task-options.js';
import { delay, fail, ONCE } from '../durable/trial.fixture.js';
import { deployed } from './deploys.fixture.js';
import { reasonOf, startedShop } from './shop.fixture.js';
import type { TestScheduler } from './test-scheduler.js';

const decline = () => Promise.reject(new PermanentFailure('declined'));

/** A shop whose function `ship` fails on a suspicion, because the result of its shipment cannot be stored. */
async function suspiciousShop() {
  const shop = await startedShop({ history: {} });
  const shipAndDoubt = (run: DurableContext) =>
    run.step('ship', (step) =>
      shop
        .act(
          'ship',
          1_000,
        )(step)
        .then(() => Symbol('label')),
    );
  return { ...shop, shipAndDoubt, ship: shop.scheduler.durable('ship', (_input: null, run) => shipAndDoubt(run)) };
}

/** Submits a workflow as a task file does, because only there can a step be a durable function. */
async function submitSaga(scheduler: TestScheduler, shape = 'step') {
  const task = (name: string) => definitionOf(name, name, { value: null }, { kind: 'now' }, ONCE);
  const work = (name: string) => {
    const { executor, retry, timeoutMs, leaseMs, simulate } = task(name);
    return { executor, retry, timeoutMs, leaseMs, simulate };
  };
  const inner = { kind: 'workflow', steps: [{ ...work('ship'), id: 'inner', after: [], when: 'succeeded' }] } as const;
  const ship = {
    ...work('ship'),
    ...(shape.includes('fan-out') && { shards: { count: 1, atOnce: 1 } }),
    ...(shape.includes('sub-workflow') && { executor: inner }),
  };
  const steps = [
    { ...work('charge'), id: 'charge', after: [], when: 'succeeded', undo: work('refund') },
    { ...ship, id: 'ship', after: ['charge'], when: 'succeeded' },
    { ...work('mail'), id: 'mail', after: ['ship'], when: 'succeeded' },
    { ...work('refund'), id: 'refund', after: ['mail'], when: 'failed' },
  ] as const;
  const order = { ...task('order'), executor: { kind: 'workflow', steps } } as const;
  return scheduler.run((await submitTask(scheduler.task('order')['submitter'].client, order)).executionId);
}

describe('around a run that has failed on a suspicion', () => {
  test('a workflow neither compensates nor runs its onFailure step', async () => {
    const { scheduler, act, endOf } = await suspiciousShop();
    for (const name of ['charge', 'refund', 'mail']) scheduler.handle(name, act(name));
    const run = await submitSaga(scheduler);
    expect(await endOf(run)).toBe('FAILED charge ship');
    expect(await reasonOf(run)).toMatch(/not compensated, so any effect of step charge, step ship remains$/);
  });

  test.each(['throws', 'is cancelled'])(
    'a parent that %s before it gets the failure does not compensate',
    async (how) => {
      const { scheduler, act, endOf, ship } = await suspiciousShop();
      const order = scheduler.durable('order', async (_input: null, run) => {
        await run.step('charge', act('charge'), { undo: act('refund') });
        await Promise.all([
          run.call('ship', ship, null),
          run.sleep('deadline', { ms: 500 }).then(() => how === 'throws' && decline()),
        ]);
      });
      const run = await order.submit(null);
      await scheduler.advance(200).then(() => order.pause());
      await scheduler.advance('5s');
      if (how !== 'throws') await run.cancel();
      await order.resume();
      expect(await endOf(run)).toMatch(/^(FAILED|CANCELLED) charge ship$/);
      expect(await reasonOf(run)).toContain('not compensated, so any effect of step "charge"');
    },
  );

  test('a retry that is cancelled before it has continued the child does not compensate', async () => {
    const { scheduler, act, endOf, ship } = await suspiciousShop();
    const order = scheduler.durable('order', async (_input: null, run) => {
      await run.step('charge', act('charge'), { undo: act('refund') });
      await run.call('ship', ship, null);
    });
    const first = await order.submit(null);
    await reasonOf(first).then(() => order.pause());
    const retry = await first.retry();
    await retry.cancel().then(() => order.resume());
    expect(await endOf(retry)).toBe('CANCELLED charge ship');
  });

  test('its onFailure task is told so', async () => {
    const { scheduler, shipAndDoubt } = await suspiciousShop();
    const told: unknown[] = [];
    scheduler.handle('alert', ({ keepsEffects }: RunFailure) => void told.push(keepsEffects));
    const body = (ships: boolean, run: DurableContext) => (ships ? shipAndDoubt(run) : fail('sold out'));
    const order = scheduler.durable('order', body, { onFailure: { task: 'alert' } });
    for (const ships of [true, false]) await order.submit(ships).then(() => scheduler.advance('1m'));
    expect(told).toEqual([true, undefined]);
  });

  test.each(['1m', '40d'])('a webhook is not told to refund after %s, although no step has an undo', async (wait) => {
    const { scheduler, ship } = await suspiciousShop();
    await ship.submit(null, { key: 'o1' });
    await scheduler.advance(wait);
    await expect(ship.signal('o1', 'paid', 1, { key: 'e1' })).rejects.toMatchObject({ code: 'uncompensated' });
  });
});

test('the wording of an error does not decide whether a run has kept its effects', async () => {
  const { scheduler } = await startedShop();
  const order = scheduler.durable('order', () =>
    fail('upstream; the run was not compensated, so any effect of x remains'),
  );
  const run = await order.submit(null);
  await reasonOf(run);
  await expect(run.signal('paid', 1)).rejects.toMatchObject({ code: 'ended' });
});

test('the wording of an error does not make a retry take a refunded charge as paid', async () => {
  const { scheduler, act, endOf } = await startedShop();
  let isDown = true;
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.step('charge', act('charge'), { undo: act('refund') });
    if (isDown) fail('the function returned without reading a signal, says another run');
    await run.step('ship', act('ship'));
  });
  const run = await order.submit(null);
  await reasonOf(run);
  isDown = false;
  expect(await endOf(await run.retry({ keepOthers: true }))).toBe('SUCCEEDED charge refund charge ship');
});

describe.each(['step', 'call', 'step of a child', 'step of a child that continues as new'])(
  "after a %s with undo: 'impossible'",
  (kind) => {
    /** An order that charges, ships, and then runs `rest`. */
    async function shopWith(rest: (run: DurableContext) => Promise<unknown>, shipment?: () => Promise<unknown>) {
      const shop = await startedShop();
      const { scheduler, act } = shop;
      const [work, final] = [shipment ?? act('ship', 1_000), { undo: 'impossible' } as const];
      const plain = scheduler.handle('plain', work, ONCE);
      const child = scheduler.durable('child', async (isShipped: boolean, run): Promise<unknown> => {
        if (!isShipped) await run.step('ship', work, { ...ONCE, ...final });
        return !isShipped && kind.includes('continues') && run.continueAsNew(true);
      });
      const order = scheduler.durable('order', async (_input: null, run) => {
        await run.step('charge', act('charge'), { undo: act('refund') });
        if (kind === 'step') await run.step('ship', work, { ...ONCE, ...final });
        else await (kind === 'call' ? run.call('ship', plain, null, final) : run.call('ship', child, false));
        await rest(run);
      });
      return { ...shop, run: await order.submit(null) };
    }

    test('a failure refunds nothing, and the retry goes on', async () => {
      let isDown = true;
      const { run, endOf } = await shopWith((run) =>
        run.step('mail', () => isDown && fail('down'), { undo: 'harmless' }),
      );
      expect(await endOf(run)).toBe('FAILED charge ship');
      expect(await reasonOf(run)).toContain('not compensated, so any effect of step "charge"');
      isDown = false;
      expect(await endOf(await run.retry())).toBe('SUCCEEDED charge ship');
    });

    test.each([500, 5_000])('a cancellation after %i ms refunds nothing, and the retry goes on', async (ms) => {
      const { scheduler, run, endOf } = await shopWith((run) => run.sleep('review', { ms: 60_000 }));
      await scheduler.advance(ms).then(() => run.cancel());
      expect(await endOf(run)).toBe('CANCELLED charge ship');
      await expect(run.signal('paid', 1)).rejects.toMatchObject({ code: 'uncompensated' });
      expect(await endOf(await run.retry())).toBe('SUCCEEDED charge ship');
    });

    test('the retry of a failed compensation reverses only that step', async () => {
      let isDown = true;
      const undo = () => isDown && fail('down');
      const { run, endOf } = await shopWith((run) =>
        run.step('points', () => fail('lost'), { ...ONCE, undo }).catch(String),
      );
      expect(await endOf(run)).toBe('FAILED charge ship');
      isDown = false;
      expect(await endOf(await run.retry())).toBe('FAILED charge ship');
    });

    test.each([
      ['may have shipped', () => delay(1_000).then(() => fail('no response')), 'FAILED charge'],
      ['was declined', decline, 'FAILED charge refund'],
    ])('that %s', async (_what, shipment, end) => {
      const { run, endOf } = await shopWith(() => Promise.resolve(), shipment);
      expect(await endOf(run)).toBe(end);
    });
  },
);

test("a child with undo: 'impossible' that is cancelled before it starts does not prevent the refund", async () => {
  const { scheduler, act, endOf } = await startedShop();
  const ship = scheduler.handle('ship', act('ship'));
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.step('charge', act('charge'), { undo: act('refund') });
    await run.call('ship', ship, null, { undo: 'impossible' });
  });
  const run = await ship.pause().then(() => order.submit(null));
  await scheduler.advance('1s').then(() => run.cancel());
  expect(await endOf(run)).toBe('CANCELLED charge refund');
});

describe.each(['step', 'fan-out', 'sub-workflow', 'fan-out of sub-workflows'])('a workflow whose %s', (shape) => {
  test.each([
    ['succeeds', 'FAILED'],
    ['fails', 'FAILED'],
    ['is cancelled', 'CANCELLED'],
    ['exceeds the deadline', 'FAILED'],
  ])('has shipped is not compensated if that %s', async (how, state) => {
    const { scheduler, act, endOf } = await startedShop();
    for (const name of ['charge', 'refund']) scheduler.handle(name, act(name));
    scheduler.handle('mail', decline);
    scheduler.durable('ship', async (_input: null, run) => {
      await run.step('ship', act('ship'), { undo: 'impossible' });
      if (how !== 'succeeds') await (how === 'fails' ? decline() : run.waitFor('delivered'));
    });
    const run = await submitSaga(scheduler, shape);
    if (how === 'is cancelled') await scheduler.advance('5s').then(() => run.cancel());
    expect(await endOf(run)).toBe(`${state} charge ship`);
  });
});

describe('around a run whose compensation has failed', () => {
  async function bookedShop() {
    const shop = await startedShop();
    const carrier = { isDown: true };
    const undo = (_result: unknown, step: unknown) => (carrier.isDown ? fail('down') : shop.act('recall')(step));
    const ship = shop.scheduler.durable('ship', async (_input: null, run) => {
      await run.step('book', shop.act('book'), { ...ONCE, undo });
      await decline();
    });
    return { ...shop, carrier, ship };
  }

  test('a parent compensates only after the retry of that run', async () => {
    const { scheduler, act, endOf, carrier, ship } = await bookedShop();
    let childId = '';
    scheduler.on('failed', ({ runId }) => void (childId ||= runId));
    const order = scheduler.durable('order', async (_input: null, run) => {
      await run.step('charge', act('charge'), { undo: act('refund') });
      await run.call('ship', ship, null);
    });
    const run = await order.submit(null);
    expect(await endOf(run)).toBe('FAILED charge book');
    carrier.isDown = false;
    await reasonOf(await scheduler.run(childId).retry());
    expect(await endOf(await run.retry())).toBe('FAILED charge book recall refund');
  });

  test('a workflow is not compensated', async () => {
    const { scheduler, act, endOf } = await bookedShop();
    for (const name of ['charge', 'refund']) scheduler.handle(name, act(name));
    expect(await endOf(await submitSaga(scheduler))).toBe('FAILED charge book');
  });
});

test('a point of no return outlasts continueAsNew', async () => {
  const { scheduler, act, endOf } = await startedShop();
  const order = scheduler.durable('order', async (isShipped: boolean, run) => {
    if (!isShipped) await run.step('ship', act('ship'), { undo: 'impossible' }).then(() => run.continueAsNew(true));
    await run.step('charge', act('charge'), { undo: act('refund') });
    await decline();
  });
  const run = await order.submit(false);
  expect(await endOf(run)).toBe('FAILED ship charge');
  await expect(run.signal('paid', 1)).rejects.toMatchObject({ code: 'uncompensated' });
});

test.each(['step', 'child'])(
  'a retry that fails before it repeats the %s that has shipped refunds nothing',
  async (kind) => {
    const { scheduler, act, endOf } = await startedShop();
    const shipIn = (run: DurableContext) => run.step('ship', act('ship'), { undo: 'impossible' });
    const ship = scheduler.durable('ship', (_input: null, run) => shipIn(run));
    let mail = (): unknown => fail('down');
    const order = scheduler.durable('order', async (_input: null, run) => {
      await run.step('charge', act('charge'), { undo: act('refund') });
      const [mailed] = await Promise.allSettled([run.step('mail', () => mail(), ONCE)]);
      if (mailed.status === 'rejected' && String(mailed.reason).includes('declined')) throw mailed.reason;
      await (kind === 'step' ? shipIn(run) : run.call('ship', ship, null));
      if (mailed.status === 'rejected') throw mailed.reason;
    });
    let run = await order.submit(null);
    expect(await endOf(run)).toBe('FAILED charge ship');
    mail = decline;
    for (let count = 0; count < 2; count++) {
      run = await run.retry({ keepOthers: true });
      expect(await endOf(run)).toBe('FAILED charge ship');
    }
  },
);

test('a run does not succeed if a child that has lost a race has shipped', async () => {
  const { scheduler, act, endOf } = await startedShop();
  const ship = scheduler.durable('ship', async (_input: null, run) => {
    await run.step('ship', act('ship'), { undo: 'impossible' });
    await run.waitFor('delivered');
  });
  const order = scheduler.durable('order', (_input: null, run) =>
    Promise.race([run.call('ship', ship, null, { undo: act('recall') }), run.sleep('deadline', { ms: 5_000 })]),
  );
  expect(await endOf(await order.submit(null))).toBe('FAILED ship');
});

test('an order is refunded once the operator has said that its doubtful shipment did not happen', async () => {
  const { scheduler, act, endOf } = await startedShop();
  let ship = (): unknown => fail('no response');
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.step('charge', act('charge'), { undo: act('refund') });
    await run.step('ship', () => ship(), { undo: 'impossible' });
  });
  const first = await order.submit(null);
  await reasonOf(first);
  ship = decline;
  const second = await first.retry();
  expect(await endOf(second)).toBe('FAILED charge');
  expect(await endOf(await second.retry({ repeat: ['ship'], keepOthers: true }))).toBe('FAILED charge refund');
});

test('a shipment in doubt stays a point of no return after a deploy that no longer says so', async () => {
  const { scheduler, act, ledger } = await startedShop();
  const retry = { maxAttempts: 2, initialMs: 10_000 };
  const register = (on: TestScheduler, options: object) =>
    on.durable('order', async (_input: null, run) => {
      await run.step('charge', act('charge'), { undo: act('refund') });
      await run.step('ship', (step) => act('ship')(step).then(() => fail('no response')), { retry, ...options });
    });
  const { id } = await register(scheduler, { undo: 'impossible' }).submit(null);
  await scheduler.advance(1_000);
  const next = await deployed(scheduler, (on) => register(on, {}));
  await next.advance('5m');
  expect([await next.run(id).state(), ...ledger]).toEqual(['FAILED', 'charge', 'ship']);
});

test('a child that ships after it has lost a race is not recalled', async () => {
  const { scheduler, act, endOf } = await startedShop();
  const ship = scheduler.durable('ship', (_input: null, run) =>
    run.step('ship', act('ship', 1_000), { undo: 'impossible' }),
  );
  const order = scheduler.durable('order', async (_input: null, run) => {
    await Promise.race([run.call('ship', ship, null, { undo: act('refund') }), run.sleep('deadline', { ms: 500 })]);
    await run.sleep('later', { ms: 5_000 });
  });
  expect(await endOf(await order.submit(null))).toBe('FAILED ship');
});

test('a shipped order says that its cancelled child has refunded, and its retry charges again', async () => {
  const { scheduler, act, endOf } = await startedShop();
  const pay = scheduler.durable('pay', async (_input: null, run) => {
    await run.step('charge', act('charge'), { undo: act('refund') });
    await run.sleep('settle', { ms: 60_000 });
  });
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.step('ship', act('ship'), { undo: 'impossible' });
    await run.call('pay', pay, null);
  });
  const run = await order.submit(null);
  await scheduler.advance(5_000).then(() => run.cancel());
  expect(await reasonOf(run)).toMatch(/a child has compensated its own steps.*step "ship".* remains/);
  expect(await endOf(await run.retry())).toBe('SUCCEEDED ship charge refund charge');
});

test('a retry keeps a payment whose undoSignal has not run, and refunds it if the shipment is declined', async () => {
  const { scheduler, act, endOf } = await startedShop();
  let ship = (): unknown => fail('no response');
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.undoSignal('paid#1', act('refund'));
    await Promise.all([run.waitFor('paid#1'), run.waitFor('paid#1')]);
    await run.step('ship', () => ship(), { undo: 'impossible' });
  });
  const first = await order.submit(null);
  for (const key of ['deposit', 'rest']) await first.signal('paid#1', key, { key });
  await reasonOf(first);
  ship = decline;
  expect(await endOf(await first.retry({ repeat: ['ship'], keepOthers: true }))).toBe('FAILED refund refund');
});

test('a run that is cancelled before its start refunds the signals of each undoSignal', async () => {
  const { scheduler, act, endOf } = await startedShop();
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.undoSignal('card', act('card'));
    await run.undoSignal('voucher', act('voucher'));
    await run.step('ship', act('ship'));
  });
  await order.pause();
  const run = await order.submit(null);
  for (const name of ['card', 'voucher']) await run.signal(name, 1);
  await run.cancel().then(() => order.resume());
  expect(await endOf(run)).toBe('CANCELLED voucher card');
});

test('a webhook is not told to refund a shipment from before continueAsNew', async () => {
  const { scheduler, act, endOf } = await startedShop();
  const order = scheduler.durable('order', async (isShipped: boolean, run): Promise<unknown> => {
    if (isShipped) return run.waitFor('delivered');
    await run.step('ship', act('ship', 1_000), { undo: 'impossible' });
    return run.continueAsNew(true);
  });
  const run = await order.submit(false);
  await scheduler.advance(500).then(() => order.pause());
  await scheduler
    .advance(5_000)
    .then(() => run.cancel())
    .then(() => order.resume());
  expect(await endOf(run)).toBe('CANCELLED ship');
  await expect(run.signal('paid', 1)).rejects.toMatchObject({ code: 'uncompensated' });
});
