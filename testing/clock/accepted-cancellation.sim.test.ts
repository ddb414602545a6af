import { expect, test } from 'vitest';
import { PermanentFailure } from '../../tasks/index.js';
import { delay } from '../durable/trial.fixture.js';
import { open } from './retry-from-step.fixture.js';
import { expectEnd } from './saga-safety.fixture.js';
import { startedScheduler } from './test-scheduler.fixture.js';

/** Cancels an order that has failed, while its refund is running. */
async function cancelDuringRefund(...failing: string[]) {
  const setup = await open();
  const { scheduler, down, call, step } = setup;
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.step('charge', (context) => call('charge', context), {
      undo: (_result, context) => delay(5_000).then(() => call('refund', context)),
    });
    return step(run, 'ship');
  });
  for (const name of ['ship', ...failing]) down.add(name);
  const run = await order.submit(null);
  await scheduler.advance(1_000);
  expect(await run.cancel()).toBe(true);
  await expectEnd(run, failing.includes('refund') ? 'FAILED' : 'CANCELLED');
  down.clear();
  return { ...setup, run };
}

test('a run that is cancelled while it compensates a failure ends as cancelled, and can be retried by its id', async () => {
  const { run, calls } = await cancelDuringRefund();
  expect(calls).toEqual(['charge 1', 'ship 1', 'refund 1']);
  await (await run.retry()).result();
  expect(calls.slice(3)).toEqual(['charge 2', 'ship 2']);
});

test('the run that resumes its failed compensation ends as cancelled too', async () => {
  const { run, calls } = await cancelDuringRefund('refund');
  await expectEnd(await run.retry(), 'CANCELLED');
  expect(calls).toEqual(['charge 1', 'ship 1', 'refund 1', 'refund 1']);
});

test('a run that is cancelled while it waits for an aborted step ends as cancelled', async () => {
  const { scheduler } = await open();
  const order = scheduler.durable('order', (_input: null, run) =>
    Promise.all([
      run.step('slow', () => delay(5_000)),
      run.step('ship', () => Promise.reject(new PermanentFailure('declined'))),
    ]),
  );
  const run = await order.submit(null);
  await scheduler.advance(1_000);
  expect(await run.cancel()).toBe(true);
  await expectEnd(run, 'CANCELLED');
});

test('a cancelled run whose compensation fails logs a warning', async () => {
  const { scheduler, warnings } = await startedScheduler();
  const undo = () => Promise.reject(new PermanentFailure('no refunds'));
  const order = scheduler.durable('order', (_input: null, run) =>
    run.step('charge', () => 1, { undo }).then(() => run.waitFor('review')),
  );
  const run = await order.submit(null);
  await scheduler.advance('1s');
  await run.cancel();
  await expectEnd(run, 'FAILED');
  expect(warnings).toEqual(['attempt-failed']);
});
