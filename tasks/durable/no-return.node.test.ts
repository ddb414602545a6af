import { describe, expect, test } from 'vitest';
import { PermanentFailure, type RunFailure } from '../index.js';
import { BACKENDS, testScheduler } from '../open-schedulers.fixture.js';

const decline = () => Promise.reject(new PermanentFailure('declined'));

describe.each(BACKENDS)('on the %s backend', (_name, settings) => {
  test('a payment is refunded unless the order has shipped', async () => {
    const { scheduler } = testScheduler(await settings());
    const [ledger, told] = [[] as string[], [] as unknown[]];
    scheduler.handle('alert', (failure: RunFailure) => {
      told.push(failure.keepsEffects);
    });
    const ship = scheduler.durable('ship', async (phase: string, run): Promise<unknown> => {
      if (phase === 'shipped') return run.step('fee', () => 1, { undo: () => ledger.push('waive') }).then(decline);
      await run.step('ship', () => (phase === 'sold-out' ? decline() : ledger.push('ship')), { undo: 'impossible' });
      return run.continueAsNew('shipped');
    });
    const order = scheduler.durable(
      'order',
      async (phase: string, run) => {
        await run.undoSignal('paid', () => ledger.push(`refund ${phase}`));
        await run.waitFor('paid');
        await run.call('ship', ship, phase);
      },
      { onFailure: { task: 'alert' } },
    );
    await scheduler.start();
    for (const [index, phase] of ['sold-out', 'in-stock'].entries()) {
      const run = await order.submitWithSignal(phase, { name: 'paid', payload: 1 }, { key: phase });
      await expect(run.result()).rejects.toThrow('declined');
      await expect.poll(() => told.length).toBe(index + 1);
    }
    expect(ledger).toEqual(['refund sold-out', 'ship']);
    expect(told).toEqual([undefined, true]);
  });
});
