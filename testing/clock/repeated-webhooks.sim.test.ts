import { describe, expect, test, vi } from 'vitest';
import { PermanentFailure, type DurableContext, type Run, type TaskRejected } from '../../tasks/index.js';
import { delay, fail } from '../durable/trial.fixture.js';
import { reasonOf, startedShop } from './shop.fixture.js';
import type { TestScheduler } from './test-scheduler.js';

/** Sends the webhook of a payment, and returns the code of its rejection. */
function pay(run: Run<unknown>, key = 'e1'): Promise<unknown> {
  return run.signal('paid', key, { key }).then(
    () => 'accepted',
    (error: TaskRejected) => error.code,
  );
}

async function openRunOf(scheduler: TestScheduler, task: string): Promise<Run<unknown>> {
  await scheduler.advance('1s');
  const [run] = await Array.fromAsync(scheduler.runs({ task, state: 'PENDING' }));
  return scheduler.run(run!.id);
}

describe.each(['is cancelled', 'fails'])('while a run that %s waits for its child', (how) => {
  async function stopped(undo: 'impossible' | 'harmless', hasUndoSignal: boolean) {
    const shop = await startedShop();
    const { scheduler, act } = shop;
    const deliver = scheduler.durable('deliver', async (_input: null, run) => {
      await run.step('ship', () => 0, { undo });
      await run.waitFor('delivered');
    });
    const order = scheduler.durable('order', async (_input: null, run) => {
      if (hasUndoSignal) await run.undoSignal('paid', act('refund'));
      await run.step('reserve', () => 0, { undo: () => delay(5_000) });
      await Promise.race([
        run.call('deliver', deliver, null),
        run.sleep('end', { ms: 5_000 }).then(() => fail('late')),
      ]);
    });
    const run = await order.submit(null);
    await scheduler.advance('1s').then(() => deliver.pause());
    if (how === 'is cancelled') await run.cancel();
    await scheduler.advance('10s');
    return { ...shop, run, deliver };
  }

  test.each([
    ['impossible', []],
    ['harmless', ['refund']],
  ] as const)('a payment is refunded only if the child leaves nothing, with undo: %s', async (undo, refunds) => {
    const { run, deliver, ledger } = await stopped(undo, true);
    expect(await pay(run)).toBe('accepted');
    await deliver.resume().then(() => reasonOf(run));
    expect(ledger).toEqual(refunds);
  });

  test('a payment is rejected once the compensation has started', async () => {
    const { scheduler, run, deliver } = await stopped('harmless', false);
    await deliver.resume().then(() => scheduler.advance('2s'));
    await expect(run.signal('paid', 1)).rejects.toThrow('is being compensated');
  });
});

/** Reads a payment, refunds it, and fails. */
async function soldOut(_input: null, run: DurableContext): Promise<void> {
  await run.undoSignal('paid', () => 0);
  await run.waitFor('paid', { timeoutMs: 60_000 });
  fail('sold out');
}

