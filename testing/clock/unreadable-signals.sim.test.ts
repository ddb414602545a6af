import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import type { DurableContext, TaskRejected } from '../../tasks/index.js';
import { fail, ONCE } from '../durable/trial.fixture.js';
import { reasonOf, startedShop } from './shop.fixture.js';

const PAID = { name: 'paid', payload: 1 };

function codeOf(request: Promise<unknown>): Promise<string | undefined> {
  return request.then(
    () => 'accepted',
    ({ code }: TaskRejected) => code,
  );
}

describe('a plain handler', () => {
  test('refuses the signals for its waiting run, which then runs as usual', async () => {
    const { scheduler, act, endOf } = await startedShop();
    scheduler.handle('order', act('ship'));
    await scheduler.advance('1s');
    const order = scheduler.task('order');
    const run = await order.submit(null, { key: 'o1', delayMs: 5_000 });
    expect(await codeOf(run.signal('paid', 1))).toBe('not-durable');
    expect(await codeOf(order.submitWithSignal(null, PAID, { key: 'o1' }))).toBe('not-durable');
    expect(await endOf(run)).toBe('SUCCEEDED ship');
  });

  test('refuses a submission with a signal, which then holds no key', async () => {
    const { scheduler, act, endOf } = await startedShop();
    scheduler.handle('order', act('ship'));
    await scheduler.advance('1s');
    const [order, options] = [scheduler.task('order'), { key: 'o1', orderKey: 'ada' }];
    expect(await codeOf(order.submitWithSignal(null, PAID, options))).toBe('not-durable');
    expect(await endOf(await order.submit(null, options))).toBe('SUCCEEDED ship');
  });

  test('refuses a signal while it runs, and between its attempts', async () => {
    const { scheduler, act } = await startedShop();
    const work = (...given: unknown[]) => act('ship', 1_000)(...given).then(() => fail('down'));
    const run = await scheduler.handle('order', work, { retry: { initialMs: 60_000 } }).submit(null);
    for (const ms of [500, 1_000]) {
      await scheduler.advance(ms);
      expect(await codeOf(scheduler.run(run.id).signal('paid', 1))).toBe('not-durable');
    }
  });

  test.each(['before', 'after'])(
    'that comes too late to refuse a signal ends the run if it is cancelled %s that',
    async (when) => {
      const { scheduler, act, endOf } = await startedShop();
      const order = scheduler.task('order');
      const run = await order.submit(null, { orderKey: 'ada' });
      await run.signal('paid', 1);
      if (when === 'before') await run.cancel();
      scheduler.handle('order', act('ship'));
      await scheduler.advance('1m');
      if (when === 'after') await run.cancel();
      await scheduler.advance('1s');
      expect([await run.state(), await endOf(run)]).toEqual(['CANCELLED', 'CANCELLED']);
      expect(await reasonOf(run)).toContain('has not read signal "paid"');
      expect(await endOf(await order.submit(null, { orderKey: 'ada' }))).toBe('SUCCEEDED ship');
    },
  );
});

test('a workflow refuses a signal', async () => {
  const { scheduler, act } = await startedShop();
  const run = await scheduler.workflow('order').step('ship', [], act('ship', 1_000)).submit(null);
  expect(await codeOf(scheduler.run(run.id).signal('paid', 1))).toBe('not-durable');
});

describe('a payment for a run that has not started', () => {
  async function refundingShop() {
    const shop = await startedShop();
    const prepaid = async (_input: unknown, run: DurableContext) => {
      await run.undoSignal('paid', shop.act('refund'));
      await run.step('ship', shop.act('ship'));
    };
    return { ...shop, prepaid };
  }

  test('is named by the error if the schema rejects the input', async () => {
    const { scheduler, prepaid } = await refundingShop();
    const run = await scheduler.task('order').submitWithSignal('mug', PAID, { key: 'o1' });
    scheduler.durable('order', prepaid, { schema: z.number() });
    expect(await reasonOf(run)).toMatch(/number.*; it has not read signal "paid"$/);
  });

  test('is refunded if the run is debounced, and is cancelled before it is due', async () => {
    const { scheduler, prepaid, endOf } = await refundingShop();
    const order = scheduler.durable('order', prepaid, { debounceMs: 60_000 });
    const run = await order.submitWithSignal(null, PAID, { key: 'o1' });
    await run.cancel();
    const next = await order.submit(null, { key: 'o1' });
    await reasonOf(next);
    expect([await next.state(), await endOf(run)]).toEqual(['SUCCEEDED', 'CANCELLED refund ship']);
  });

  test('is refunded if the run is cancelled while it waits for its order key', async () => {
    const { scheduler, prepaid, endOf } = await refundingShop();
    const order = scheduler.durable('order', prepaid);
    await order.pause();
    const runs = await Promise.all([1, 2, 3, 4, 5, 6].map(() => order.submit(null, { orderKey: 'ada' })));
    const last = runs.at(-1)!;
    await last.signal('paid', 1).then(() => last.cancel());
    await order.resume();
    expect(await endOf(last)).toBe('CANCELLED ship ship ship ship ship refund');
  });

  test('is refunded if the run is a child, and its parent is cancelled', async () => {
    const { scheduler, prepaid, endOf } = await refundingShop();
    const order = scheduler.durable('order', prepaid);
    const batch = scheduler.durable('batch', (_input: null, run) => run.call('one', order, null));
    await order.pause();
    const run = await batch.submit(null);
    await scheduler.advance('1s');
    const [child] = await Array.fromAsync(scheduler.runs({ task: 'order' }));
    await scheduler.run(child!.id).signal('paid', 1);
    await run.cancel().then(() => scheduler.advance('1s').then(() => order.resume()));
    expect(await endOf(run)).toBe('CANCELLED refund');
  });
});

test('equal signals without a key are each compensated, so a refund needs a key from the payload', async () => {
  const { scheduler, act, endOf } = await startedShop();
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.undoSignal<string>('paid', act('by signal'));
    await run.undoSignal<string>('charged', (id) => act('by payment')({ idempotencyKey: id }));
    await run.sleep('pack', { ms: 1_000 });
    await run.step('ship', () => fail('sold out'), ONCE);
  });
  const run = await order.submit(null);
  for (const name of ['paid', 'paid', 'charged', 'charged']) await run.signal(name, 'p1');
  expect(await endOf(run)).toBe('FAILED by payment by signal by signal');
});

test.each(['replace', 'cancel-running'] as const)(
  'a signalled tick is refunded before the next one, with %s',
  async (overlap) => {
    const { scheduler, act, ledger } = await startedShop();
    const order = scheduler.durable('order', async (_input: null, run) => {
      await run.undoSignal('paid', act('refund', 1_000));
      await run.step('ship', act('ship'));
    });
    await order.schedule('hourly', { cron: '@hourly', overlap }, null);
    await scheduler.task('hourly').pause();
    await scheduler.advance('1h');
    const [tick] = await Array.fromAsync(scheduler.runs({ state: 'PENDING' }));
    await scheduler.run(tick!.id).signal('paid', 1);
    await scheduler.advance('61m');
    await scheduler.task('hourly').resume();
    await scheduler.advance('5m');
    expect([await scheduler.run(tick!.id).state(), ...ledger]).toEqual(['CANCELLED', 'refund', 'ship']);
  },
);
