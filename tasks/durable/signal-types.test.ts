import { expectTypeOf, test } from 'vitest';
import { defineTask, type DurableContext, type Run, type Scheduler, type Task } from '../index.js';

interface Signals {
  review: { approved: boolean };
  nudge: null;
}

test('declared signals are checked where they are sent and where they are awaited', () => {
  const application = async (scheduler: Scheduler) => {
    const helper = (run: DurableContext) => run.waitFor<number>('any name');
    const order = scheduler.durable('order', async (_input: null, run: DurableContext<Signals>) => {
      expectTypeOf(await run.waitFor('review')).toEqualTypeOf<{ approved: boolean }>();
      expectTypeOf(await run.waitFor('nudge', { timeoutMs: 1 })).toEqualTypeOf<null | undefined>();
      // @ts-expect-error The name is misspelt.
      await run.waitFor('reveiw');
      return helper(run);
    });
    const run = await order.submitWithSignal(null, { name: 'nudge' });
    await run.signal('nudge');
    await order.signal('key', 'review', { approved: true }, { key: 'event' });
    // @ts-expect-error The name is misspelt.
    await run.signal('reveiw', { approved: true });
    // @ts-expect-error The payload is missing.
    await order.signal('key', 'review');
    // @ts-expect-error The payload has another type.
    await order.submitWithSignal(null, { name: 'review', payload: true });

    const shared = defineTask<null>('shared').signals<Signals>().returns<boolean>();
    scheduler.durable(shared, async (_input, own) => (await own.waitFor('review')).approved);
    // @ts-expect-error The name is misspelt.
    await scheduler.task(shared).signal('key', 'nuge');

    const untyped = scheduler.durable('untyped', (_input: null, own) => own.call('order', order, null));
    await untyped.signal('key', 'any name', 1);
    return [order, run] satisfies [Task<null, number>, Run<number>];
  };
  expectTypeOf(application).toBeFunction();
});
