import { describe, expect, test, vi } from 'vitest';
import { PermanentFailure, type DurableContext, type Run, type TaskRejected } from '../../tasks/index.js';
import type { TestSchedulerSettings } from './settings.js';
import { reasonOf, startedShop } from './shop.fixture.js';

/* A provider knows an order by its `run.id`, which a retry keeps. So that id must lead to the latest retry. */

const codeOf = (sent: Promise<unknown>) =>
  sent.then(
    () => 'accepted',
    (error: TaskRejected) => error.code,
  );
const pay = (run: Run<unknown>, key = 'e1') => codeOf(run.signal('paid', key, { key }));
const decline = () => Promise.reject(new PermanentFailure('declined'));

describe.each(['payment', 'order', 'basket'])('after the retry of a %s, a webhook for run.id', (task) => {
  async function retried(failures: number) {
    const { scheduler } = await startedShop();
    const ids = new Set<string>();
    const charge = vi.fn();
    for (let count = 0; count < failures; count++) charge.mockRejectedValueOnce(new PermanentFailure('declined'));
    const payment = scheduler.durable('payment', async (_input: null, run: DurableContext) => {
      ids.add(run.id);
      await run.step('charge', charge);
      return (await run.waitFor('paid', { timeoutMs: 600_000 })) ?? 'found by polling';
    });
    const order = scheduler.durable('order', (_input: null, run) => run.call('pay', payment, null));
    scheduler.durable('basket', (_input: null, run) => run.call('order', order, null));
    let run: Run<unknown> = await scheduler.task(task).submit(null);
    for (let count = 0; count < failures; count++) run = await reasonOf(run).then(() => run.retry());
    const send = (key = 'e1') => pay(scheduler.run([...ids][0]!), key);
    return { scheduler, run, ids, send };
  }

  test.each([1, 2])('reaches the retry after %i failures, once', async (failures) => {
    const { scheduler, run, ids, send } = await retried(failures);
    await scheduler.advance('1s');
    expect([await send(), await send(), await run.result(), await send()]).toEqual([
      'accepted',
      'accepted',
      'e1',
      'accepted',
    ]);
    expect(ids.size).toBe(1);
  });

  test('never asks for a refund once the retry exists, or has succeeded', async () => {
    const { scheduler, run, send } = await retried(1);
    await run.result();
    for (const wait of ['1s', '10m', '23h', '1h', '1h', '2d']) {
      await scheduler.advance(wait);
      expect(['succeeded', 'unknown-run']).toContain(await send(wait));
    }
  });
});

describe('an order whose child learns of the payment by polling', () => {
  async function failed(undo?: () => void) {
    const shop = await startedShop({ history: { hours: 24 } });
    const { scheduler, act } = shop;
    const [ids, check] = [[] as string[], vi.fn().mockImplementationOnce(decline)];
    const payment = scheduler.durable('payment', async (_street: string, run) => {
      ids.push(run.id);
      await run.step('check', check);
      await run.waitFor('paid', { timeoutMs: 600_000 });
    });
    const order = scheduler.durable('order', async (street: string, run) => {
      await run.call('pay', payment, street, undo && { undo });
      await run.step('ship', act('ship'), { undo: 'impossible' });
    });
    const run = await order.submit('Elm Street');
    await reasonOf(run);
    return { ...shop, order, run, child: scheduler.run(ids[0]!) };
  }

  const RETRIES = [
    ['continues the child', undefined, {}],
    ['calls a new child', () => undefined, {}],
    ['has a new input', undefined, { input: 'Oak Street' }],
  ] as const;

  test.each(RETRIES)('refuses a retry that %s after the child has asked for a refund', async (_name, undo, how) => {
    const { run, child } = await failed(undo);
    expect(await pay(child)).toBe('ended');
    await expect(run.retry(how)).rejects.toThrow('has rejected a signal');
  });

  test.each(RETRIES)('asks for no refund after a retry that %s has shipped', async (_name, undo, how) => {
    const { run, child, endOf } = await failed(undo);
    expect(await endOf(await run.retry(how))).toBe('SUCCEEDED ship');
    expect(await pay(child)).toBe('succeeded');
  });

  test('asks for the webhook again until the retry calls the child, however late', async () => {
    const { scheduler, order, run, child } = await failed();
    await order.pause().then(() => run.retry());
    expect(await pay(child)).toBe('unknown-run');
    await scheduler.advance('51h').then(() => order.resume());
    await scheduler.advance('5s');
    expect(await pay(child)).toBe('accepted');
  });

  test('asks for a refund if the retry ends before it calls the child, and then refuses the next retry', async () => {
    const { order, run, child } = await failed();
    const retry = await order.pause().then(() => run.retry());
    await retry.cancel().then(() => order.resume());
    await reasonOf(retry);
    expect(await pay(child)).toBe('ended');
    await expect(retry.retry()).rejects.toThrow('has rejected a signal');
  });
});

test('a child that has shipped asks for no refund after its successor was cancelled unstarted', async () => {
  const { scheduler } = await startedShop();
  const item = scheduler.durable('item', (_input: null, run) =>
    run.step('ship', () => 0, { undo: 'impossible' }).then(() => run.step('mail', decline)),
  );
  const run = await scheduler.durable('order', (_input: null, run) => run.call('item', item, null)).submit(null);
  await reasonOf(run);
  const [child] = await Array.fromAsync(scheduler.runs({ task: 'item' }));
  const retry = await item.pause().then(() => run.retry());
  await scheduler.advance('1s').then(() => retry.cancel());
  await reasonOf(retry);
  expect(await pay(scheduler.run(child!.id))).toBe('uncompensated');
});

