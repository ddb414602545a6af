import { expect, test } from 'vitest';
import type { DurableContext } from '../../tasks/index.js';
import { delay } from '../durable/trial.fixture.js';
import { open } from './retry-from-step.fixture.js';

/** Takes a payment by webhook, and fails to ship after `middle`. */
async function failedOrder(middle: 'undo' | 'step, undo' | 'child with undo' | 'refund in catch' | 'step') {
  const setup = await open();
  const { scheduler, down, step, undoable } = setup;
  const ship = async (run: DurableContext): Promise<string> => {
    if (middle.startsWith('step')) await step(run, 'check');
    if (middle.endsWith('undo')) await undoable(run, 'record');
    return step(run, 'ship').catch(async (error: unknown) => {
      if (middle === 'refund in catch') await step(run, 'refund');
      throw error;
    });
  };
  const child = scheduler.durable('ship', (_input: null, run) => ship(run));
  const order = scheduler.durable('order', async (_input: null, run) => {
    const payment = await run.waitFor('paid');
    await (middle === 'child with undo' ? run.call('ship', child, null) : ship(run));
    return payment;
  });
  down.add('ship');
  const failed = await order.submitWithSignal(null, { name: 'paid', payload: 'first' }, { key: 'k' });
  await expect(failed.result()).rejects.toThrow('ship is down');
  down.clear();
  return { scheduler, failed };
}

test.each(['undo', 'step, undo', 'child with undo', 'refund in catch'] as const)(
  'a retry keeps a signal that may have been refunded only if asked to: %s',
  async (middle) => {
    const { failed } = await failedOrder(middle);
    const repeat = middle === 'refund in catch' ? ['refund'] : [];
    await expect(failed.retry({ repeat, keepOthers: true })).rejects.toThrow(/"paid" came before.*"same:signals"/);
    expect(await (await failed.retry({ repeat: [...repeat, 'same:signals'] })).result()).toBe('first');
  },
);

test.each([1, 2])('a retry keeps the signal of a child at depth %i only if asked to', async (depth) => {
  const { scheduler, down, step, undoable } = await open();
  let childId = '';
  const payment = scheduler.durable('payment', (_input: null, run) => ((childId = run.id), run.waitFor('paid')));
  const checkout = scheduler.durable('checkout', (_input: null, run) => run.call('payment', payment, null));
  const quote = scheduler.durable('quote', (_input: null, run) => step(run, 'quote'));
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.call('quote', quote, null);
    await run.call('pay', depth === 1 ? payment : checkout, null);
    await undoable(run, 'accept');
    return step(run, 'ship');
  });
  down.add('ship');
  const failed = await order.submit(null);
  await scheduler.advance(1_000).then(() => scheduler.run(childId).signal('paid', true));
  await expect(failed.result()).rejects.toThrow('ship is down');
  down.clear();
  await expect(failed.retry()).rejects.toThrow(/: "pay" came before.*"same:signals"/);
  expect(await (await failed.retry({ repeat: ['same:signals'] })).result()).toBe('ship 2');
});

test.each(['was read before continueAsNew', 'came with the submission and is unread'])(
  'a retry after a compensation needs keepOthers if a signal %s',
  async (how) => {
    const { scheduler, down, step, undoable } = await open();
    const order = scheduler.durable('order', async (isPaid: boolean, run) => {
      if (!isPaid && how.includes('continueAsNew')) return run.continueAsNew(await run.waitFor('paid'));
      await undoable(run, 'accept');
      await step(run, 'reserve');
      return isPaid || run.waitFor('paid');
    });
    down.add('reserve');
    const failed = await order.submitWithSignal(false, { name: 'paid', payload: true }, { key: 'k' });
    await expect(failed.result()).rejects.toThrow('reserve is down');
    down.clear();
    await expect(failed.retry()).rejects.toThrow(/may have reversed.*keepOthers/);
    expect(await (await failed.retry({ keepOthers: true })).result()).toBe(true);
  },
);

test('a new input does not repeat the steps from before continueAsNew', async () => {
  const { scheduler, down, step } = await open();
  const order = scheduler.durable('order', (address: string, run) =>
    address === 'paid' ? step(run, 'ship') : step(run, 'charge').then(() => run.continueAsNew('paid')),
  );
  down.add('ship');
  const failed = await order.submit('wrong');
  await expect(failed.result()).rejects.toThrow('ship is down');
  await expect(failed.retry({ input: 'right' })).rejects.toThrow('before continueAsNew');
});

test('a retry waits again for a refunded payment that it names', async () => {
  const { failed } = await failedOrder('undo');
  const retry = await failed.retry({ repeat: ['paid'] });
  await retry.signal('paid', 'second');
  expect(await retry.result()).toBe('second');
});

test('a retry keeps a signal if nothing was undone', async () => {
  const { failed } = await failedOrder('step');
  expect(await (await failed.retry()).result()).toBe('first');
});

test('a retry after days ignores a duplicate of a signal from before continueAsNew', async () => {
  const { scheduler, calls, down, step } = await open();
  const account = scheduler.durable('account', async (isFirst: boolean, run) => {
    for (;;) {
      const payee = await run.waitFor<string>('pay', { timeoutMs: 60_000 });
      if (payee === undefined) return null;
      await step(run, payee);
      if (isFirst) return run.continueAsNew(false);
    }
  });
  down.add('bob');
  let run = await account.submit(true);
  for (const isFixed of [false, false, true]) {
    if (isFixed) down.clear();
    await account.pause();
    if (calls.length > 0) run = await run.retry();
    for (const payee of ['ann', 'bob']) await run.signal('pay', payee, { key: payee });
    await account.resume();
    await scheduler.advance('3d');
  }
  expect(calls).toEqual(['ann 1', 'bob 1', 'bob 1', 'bob 1']);
});

test.each(['before', 'after'])(
  'the retry for an unread signal does not refund a loser again, if its charge ended %s the function',
  async (when) => {
    const { scheduler, calls, call } = await open();
    const pay = (run: DurableContext) =>
      run.step('charge', (context) => delay(5_000).then(() => call('charge', context)), {
        undo: (_result, context) => call('refund', context),
      });
    const order = scheduler.durable('order', async (_input: null, run) => {
      await run.waitFor('cancel', { timeoutMs: 10 });
      await Promise.race([pay(run), run.sleep('deadline', { ms: 2_000 })]);
      if (when === 'before') await run.sleep('rest', { ms: 9_000 });
    });
    const first = await order.submit(null);
    await scheduler.advance('1s');
    await first.signal('cancel');
    await expect(first.result()).rejects.toThrow('which then succeeds');
    await (await first.retry({ keepOthers: true })).result();
    expect(calls).toEqual(['charge 1', 'refund 1']);
  },
);

test('a run without signals is retried after continueAsNew, and names the steps that it could not compensate', async () => {
  const { scheduler, calls, down, undoable } = await open();
  const order = scheduler.durable('order', async (month: number, run): Promise<unknown> => {
    await undoable(run, 'charge');
    await undoable(run, `ship ${month}`);
    return month === 3 ? null : run.continueAsNew(month + 1);
  });
  down.add('ship 2').add('ship 3');
  let run = await order.submit(1);
  for (const month of [2, 3]) {
    await expect(run.result()).rejects.toThrow('any effect of its steps before continueAsNew remains');
    down.delete(`ship ${month}`);
    run = await run.retry();
  }
  await run.result();
  expect(calls.slice(-2)).toEqual(['charge 5', 'ship 3 2']);
});
