import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { PermanentFailure, type Scheduler } from 'orrery/tasks';
import { checkCrashes, searchRaces, TestScheduler, type Effect } from 'orrery/testing';
import { expect, onTestFinished, test, vi } from 'vitest';
import { defineOrder, type Shop } from './order.js';

const LARGE = { id: 'o1', cents: 90_000 };

async function start(failing: Partial<Shop> = {}) {
  const scheduler = new TestScheduler({ log: () => undefined });
  onTestFinished(() => scheduler.close());
  const shop = { charge: vi.fn(), refund: vi.fn(), ship: vi.fn(), ...failing };
  const order = defineOrder(scheduler, shop);
  await scheduler.start();
  return { scheduler, shop, order };
}

test('a large order is shipped if it is approved within three days, and is otherwise refunded', async () => {
  const { scheduler, shop, order } = await start();
  const approved = await order.submit(LARGE, { key: 'o1' });
  const ignored = await order.submit({ ...LARGE, id: 'o2' });

  await scheduler.advance('71h');
  await order.signal('o1', 'review', { approved: true });
  expect(await approved.result()).toBe('shipped');
  expect(shop.refund).not.toHaveBeenCalled();

  expect(await ignored.result()).toBe('refunded');
  expect(shop.refund).toHaveBeenCalledExactlyOnceWith({ ...LARGE, id: 'o2' }, `refund-${shop.charge.mock.lastCall[1]}`);
});

test('a declined card is neither retried nor refunded', async () => {
  const charge = vi.fn().mockRejectedValue(Object.assign(new Error('the card was declined'), { code: 'DECLINED' }));
  const { shop, order } = await start({ charge });
  expect(await (await order.submit(LARGE)).result()).toBe('declined');
  expect(charge).toHaveBeenCalledOnce();
  expect(shop.refund).not.toHaveBeenCalled();
});

test('an order that cannot be shipped fails, and is refunded', async () => {
  const { shop, order } = await start({ ship: () => Promise.reject(new PermanentFailure('out of stock')) });
  await expect((await order.submit({ id: 'o1', cents: 900 })).result()).rejects.toThrow('out of stock');
  expect(shop.refund).toHaveBeenCalledOnce();
});

function define(scheduler: Scheduler, effect: Effect) {
  return defineOrder(scheduler, {
    charge: (_order, key) => void effect('charged', key),
    refund: (_order, key) => void effect('refunded', key),
    ship: (_order, key) => void effect('shipped', key),
  });
}

test.each([true, false])(
  'a crash at any step changes nothing (approved: %s)',
  async (approved) => {
    await checkCrashes({ define, input: LARGE, signals: [{ name: 'review', payload: { approved }, atMs: 60_000 }] });
  },
  120_000,
);

test('if a rejection, the timeout and a cancellation race, a charge is refunded exactly once', async () => {
  await searchRaces({
    define,
    input: LARGE,
    signals: [{ name: 'review', payload: { approved: false } }],
    cancelAtMs: 1_000,
    check: ({ effects }) => expect(effects).toEqual(effects.length === 0 ? [] : ['charged', 'refunded']),
  });
}, 240_000);

test('an order that one process placed is approved by the next', () => {
  const cwd = mkdtempSync(join(tmpdir(), 'orrery-order-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const main = (command: string) =>
    execFileSync(process.execPath, [resolve('dist/examples/11-durable-order/main.js'), command, 'o1'], { cwd });
  expect(String(main('place'))).toBe('charged 90000 cents\norder~o1: waiting for signal "review"\n');
  expect(String(main('approve'))).toBe('handed to the carrier\norder~o1: shipped\n');
});
