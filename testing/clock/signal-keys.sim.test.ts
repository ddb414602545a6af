import { describe, expect, test } from 'vitest';
import type { DurableContext, Run, TaskOptions } from '../../tasks/index.js';
import { open } from './retry-from-step.fixture.js';

async function openShop(options: TaskOptions) {
  const setup = await open();
  const { scheduler, undoable, down } = setup;
  const body = async (_input: null, run: DurableContext): Promise<unknown[]> => {
    const coupon = await run.waitFor('coupon', { timeoutMs: 1_000 });
    await undoable(run, 'reserve');
    await undoable(run, 'charge');
    const approval = await run.waitFor('approved', { timeoutMs: 600_000 });
    await undoable(run, 'ship');
    const repeated = await Promise.all(['coupon', 'approved'].map((name) => run.waitFor(name, { timeoutMs: 60_000 })));
    return [coupon, approval, ...repeated].filter((payload) => payload !== undefined);
  };
  const order = scheduler.durable('order', body, options);
  const submit = (key = 'e1') => order.submitWithSignal(null, { name: 'approved', payload: key, key }, { key: 'o' });
  const signal = (key = 'e1') => order.signal('o', 'approved', key, { key });
  const coupon = () => order.signal('o', 'coupon', 'c', { key: 'c' });
  /** Starts an order that fails in these steps, which then work again. */
  const failIn = async (...steps: string[]): Promise<Run<unknown[]>> => {
    for (const name of steps) down.add(name);
    const run = await submit();
    await coupon();
    await expect(run.result()).rejects.toThrow('failed');
    down.clear();
    return run;
  };
  return { ...setup, order, submit, signal, coupon, failIn };
}

describe.each([{}, { dedupeWhileOpen: true }, { dedupeForMs: 3_600_000 }])('with %j', (options) => {
  test('an unread signal reaches the retry that follows a failed compensation', async () => {
    const { failIn, submit } = await openShop(options);
    const undoing = await (await failIn('charge', 'undo reserve')).retry();
    await expect(undoing.result()).rejects.toThrow('failed');
    const retry = await undoing.retry({ repeat: ['same:signals'] });
    await submit();
    expect(await retry.result()).toEqual(['c', 'e1']);
  });

  test.each(['submit', 'signal'] as const)('%s() needs a new key if a wait is repeated', async (method) => {
    const shop = await openShop(options);
    const retry = await (await shop.failIn('ship')).retry({ repeat: ['approved', 'same:signals'] });
    await expect(shop[method]()).rejects.toThrow('another key');
    for (const send of [shop[method], shop[method], shop.coupon]) await send('e2');
    expect(await retry.result()).toEqual(['c', 'e2']);
  });

  test.each(['submit', 'signal'] as const)('%s() needs a new key for a fresh retry', async (method) => {
    const shop = await openShop(options);
    const retry = await (await shop.failIn('charge')).retry({ fresh: true });
    for (const send of [shop[method], shop.coupon]) await expect(send()).rejects.toThrow('another key');
    for (const send of [shop[method], shop[method]]) await send('e2');
    expect(await retry.result()).toEqual(['e2']);
    await shop[method]('e2');
  });

  test('the retry of a fresh retry rejects a signal that only the first run had', async () => {
    const { scheduler, down, failIn, submit } = await openShop(options);
    const first = await failIn('charge');
    down.add('charge');
    const fresh = await first.retry({ fresh: true });
    await expect(fresh.result()).rejects.toThrow('failed');
    down.clear();
    await scheduler.advance('2h');
    await fresh.retry();
    await expect(submit()).rejects.toThrow('another key');
  });

  test('a fresh retry is cancelled by the id of the first run', async () => {
    const first = await (await openShop(options)).failIn('charge');
    const retry = await first.retry({ fresh: true });
    expect(await first.cancel()).toBe(true);
    await expect(retry.result()).rejects.toThrow('cancelled');
  });
});

