import { describe, expect, test, vi } from 'vitest';
import { batched, PermanentFailure, Snooze, type DurableContext } from '../../tasks/index.js';
import { delay, fail } from '../durable/trial.fixture.js';
import { reasonOf, startedShop } from './shop.fixture.js';
import { startedScheduler } from './test-scheduler.fixture.js';

const ONCE = { retry: { maxAttempts: 1 } };

test.each([{}, { dedupeWhileOpen: true }])('signals with two names can share a key, with %j', async (options) => {
  const { scheduler } = await startedScheduler();
  const body = async (_input: null, run: DurableContext) => {
    const next = (name: string) => run.waitFor(name, { timeoutMs: 5_000 }).then((payload) => payload ?? 'none');
    return [await next('paid'), await next('refund'), await next('note'), await next('paid'), await next('refund')];
  };
  const order = scheduler.durable('order', body, options);
  const send = (name: string) => order.submitWithSignal(null, { name, payload: name, key: 'pi_1' }, { key: 'k' });
  const run = await send('paid');
  for (const name of ['refund', 'paid', 'refund']) await send(name);
  await order.signal('k', 'note', 'note', { key: 'pi_1' });
  expect(await run.result()).toEqual(['paid', 'refund', 'note', 'none', 'none']);
});

test.each(['ends', 'continues'])('a webhook that is redelivered after days pays once if its run %s', async (how) => {
  const [{ scheduler }, pay] = [await startedScheduler({ history: {} }), vi.fn()];
  const body = async (_input: null, run: DurableContext) => {
    await run.waitFor('pay');
    await run.step('pay', pay);
    return how === 'ends' ? null : run.continueAsNew(null);
  };
  const account = scheduler.durable('account', body, { dedupeWhileOpen: how === 'ends' });
  for (const [key, wait] of [
    ['e1', '1s'],
    ['e2', '3d'],
    ['e2', '1s'],
  ] as const) {
    await account.submitWithSignal(null, { name: 'pay', payload: 1, key }, { key: 'k' });
    await scheduler.advance(wait);
  }
  expect(pay).toHaveBeenCalledTimes(2);
});

test.each(['returns', 'continues'])('a run that compensates a step and %s keeps its key for longer', async (how) => {
  const { scheduler } = await startedScheduler({ history: { dedupeKeyDays: 1 } });
  const order = scheduler.durable('order', async (isLost: boolean, run) => {
    await run.step('charge', () => isLost && fail('lost'), { ...ONCE, undo: () => {} }).catch(() => {});
    return isLost && how === 'continues' ? run.continueAsNew(false) : null;
  });
  const submit = () => Promise.all([true, false].map((isLost) => order.submit(isLost, { key: `${isLost}` })));
  await submit();
  await scheduler.advance('3d');
  expect((await submit()).map(({ isDuplicate }) => isDuplicate)).toEqual([true, false]);
});

test('a run whose child compensates a step and succeeds keeps its key for longer', async () => {
  const { scheduler } = await startedScheduler({ history: { dedupeKeyDays: 1 } });
  const pay = scheduler.durable('pay', (isLost: boolean, run) =>
    run.step('charge', () => isLost && fail('lost'), { ...ONCE, undo: () => {} }).catch(() => false),
  );
  const order = scheduler.durable('order', (isLost: boolean, run) => run.call('pay', pay, isLost));
  const submit = () => Promise.all([true, false].map((isLost) => order.submit(isLost, { key: `${isLost}` })));
  await submit();
  await scheduler.advance('3d');
  expect((await submit()).map(({ isDuplicate }) => isDuplicate)).toEqual([true, false]);
});

test.each([{}, { dedupeWhileOpen: true }, { dedupeForMs: 1_000 }])(
  'a late duplicate of a signal is not told to start its run again, with %j',
  async (options) => {
    const { scheduler } = await startedScheduler({ history: {} });
    const order = scheduler.durable('order', (_input: null, run) => run.waitFor('paid'), options);
    await order.submit(null, { key: 'k' });
    const answers = [];
    for (const wait of ['1h', '31d', '1s']) {
      answers.push(await order.signal('k', 'paid', 1, { key: 'e1' }).catch(String));
      await scheduler.advance(wait);
    }
    expect(answers.at(-1)).toContain('ended');
  },
);

