import { expect, test } from 'vitest';
import type { Run } from '../../tasks/index.js';
import { open } from './retry-from-step.fixture.js';

const ONCE = { retry: { maxAttempts: 1 } };

async function ended<Result>(starting: Promise<Run<Result>>): Promise<Run<Result>> {
  const run = await starting;
  await run.result().catch(() => undefined);
  return run;
}

test.each([{}, { input: 1 }, { fresh: true }])(
  'a child is not retried without its parent, with %j',
  async (options) => {
    const { scheduler, down, call } = await open();
    const ship = scheduler.handle('ship', (_input: number, context) => call('ship', context as never), ONCE);
    const order = scheduler.durable('order', (_input: null, run) => run.call('ship', ship, 0));
    down.add('ship');
    const parent = await ended(order.submit(null));
    const [child] = await Array.fromAsync(scheduler.runs({ task: 'ship' }));
    await expect(scheduler.run(child!.id).retry(options)).rejects.toThrow(`it is a child of ${parent.id}`);
  },
);

test('a child that has finished its compensation is not retried without its parent', async () => {
  const { scheduler, down, step, undoable } = await open();
  const ship = scheduler.durable('ship', (_input: null, run) => undoable(run, 'pack').then(() => step(run, 'send')));
  const order = scheduler.durable('order', (_input: null, run) => run.call('ship', ship, null));
  down.add('send').add('undo pack');
  await ended(order.submit(null));
  down.clear();
  const [child] = await Array.fromAsync(scheduler.runs({ task: 'ship' }));
  const compensated = await ended(scheduler.run(child!.id).retry());
  await expect(compensated.retry()).rejects.toThrow(`it continues the child ${child!.id}`);
});
