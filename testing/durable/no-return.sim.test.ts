import { test } from 'vitest';
import type { DurableContext, Scheduler } from '../../tasks/index.js';
import { checkCrashes, type Effect } from '../index.js';
import { fail } from './trial.fixture.js';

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