test('a duplicate whose retry has left the history does not say that there is no run', async () => {
  const { scheduler } = await startedScheduler({ history: {} });
  const ship = vi.fn().mockResolvedValue('parcel 7').mockRejectedValueOnce(new Error());
  const order = scheduler.durable('order', (_input: null, run) => run.step('ship', ship, ONCE));
  const run = await order.submit(null, { key: 'k' });
  await expect(run.result()).rejects.toThrow();
  await (await run.retry()).result();
  await scheduler.advance('2d');
  await expect((await order.submit(null, { key: 'k' })).result()).rejects.toMatchObject({ name: 'ResultNotKept' });
  await expect(order.signal('k', 'paid', 1)).rejects.toThrow('has already ended');
});

test('only force cancels a run that resumes a compensation', async () => {
  const [{ scheduler }, undo] = [await startedScheduler(), vi.fn(() => fail('down'))];
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.step('charge', () => 1, { undo, undoOptions: ONCE });
    fail('sold out');
  });
  const run = await order.submit(null);
  await expect(run.result()).rejects.toThrow('down');
  await order.pause();
  const forced = await run.retry();
  expect([await forced.cancel(), await forced.cancel({ force: true })]).toEqual([false, true]);
  const retry = await forced.retry();
  expect(await retry.cancel()).toBe(false);
  await order.resume();
  await expect(retry.result()).rejects.toThrow('down');
  expect(undo).toHaveBeenCalledTimes(2);
});

test('a tick that is skipped because a run still waits is logged', async () => {
  const { scheduler, warnings } = await startedScheduler();
  const payout = scheduler.durable('payout', (_input: null, run) => run.waitFor('settled'));
  await payout.schedule('minutely', { cron: '* * * * *' }, null);
  await scheduler.advance('150s');
  expect(warnings).toContain('tick-skipped');
});

test.each(['durable', 'workflow'])('a submission does not join a cancelled %s that still compensates', async (kind) => {
  const { scheduler } = await startedScheduler();
  const [options, undo, wait] = [{ dedupeWhileOpen: true }, () => delay(5_000), () => delay(2_000)];
  const order =
    kind === 'durable'
      ? scheduler.durable('order', (_input: null, run) => run.step('charge', wait, { undo }), options)
      : scheduler.workflow('order', options).step('charge', [], wait, { undo });
  const submit = () => order.submit(null, { key: 'k' });
  const run = await submit();
  await scheduler.advance('1s');
  expect((await submit()).isDuplicate).toBe(true);
  await run.cancel();
  await expect(submit()).rejects.toThrow('was cancelled');
  await scheduler.advance('20s');
  expect((await submit()).isDuplicate).toBe(false);
});

test('a batch that throws PermanentFailure may have had an effect for any of its inputs', async () => {
  const [{ scheduler }, undo] = [await startedScheduler(), vi.fn()];
  const handler = vi.fn((_cents: number[]) => Promise.reject(new PermanentFailure('declined')));
  const charge = scheduler.handle('charge', batched(handler, { maxSize: 2, maxWaitMs: 1_000 }));
  const order = scheduler.durable('order', (cents: number, run) => run.call('charge', charge, cents, { undo }));
  for (const run of await order.submitMany([1, 2])) await expect(run.result()).rejects.toThrow('declined');
  expect([handler.mock.calls.length, undo.mock.calls.length]).toEqual([1, 2]);
});

test('a workflow that fails at its deadline names the steps that were to handle a failure', async () => {
  const { scheduler } = await startedScheduler();
  const order = scheduler
    .workflow('order', { timeoutMs: 5_000 })
    .step('ship', [], () => Promise.reject(new Snooze({ ms: 60_000 })))
    .onFailure('refund', ['ship'], () => {});
  await expect((await order.submit(null)).result()).rejects.toThrow('skips onFailure and always steps: refund');
});

test('a key still addresses its open run after dedupeForMs, but no longer holds back a new one', async () => {
  const { scheduler } = await startedScheduler({ history: {} });
  const order = scheduler.durable('order', (_input: null, run) => run.waitFor('paid'), { dedupeForMs: 1_000 });
  const run = await order.submit(null, { key: 'k' });
  await scheduler.advance('1h');
  await order.signal('k', 'paid', 1);
  expect((await order.submit(null, { key: 'k' })).isDuplicate).toBe(false);
  expect(await run.result()).toBe(1);
});

