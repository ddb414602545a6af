import { describe, test } from 'vitest';
import type { DurableContext, Scheduler } from '../../tasks/index.js';
import { checkCrashes, type Effect } from '../index.js';
import { delay, fail } from './trial.fixture.js';

const signals = [0, 500].map((atMs) => ({ name: 'paid', payload: `e${atMs}`, atMs }));

function define(scheduler: Scheduler, effect: Effect) {
  const shipIn = (run: DurableContext) =>
    run.step('ship', ({ idempotencyKey }) => effect('ship', idempotencyKey), { undo: 'impossible' });
  const ship = scheduler.durable('ship', async (isShipped: boolean, run): Promise<unknown> => {
    return isShipped || shipIn(run).then(() => run.continueAsNew(true));
  });
  return scheduler.durable('order', async (how: string, run) => {
    await run.undoSignal<string>('paid', (id, { idempotencyKey }) => effect(`refund ${id}`, idempotencyKey));
    await run.waitFor('paid');
    await run.sleep('pack', { ms: 600_000 });
    if (how === 'ships') await shipIn(run);
    if (how === 'ships in a child') await run.call('ship', ship, false);
    fail('down');
  });
}

test.each([
  ['fails', 'refund e0,refund e500'],
  ['is cancelled', 'refund e0,refund e500'],
  ['ships', 'ship'],
  ['ships in a child', 'ship'],
])('no crash changes the ledger of a prepaid order that %s', async (input, ledger) => {
  const cancel = input === 'is cancelled' && { cancelAtMs: 300_000 };
  await checkCrashes({ define, input, signals, ...cancel, check: ({ effects }) => effects.join() === ledger });
});

describe.each(['is cancelled', 'misses its deadline', 'has a step that fails', 'gets a signal'])(
  'an order that %s before it ships',
  (how) => {
    const GATES = {
      lookup: (run: DurableContext) => run.step('lookup', () => delay(3_000)),
      'harmless step': (run: DurableContext) => run.step('mail', () => delay(3_000), { undo: 'harmless' }),
      sleep: (run: DurableContext) => run.sleep('pack', { ms: 1_000 }),
    };

    test.each(Object.entries(GATES))('finishes a refund that it has started, after a %s', async (_name, gate) => {
      const defineOrder = (scheduler: Scheduler, effect: Effect) =>
        scheduler.durable('order', (_input: null, run) => {
          run.allowUnread('stop');
          const fulfil = async () => {
            await run.step('charge', ({ idempotencyKey }) => effect('charge', idempotencyKey), {
              undo: (_charge, { idempotencyKey }) => effect('refund', idempotencyKey),
            });
            await gate(run);
            await run.step('ship', ({ idempotencyKey }) => effect('ship', idempotencyKey), { undo: 'impossible' });
          };
          const stop = () => fail('stopped');
          if (how === 'is cancelled') return fulfil();
          if (how === 'gets a signal') return Promise.race([fulfil(), run.waitFor('stop').then(stop)]);
          if (how === 'misses its deadline')
            return Promise.race([fulfil(), run.sleep('end', { ms: 1_000 }).then(stop)]);
          const options = { undo: 'harmless', retry: { maxAttempts: 1 } } as const;
          return Promise.all([fulfil(), run.step('check', () => delay(1_000).then(stop), options)]);
        });
      await checkCrashes({
        define: defineOrder,
        input: null,
        ...(how === 'is cancelled' && { cancelAtMs: 1_000 }),
        ...(how === 'gets a signal' && { signals: [{ name: 'stop', payload: null, atMs: 1_000 }] }),
        compare: () => true,
        check: ({ effects, undo }) => !effects.includes('refund') || undo === 'UNDONE',
      });
    });
  },
);
