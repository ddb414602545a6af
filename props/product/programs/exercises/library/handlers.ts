// Exercises of the values that an attempt passes on: checkpoints, batches and failure notifications.
import { setTimeout as sleep } from 'node:timers/promises';
import {
  batched,
  inThread,
  Snooze,
  type BatchContext,
  type HandlerContext,
  type RunFailure,
  type Scheduler,
} from '../../../../../tasks/index.js';
import { itemAt } from '../../../../required.js';
import {
  expect,
  expectMention,
  expectMs,
  expectSoon,
  fail,
  failFirst,
  Gate,
  ONCE,
  outcomeOf,
  REACTION_MS,
  resultsOf,
  untilAborted,
} from '../expect.js';
import { endOf, typed } from './ledger.js';
import type { work as threadWork } from './thread-work.js';

/** An attempt's last progress is the next attempt's checkpoint, whether it snoozes, times out or throws. */
async function finalCheckpoints(scheduler: Scheduler): Promise<void> {
  const seen: unknown[] = [];
  const task = scheduler.handle(
    'checkpoints',
    async (_input: null, { attempt, checkpoint, progress, signal }: HandlerContext<unknown>) => {
      seen.push([attempt, checkpoint]);
      // Call 1 snoozes, 2 times out, 3 throws before any progress, 4 throws after progress of 0, and 5 succeeds.
      const call = seen.length;
      if (call === 3) fail();
      progress(new Date(0));
      await sleep(20);
      progress(call === 4 ? 0 : typed(call));
      if (call === 1) throw new Snooze({ ms: 10 });
      // A result that comes after the timeout is discarded.
      if (call === 2) await outcomeOf(untilAborted(signal));
      return call === 4 ? fail() : call;
    },
    { timeoutMs: 600, retry: { maxAttempts: 4, initialMs: 10 } },
  );
  const run = await task.submit(null);
  expect('the call that succeeded', await run.result(), 5);
  expect('the attempts and their checkpoints', seen, [
    [1, undefined],
    [1, typed(1)],
    [2, typed(2)],
    [3, typed(2)],
    [4, 0],
  ]);
  expect('the final progress', (await run.progress())?.value, typed(5));
}

/** Progress is throttled, has a maximum size, and counts as a heartbeat. */
async function liveProgress(scheduler: Scheduler): Promise<void> {
  const reported = new Gate();
  const read = new Gate();
  const task = scheduler.handle(
    'live-progress',
    async (_input: null, { progress }: HandlerContext<unknown>) => {
      for (const value of [1, 2, 3, 4]) await sleep(400).then(() => progress(typed(value)));
      expect(
        'whether a long progress value throws',
        await sleep(0, 'x'.repeat(4_097)).then(progress).catch(Boolean),
        true,
      );
      reported.open();
      await read.opened;
    },
    { ...ONCE, heartbeatMs: 2_500 },
  );
  const run = await task.submit(null);
  await reported.opened;
  await sleep(1_000 + REACTION_MS);
  expect('the throttled progress', (await run.progress())?.value, typed(4));
  read.open();
  expect('a run whose only heartbeats are its progress', await endOf(run), 'SUCCEEDED');
}

export async function checkpoints(scheduler: Scheduler): Promise<void> {
  await Promise.all([finalCheckpoints(scheduler), liveProgress(scheduler)]);
}

/** A cancelled run leaves its batch, and a batch is aborted only when all its runs are. */
export async function interruptedBatches(scheduler: Scheduler): Promise<void> {
  const batches: { inputs: string[]; signal: AbortSignal; atMs: number }[] = [];
  const work = (inputs: string[], { signal }: BatchContext): string[] | Promise<never> => {
    batches.push({ inputs, signal, atMs: performance.now() });
    return inputs[0] === 'hold' ? untilAborted(signal) : inputs.filter((input) => input !== 'omitted');
  };
  const task = scheduler.handle('interrupted-batch', batched(work, { maxSize: 3, maxWaitMs: 1_500 }), ONCE);
  // This run is cancelled while it waits for its batch, so the next batch has neither its input nor its deadline.
  const cancelled = await task.submit('cancelled');
  await sleep(REACTION_MS);
  await cancelled.cancel();
  await sleep(REACTION_MS);
  const firstMs = performance.now();
  const first = await task.submit('hold');
  const second = await task.submit('hold', { delayMs: 700 });
  await expectSoon('the inputs of batches', () => batches.map(({ inputs }) => inputs), [['hold', 'hold']]);
  const batch = itemAt(batches, 0);
  expectMs("the wait of a batch's first input", batch.atMs - firstMs, 1_500);
  await first.cancel();
  await sleep(REACTION_MS);
  expect('the abort of a batch with a live run', batch.signal.aborted, false);
  await second.cancel();
  await expectSoon('the abort of a batch without live runs', () => batch.signal.aborted, true);

  // These batches would wait a minute to fill up. A short timeout or heartbeat must start them sooner.
  const slow = (name: string, options: object) =>
    scheduler.handle(name, batched(work, { maxSize: 2, maxWaitMs: 60_000 }), { ...ONCE, ...options });
  const incomplete = await slow('incomplete-batch', {}).submitMany(['omitted', 'kept']);
  expect('a batch that returns too few elements', await resultsOf(incomplete), ['FAILED', 'FAILED']);
  const limits = ['timeoutMs', 'heartbeatMs'];
  const hurried = await Promise.all(limits.map((limit) => slow(`batch-${limit}`, { [limit]: 1_000 }).submit(limit)));
  expect('the batches that cannot wait', await resultsOf(hurried), limits);
}