describe.each([{ dedupeWhileOpen: true }, { dedupeForMs: 1_000 }])('once its key is free, with %j,', (options) => {
  test.each(['started', 'joined'])('a submission is a duplicate if its signal has %s a run', async (how) => {
    const { scheduler, order, submit } = await openShop(options);
    if (how === 'joined') await order.submit(null, { key: 'o' });
    const first = await submit();
    await first.result();
    await scheduler.advance('23h');
    expect(await submit()).toMatchObject({ id: first.id, isDuplicate: true });
    const next = await submit('e2');
    expect(await submit()).toMatchObject({ id: first.id, isDuplicate: true });
    expect(await next.result()).toEqual(['e2']);
    await scheduler.advance('27h');
    expect(await (await submit()).result()).toEqual(['e1']);
  });

  test.each(['23h', '47h'])('a signal stays a duplicate for 24 hours after a run that took %s', async (duration) => {
    const { scheduler } = await open();
    const task = scheduler.durable(
      'slow',
      (_input: null, run) => run.waitFor('a').then(() => run.waitFor('b')),
      options,
    );
    const submit = () => task.submitWithSignal(null, { name: 'a', key: 'e1' }, { key: 'o' });
    const first = await submit();
    await scheduler.advance(duration);
    await first.signal('b');
    await scheduler.advance('23h');
    expect(await submit()).toMatchObject({ id: first.id, isDuplicate: true });
  });
});

test('an unread signal with a key starts the next run, once', async () => {
  const { scheduler } = await open();
  const items: unknown[] = [];
  const body = async (_input: null, run: DurableContext): Promise<void> => {
    const item = await run.waitFor('add');
    await run.step('add', () => items.push(item));
    await run.sleep('close', { ms: 1_000 });
  };
  const cart = scheduler.durable('cart', body, { dedupeWhileOpen: true });
  for (let round = 0; round < 2; round++) {
    for (const key of ['mug', 'pen'])
      await cart.submitWithSignal(null, { name: 'add', payload: key, key }, { key: 'a' });
    await scheduler.advance('1h');
  }
  expect(items).toEqual(['mug', 'pen']);
});

test('the refusal of a retry says what to do about a signal', async () => {
  const run = await (await openShop({})).failIn('ship');
  const refusal = run.retry();
  await expect(refusal).rejects.toThrow(/"approved" came after .* Name each such signal in repeat, and send it again/);
  await expect(refusal).rejects.not.toThrow('new keys');
});

describe('of many signals, a retry rejects only those that it lacks', () => {
  const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, index) => from + index);

  test.each([false, true])('if the run has continued as new: %s', async (continues) => {
    const { scheduler, down, step, undoable } = await open();
    const sum = scheduler.durable('sum', async (start: number[], run): Promise<number[]> => {
      const got = [...start];
      while (got.length < 3) got.push(await run.waitFor<number>('early'));
      if (continues && start.length === 0) return run.continueAsNew(got);
      await undoable(run, 'reserve');
      while (got.length < 63) got.push(await run.waitFor<number>('late'));
      await step(run, 'book');
      const repeated = await run.waitFor<number>('early', { timeoutMs: 60_000 });
      return repeated === undefined ? got : [...got, repeated];
    });
    const sendAll = async (): Promise<void> => {
      for (const one of range(0, 63)) await sum.signal('k', one < 3 ? 'early' : 'late', one, { key: `e${one}` });
    };
    down.add('book');
    const first = await sum.submit([], { key: 'k' });
    await sendAll();
    await expect(first.result()).rejects.toThrow('book is down');
    down.clear();
    const late = ['late', ...range(2, 61).map((count) => `late#${count}`)];
    const retry = await first.retry({ repeat: [...late, 'same:signals'] });
    for (const one of range(0, 3)) await sum.signal('k', 'early', one, { key: `e${one}` });
    for (const one of range(3, 63)) {
      await expect(sum.signal('k', 'late', one, { key: `e${one}` })).rejects.toThrow('another key');
      await sum.signal('k', 'late', one, { key: `again${one}` });
    }
    expect(await retry.result()).toEqual(range(0, 63));
  });
});