describe.each([
  ['accepted', 'taken'],
  ['ended', 'ended'],
])('a webhook that was %s is %s at the id of', (first, again) => {
  async function refund(run: Run<unknown>, top = run): Promise<void> {
    if (first === 'ended') await reasonOf(top);
    expect(await pay(run)).toBe(first);
    await reasonOf(run);
  }

  test.each([{}, { key: 'o1' }])('each later retry, with %j', async (options) => {
    const { scheduler } = await startedShop();
    let run: Run<unknown> = await scheduler.durable('order', soldOut).submit(null, options);
    await refund(run);
    for (const how of [
      { repeat: ['paid'], keepOthers: true },
      { fresh: true },
      { fresh: true },
      { repeat: ['paid'] },
    ]) {
      run = await run.retry(how);
      expect(await pay(run)).toBe(again);
      await reasonOf(run);
      // An accepted payment has had its refund, so the sender must not get `ended`.
      expect(await pay(run)).toBe(first);
    }
    expect(await pay(await run.retry({ fresh: true }), 'e2')).toBe('accepted');
  });

  test.each([{ dedupeWhileOpen: true }, { dedupeForMs: 1 }, { debounceMs: 1 }])(
    'the next run, with %j',
    async (how) => {
      const { scheduler } = await startedShop();
      const order = scheduler.durable('order', soldOut, how);
      await refund(await order.submit(null, { key: 'o1' }));
      await scheduler.advance('1s');
      expect(await pay(await order.submit(null, { key: 'o1' }))).toBe(again);
    },
  );

  test.each(['child', 'grandchild'])('the %s that takes the place of the first', async (kind) => {
    const { scheduler } = await startedShop();
    const payment = scheduler.durable('payment', soldOut);
    const checkout = scheduler.durable('checkout', (_input: null, run) => run.call('pay', payment, null));
    const child = kind === 'child' ? payment : checkout;
    const order = scheduler.durable('order', (_input: null, run) => run.call('go', child, null));
    let run: Run<unknown> = await order.submit(null);
    const receiver = () => openRunOf(scheduler, 'payment');
    await refund(await receiver(), run);
    for (const how of [{ repeat: ['go'], keepOthers: true }, { fresh: true }]) {
      await reasonOf(run);
      run = await run.retry(how);
      expect(await pay(await receiver())).toBe(again);
    }
    await reasonOf(run);
    run = await order.submit(null);
    expect(await pay(await receiver())).toBe('accepted');
  });
});

describe.each([{}, { key: 'e1' }])('after a signal with %j has got ended', (options) => {
  test.each(['durable', 'child', 'plain', 'workflow'])('the retry of a %s run needs keepOthers', async (kind) => {
    const { scheduler } = await startedShop();
    const ship = vi.fn().mockRejectedValueOnce(new PermanentFailure('sold out'));
    const durable = scheduler.durable('durable', (_input: null, run) => run.step('ship', ship));
    const tasks = {
      durable,
      child: scheduler.durable('child', (_input: null, run) => run.call('ship', durable, null)),
      plain: scheduler.handle('plain', (_input: null) => ship()),
      workflow: scheduler.workflow('workflow').step('ship', [], ship),
    };
    const run: Run<unknown> = await tasks[kind as 'durable'].submit(null);
    await reasonOf(run);
    const [receiver] = kind === 'child' ? await Array.fromAsync(scheduler.runs({ task: 'durable' })) : [run];
    await expect(scheduler.run(receiver!.id).signal('paid', 1, options)).rejects.toMatchObject({ code: 'ended' });
    await expect(run.retry()).rejects.toThrow('has rejected a signal');
    expect(await reasonOf(await run.retry({ keepOthers: true }))).toBe('succeeded');
  });
});

test('a signal that was rejected before a compensation was resumed still refuses the retry', async () => {
  const [{ scheduler }, undo] = [await startedShop(), vi.fn().mockRejectedValueOnce(new PermanentFailure('down'))];
  const body = (_input: null, run: DurableContext) => run.step('hold', () => 0, { undo }).then(() => fail('sold out'));
  const run = await scheduler.durable('order', body).submit(null);
  await reasonOf(run);
  expect(await pay(run)).toBe('ended');
  const compensated = await run.retry();
  await reasonOf(compensated);
  await expect(compensated.retry()).rejects.toThrow('has rejected a signal');
});

test.each(['pay', 'order'])('%s does not succeed on a webhook that has beaten a charging child', async (task) => {
  const { scheduler, act, endOf } = await startedShop();
  const charge = scheduler.durable('charge', async (_input: null, run) => {
    await run.step('charge', act('charge'), { undo: act('refund') });
    await run.sleep('poll', { ms: 60_000 });
  });
  const untilPaid = scheduler.durable('pay', (_input: null, run) =>
    Promise.race([run.call('charge', charge, null), run.waitFor('paid')]),
  );
  scheduler.durable('order', (_input: null, run) =>
    run.call('pay', untilPaid, null).then(() => run.step('ship', act('ship'))),
  );
  const run = await scheduler.task(task).submit(null);
  await pay(await openRunOf(scheduler, 'pay'));
  expect(await endOf(run)).toBe('FAILED charge refund');
  expect(await reasonOf(run)).toContain('may be about work of');
});