/** `onFailure` is notified once of each run that fails or cannot compensate, and of no other run. */
export async function notifications(scheduler: Scheduler): Promise<void> {
  const failures: RunFailure[] = [];
  const steps: unknown[] = [];
  scheduler.handle('notified', (failure: RunFailure, { attempt }) => (attempt > 1 ? failures.push(failure) : fail()));
  const onFailure = { task: 'notified', retry: { initialMs: 10 } };
  const options = { onFailure, timeoutMs: 300, retry: { maxAttempts: 2, initialMs: 10 } };
  const task = scheduler.handle(
    'notifying',
    (kind: string, { attempt, signal }) => {
      if (kind === 'hangs') return untilAborted(signal);
      return kind === 'recovers' && attempt > 1 ? true : fail();
    },
    options,
  );
  const durable = scheduler.durable(
    'notifying-durable',
    async (_input: bigint, run) => {
      await run.step('a', () => 1, { undo: (_result, { attempt }) => failFirst(attempt) });
      await run.step('b', ({ attempt, signal }) => (attempt > 1 ? fail() : untilAborted(signal)));
    },
    options,
  );
  scheduler.on('stepFailed', ({ task: name, input, step, attempt, outcome, retryAt }) => {
    if (name === durable.name) steps.push([input, step, attempt, outcome, retryAt instanceof Date]);
  });
  const booked = new Gate();
  const saga = scheduler
    .workflow<null>('notifying-saga', { onFailure })
    .step('a', [], () => 1, { ...ONCE, undo: () => fail() })
    .step('b', ['a'], () => booked.open())
    .step('c', ['b'], () => 1, { route: { queue: 'nobody' } });
  // The first three runs fail. The saga is cancelled, and its compensation fails. The last two need no notification.
  const runs = await Promise.all([
    task.submit('throws'),
    task.submit('hangs', { namespace: 'notified' }),
    durable.submit(1n),
    saga.submit(null),
    task.submit('cancelled', { delayMs: 60_000 }),
    task.submit('recovers'),
  ]);
  await booked.opened;
  await sleep(REACTION_MS);
  await Promise.all([runs[3].cancel(), runs[4].cancel(), resultsOf(runs)]);
  const failuresOf = ({ id }: { id: string }): RunFailure[] => failures.filter(({ runId }) => runId === id);
  await expectSoon(
    'the notifications of each run',
    () => runs.map((run) => failuresOf(run).length),
    [1, 1, 1, 1, 0, 0],
  );
  const reports = runs.slice(0, 2).flatMap(failuresOf);
  expect(
    'the fields of notifications',
    reports.map((one) => [one.task, one.outcome, one.attempts]),
    [
      ['notifying', 'failed', 2],
      ['notified:notifying', 'timed-out', 2],
    ],
  );
  for (const field of ['text', 'reason'] as const)
    expectMention(`a notification's ${field}`, itemAt(reports, 0)[field], 'unlucky');
  expect('the stepFailed events', steps, [
    [1n, 'b', 1, 'timed-out', true],
    [1n, 'b', 2, 'failed', false],
    [1n, 'a+undo', 1, 'failed', true],
  ]);
}

/** A handler in a thread has checkpoints, heartbeats and failure classes, like any other. */
export async function threads(scheduler: Scheduler): Promise<void> {
  const handler = inThread<typeof threadWork>(new URL('./thread-work.js', import.meta.url), 'work');
  const task = scheduler.handle('threaded', handler, {
    timeoutMs: 2_600,
    heartbeatMs: 1_500,
    retry: { initialMs: 10 },
  });
  // The fourth attempt returns the input, whether the second could send heartbeats, and its own number
  // (`thread-work.ts`).
  const input = [typed(1), Buffer.from('bytes')];
  expect('the result of a thread', await (await task.submit(input)).result(), [input, true, 4]);
  const strict = scheduler.task(task.name, { retry: { initialMs: 600_000, never: ['RangeError'] } });
  expect('a failure class from a thread', await endOf(await strict.submit(null)), 'FAILED');
}