describe('an order whose compensation fails', () => {
  async function shop() {
    const { scheduler } = await startedShop();
    const [check, undo] = [vi.fn(decline), vi.fn()];
    const order = scheduler.durable('order', async (_input: null, run) => {
      await run.step('reserve', () => 0, { undo });
      await run.step('check', check);
    });
    const ended = async (next: Promise<Run<unknown>>) => reasonOf(await next).then(() => next);
    return { order, check, undo, ended };
  }

  test('remembers a rejection through several attempts to finish that', async () => {
    const { order, undo, ended } = await shop();
    undo.mockImplementationOnce(decline).mockImplementationOnce(decline);
    const first = await ended(order.submit(null));
    expect(await pay(first)).toBe('ended');
    const compensated = await ended((await ended(first.retry())).retry());
    await expect(compensated.retry()).rejects.toThrow('has rejected a signal');
  });

  test('in a retry leads from that retry to the one that succeeds', async () => {
    const { order, check, undo, ended } = await shop();
    const first = await ended(order.submit(null));
    undo.mockImplementationOnce(decline);
    const second = await ended(first.retry());
    const compensated = await ended(second.retry());
    check.mockResolvedValue(undefined as never);
    await ended(compensated.retry());
    expect(await pay(second)).toBe('succeeded');
  });
});

async function prepaid(timeoutMs: number, settings?: TestSchedulerSettings, options?: { dedupeForMs: number }) {
  const shop = await startedShop(settings);
  const body = async (_input: null, run: DurableContext) => {
    if ((await run.waitFor('paid', { timeoutMs })) === undefined) throw new Error('not paid');
    await run.step('ship', shop.act('ship'), { undo: 'impossible' });
  };
  const order = shop.scheduler.durable('order', body, options);
  const run = await order.submit(null, options && { key: 'o1' });
  await reasonOf(run);
  return { ...shop, order, run };
}

test('a rejection refuses a retry for longer than a key lasts', async () => {
  const { scheduler, run } = await prepaid(1_000, { history: { hours: 720, dedupeKeyDays: 1 } });
  expect(await pay(run)).toBe('ended');
  await scheduler.advance('26h');
  await expect(run.retry()).rejects.toThrow('has rejected a signal');
});

test('run.id still leads to a retry that has waited for days', async () => {
  const { scheduler, run } = await prepaid(3 * 86_400_000, { history: { hours: 24 } });
  await reasonOf(await run.retry());
  await scheduler.advance('2h');
  expect(await pay(run)).toBe('ended');
});

describe.each(['starts', 'has started'])('while the next run with the key %s', (when) => {
  test.each([0, 1])('a webhook that comes twice is not both refunded and shipped, in order %i', async (first) => {
    const { scheduler, order, run, ledger } = await prepaid(1_000, undefined, { dedupeForMs: 500 });
    const next = when === 'has started' && (await order.submit(null, { key: 'o1' }));
    await scheduler.advance(next ? 100 : 0);
    const signal = { name: 'paid', payload: 'e1', key: 'e1' };
    const senders = [
      () => pay(run),
      () => (next ? pay(next) : codeOf(order.submitWithSignal(null, signal, { key: 'o1' }))),
    ];
    const codes = await Promise.all([senders[first]!(), senders[1 - first]!()]);
    await scheduler.advance('1m');
    expect(codes.includes('ended')).toBe(!ledger.includes('ship'));
  });
});

test.each([
  [{}, false, 'ended'],
  [{ fresh: true }, false, 'ended'],
  [{}, true, 'succeeded'],
])('a key answers as its retry with %j, after the store has dropped that; paid: %s', async (how, isPaid, code) => {
  const { scheduler, order } = await prepaid(1_000, { history: { hours: 24 } });
  const run = await order.submit(null, { key: 'o2' });
  const retry = await reasonOf(run).then(() => run.retry(how));
  if (isPaid) await pay(retry, 'e0');
  await reasonOf(retry).then(() => scheduler.advance('10d'));
  expect(await codeOf(order.signal('o2', 'paid', 1, { key: 'e1' }))).toBe(code);
  expect(await codeOf(order.submitWithSignal(null, { name: 'paid', payload: 1, key: 'e2' }, { key: 'o2' }))).toBe(code);
});

test('the retry of a run without a key leaves nothing behind', async () => {
  const { scheduler, run } = await prepaid(1_000, { history: { hours: 24 } });
  const retry = await run.retry();
  await reasonOf(retry).then(() => scheduler.advance('25h'));
  expect(await pay(retry)).toBe('unknown-run');
});

test('the id of a remembered retry leads to the retry that has shipped', async () => {
  const { scheduler, order } = await prepaid(1_000, { history: { hours: 24 } });
  const runs: Run<unknown>[] = [await order.submit(null, { key: 'o2' })];
  for (const fresh of [true, true]) runs.push(await reasonOf(runs.at(-1)!).then(() => runs.at(-1)!.retry({ fresh })));
  await pay(runs[2]!, 'e0').then(() => scheduler.advance('10d'));
  expect(await pay(runs[1]!)).toBe('succeeded');
});
