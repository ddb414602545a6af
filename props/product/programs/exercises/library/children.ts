// How the children of durable runs fail, are ordered and are cancelled. `ledger.ts` explains calls such as `a -b?`.
import { setTimeout as sleep } from 'node:timers/promises';
import { PermanentFailure, type Scheduler } from '../../../../../tasks/index.js';
import { schemaOf } from '../../host/tasks.js';
import {
  expect,
  expectMention,
  fail,
  Gate,
  ONCE,
  outcomeOf,
  recordingTask,
  untilAborted,
  upTo,
  HOLD,
} from '../expect.js';
import { scriptOf } from './durable-cases.js';
import { endOf, Ledger, typed } from './ledger.js';

/** A parent sees why its child failed. It compensates only the children that may have had an effect. */
async function failedChildren(scheduler: Scheduler): Promise<void> {
  const ledger = new Ledger('failed-children');
  const child = scheduler.handle(
    'failing-child',
    (kind: string, { signal }) => {
      if (kind === 'slow') return untilAborted(signal);
      // A function cannot be stored.
      return kind === 'code' ? { fail } : Promise.reject(new PermanentFailure('card declined'));
    },
    { ...ONCE, timeoutMs: 300 },
  );
  const parent = scheduler.durable(ledger.name, async (_input: null, run) => {
    const { undoing } = scriptOf(run, ledger);
    // Resolves with the child's error as a string. The child `throws`, returns `code`, or is too `slow`.
    const call = (kind: string): Promise<string> => run.call(kind, child, kind, undoing(kind)).then(() => '', String);
    const [thrown, unstored] = await Promise.all([call('throws'), call('code')]);
    expectMention('the error of a child', thrown, 'card declined');
    expectMention('the error of a child without a result', unstored, 'not stored');
    expectMention('the error of a child that timed out', await call('slow'), 'TaskFailed');
    const sharing = run.call('sharing', child, 'throws', { orderKey: ledger.name });
    expect("a child with its parent's order key", await outcomeOf(sharing), 'TaskRejected');
    fail();
  });
  // The child that threw is known to have had no effect, so only the other two are compensated.
  await ledger.play(() => parent.submit(null, { orderKey: ledger.name }), [{ calls: '-code? -slow?', end: 'FAILED' }]);
}

/** Children with one order key start in the order of their calls, each with its input as it was at the call. */
async function orderedChildren(scheduler: Scheduler): Promise<void> {
  const inputs: unknown[] = [];
  const child = scheduler.handle('ordered-child', (input) => void inputs.push(input), {
    schema: schemaOf((one) => one),
  });
  const parent = scheduler.durable('ordering-parent', (_input: null, run) => {
    const reused = { item: typed('none') };
    const calls = upTo(4).map((index) => {
      reused.item = typed(index);
      return run.call('child', child, reused, { orderKey: 'children', priority: 1 + index });
    });
    return Promise.all(calls);
  });
  await (await parent.submit(null)).result();
  expect(
    'the inputs of ordered children',
    inputs,
    upTo(4).map((index) => ({ item: typed(index) })),
  );
}

/** Cancelling a parent compensates its child first. A retry resumes a compensation that failed. */
async function cancelledFamily(scheduler: Scheduler): Promise<void> {
  const ledger = new Ledger('cancelled-family');
  const booked = new Gate();
  const child = scheduler.durable('booking-child', async (_input: null, run) => {
    await run.step('b', () => typed('b'), {
      undo: (result, context) => sleep(400).then(() => ledger.undo('b', result, context)),
    });
    booked.open();
    await run.waitFor('never');
  });
  const parent = scheduler.durable(ledger.name, async (_input: null, run) => {
    const { book, step, undoing } = scriptOf(run, ledger);
    await book('a');
    await run.call('child', child, null, undoing('child')).finally(() => step('finally'));
  });
  const run = await parent.submit(null);
  await booked.opened;
  ledger.broken = ['-a'];
  await run.cancel();
  expect('the end of a cancelled parent whose compensation fails', await endOf(run), 'FAILED');
  ledger.expectCalls('a -b -child? -a');
  ledger.broken = [];
  expect('the end of its resumed compensation', await endOf(await run.retry()), 'CANCELLED');
  ledger.expectCalls('-a');
}

/** A parent can be cancelled although it gets no slot, because its children hold the limit that it shares with them. */
async function starvedParent(scheduler: Scheduler): Promise<void> {
  const options = { limit: { key: 'starved', concurrency: 1 } };
  const { task, started } = recordingTask(scheduler, 'greedy-child', options);
  const parent = scheduler.durable(
    'starved-parent',
    (_input: null, run) => Promise.all(upTo(3).map(() => run.call('child', task, HOLD))),
    options,
  );
  const run = await parent.submit(null);
  await started(1);
  await run.cancel();
  expect('the end of a parent without a slot', await endOf(run), 'CANCELLED');
}

export async function childOutcomes(scheduler: Scheduler): Promise<void> {
  await Promise.all([failedChildren, orderedChildren, cancelledFamily, starvedParent].map((part) => part(scheduler)));
}