describe.each([{}, { dedupeWhileOpen: true }, { dedupeForMs: 3_600_000 }])('with %j', (options) => {
  test.each(['has ended', 'is being compensated'])('a webhook stays rejected after its run %s', async (when) => {
    const { scheduler, act, ledger } = await startedShop();
    const body = async (_input: null, run: DurableContext) => {
      await run.step('reserve', () => 0, { undo: () => delay(5_000) });
      if (!(await run.waitFor('paid', { timeoutMs: 10_000 }))) fail('not paid');
      await run.step('ship', act('ship'));
    };
    const order = scheduler.durable('order', body, options);
    const run = await order.submit(null, { key: 'o1' });
    await scheduler.advance(when === 'has ended' ? '20s' : '12s');
    const pay = (key: string) => order.signal('o1', 'paid', true, { key });
    await expect(pay('e1')).rejects.toMatchObject({ name: 'TaskRejected', code: 'ended' });
    await reasonOf(run);
    const retry = await run.retry({ keepOthers: true });
    await expect(pay('e1')).rejects.toMatchObject({ code: 'ended' });
    await expect(retry.signal('paid', true, { key: 'e1' })).rejects.toMatchObject({ code: 'ended' });
    const signal = { name: 'paid', payload: true, key: 'e1' };
    await expect(order.submitWithSignal(null, signal, { key: 'o1' })).rejects.toMatchObject({ code: 'ended' });
    await pay('e2');
    expect([await reasonOf(retry), ledger]).toEqual(['succeeded', ['ship']]);
  });

  test('a webhook stays a duplicate for days after its run has ended', async () => {
    const { scheduler } = await startedShop({ history: {} });
    const order = scheduler.durable('order', (_input: null, run) => run.waitFor('paid'), options);
    const pay = (key: string) => order.signal('o1', 'paid', key, { key });
    await order.submit(null, { key: 'o1' });
    await pay('e1');
    await scheduler.advance('3d');
    await pay('e1');
    const next = await order.submit(null, { key: 'o1' });
    if (next.isDuplicate) return;
    await pay('e1');
    await pay('e2');
    expect(await next.result()).toBe('e2');
  });
});

test('a webhook stays a duplicate for days, however old its run was', async () => {
  const { scheduler } = await startedShop({ history: { dedupeKeyDays: 3 } });
  const order = scheduler.durable('order', (_input: null, run) => run.waitFor('paid'));
  const pay = (key: string) => order.signal('o1', 'paid', true, { key });
  await order.submit(null, { key: 'o1' });
  await scheduler.advance('4d').then(() => pay('e1'));
  await scheduler.advance('2d').then(() => pay('e1'));
  // The function may have learned of this payment in another way, so the code must not ask for a refund.
  await expect(pay('e2')).rejects.toMatchObject({ code: 'succeeded' });
});

describe.each([{}, { dedupeWhileOpen: true }])('with %j', (options) => {
  test.each([{ repeat: ['paid'] }, { fresh: true }])('a retry with %j takes no refunded payment again', async (how) => {
    const { scheduler } = await startedShop();
    const body = async (_input: null, run: DurableContext) => {
      const payment = await run.waitFor<string>('paid');
      await run.step('accept', () => 0, { undo: () => 0 });
      return payment === 'e3' ? payment : fail('sold out');
    };
    const order = scheduler.durable('order', body, options);
    const submit = (key: string) => order.submitWithSignal(null, { name: 'paid', payload: key, key }, { key: 'o1' });
    const signal = (key: string) => order.signal('o1', 'paid', key, { key });
    let run = await submit('e1');
    for (const [refunded, next] of [
      [['e1'], 'e2'],
      [['e1', 'e2'], 'e3'],
    ] as const) {
      await reasonOf(run);
      run = await run.retry(how);
      for (const key of refunded)
        for (const send of [submit, signal]) await expect(send(key)).rejects.toThrow('another key');
      await signal(next);
    }
    expect(await run.result()).toBe('e3');
  });
});

test.each([
  ['ships', 'succeeded'],
  ['ships and fails', 'uncompensated'],
  ['fails', 'ended'],
])('a late payment for a failed child waits for its parent, which %s and answers %s', async (end, code) => {
  const { scheduler, act } = await startedShop();
  let childId = '';
  const collect = scheduler.durable('collect', async (_input: null, run) => {
    childId = run.id;
    await run.step('hold', act('hold'), { undo: act('release', 10_000) });
    fail('no webhook');
  });
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.call('collect', collect, null).catch(() => run.sleep('ask', { ms: 10_000 }));
    if (end.startsWith('ships')) await run.step('ship', act('ship'), { undo: 'impossible' });
    if (end.endsWith('fails')) fail('down');
  });
  await order.submit(null);
  const codes = [];
  for (const wait of ['5s', '10s', '1m']) {
    await scheduler.advance(wait);
    const sent = scheduler.run(childId).signal('paid', 1, { key: 'e1' });
    codes.push(await sent.catch((error) => error.code));
  }
  expect(codes).toEqual(['unknown-run', 'unknown-run', code]);
});
