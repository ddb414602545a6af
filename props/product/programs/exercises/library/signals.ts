// Exercises of signals: when a durable run reads one, and which run gets it.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Scheduler } from '../../../../../tasks/index.js';
import { itemAt } from '../../../../required.js';
import {
  expect,
  expectMs,
  expectSoon,
  failFirst,
  Gate,
  ONCE,
  outcomeOf,
  REACTION_MS,
  resultsOf,
  untilAborted,
} from '../expect.js';
import { endOf, typed } from './ledger.js';

const KEY = { key: 'one' };

/**
 * The task is paused until both the deadline has passed and the signal or child has arrived. When a run resumes, the
 * one that came first must win.
 */
async function overdueWaits(scheduler: Scheduler): Promise<void> {
  const child = scheduler.durable('overdue-child', (ms: number, run) => run.sleep('work', { ms }).then(() => 'child'));
  const task = scheduler.durable('overdue', async (childMs: number | null, run) => {
    if (childMs !== null)
      return Promise.race([run.sleep('deadline', { ms: 2_500 }), run.call('child', child, childMs)]);
    return [await run.waitFor('go', { timeoutMs: 2_500 }), await run.waitFor('go', { timeoutMs: 0 })];
  });
  // Two runs wait for a signal, and two for a child. In each pair, the first gets it before the deadline of 2.5 s.
  const runs = await task.submitMany([null, null, 1_000, 2_700]);
  await sleep(2 * REACTION_MS);
  await task.pause();
  await itemAt(runs, 0).signal('go', typed('timely'));
  await sleep(2_800);
  await itemAt(runs, 1).signal('go', typed('late'));
  await task.resume();
  const expected = [[typed('timely'), undefined], [undefined, typed('late')], 'child', null];
  expect('the outcomes of overdue waits', await resultsOf(runs), expected);
}

/** A signal shortens neither a delay, a sleep nor a backoff, and stays buffered across `continueAsNew`. */
async function earlySignals(scheduler: Scheduler): Promise<void> {
  const timesMs = [performance.now()];
  // Records the time, and returns how many times there are. The first is the submission's.
  const mark = (): number => timesMs.push(performance.now());
  const failsOnce = (): true => failFirst(mark() - 1);
  scheduler.durable('early-signals', async (first: unknown, run) => {
    if (first !== null) return [first, ...(await Promise.all([run.waitFor('item'), run.waitFor('item')]))];
    await run.step('flaky', failsOnce, { retry: { initialMs: 1_200, jitterPercent: 0 } });
    await run.sleep('item', { ms: 1_200 });
    await run.step('rested', mark);
    return run.continueAsNew(await Promise.race([run.waitFor('item'), run.waitFor('item')]));
  });
  // This producer does not know that the function is durable.
  const run = await scheduler.task('early-signals').submit(null, { delayMs: 1_200 });
  for (const item of [0, 1, 2]) {
    await sleep(item === 0 ? 400 : 1_200);
    await run.signal('item', typed(item));
  }
  expect('the buffered signals', await run.result(), [0, 1, 2].map(typed));
  for (const index of [1, 2, 3])
    expectMs(
      `wait ${index} despite a signal`,
      itemAt(timesMs, index) - itemAt(timesMs, index - 1),
      1_200,
      2 * REACTION_MS,
    );
}

export async function signalTiming(scheduler: Scheduler): Promise<void> {
  await Promise.all([overdueWaits(scheduler), earlySignals(scheduler)]);
}

/** A signal can win a race against a running step. One with a repeated key is ignored. */
async function signalsDuringStep(scheduler: Scheduler): Promise<void> {
  const started = new Gate();
  const read = new Gate();
  const aborted = new Gate();
  const task = scheduler.durable('busy-reader', async (_input: null, run) => {
    const work = run.step(
      'work',
      ({ signal }) => {
        started.open();
        return untilAborted(signal).finally(aborted.open);
      },
      { undo: 'harmless' },
    );
    run.allowUnread('loser');
    const first = await Promise.race([work, run.waitFor('loser'), run.waitFor('winner')]);
    read.open();
    return [first, await run.waitFor('loser'), await run.waitFor('winner')];
  });
  const run = await task.submit(null, KEY);
  await started.opened;
  await run.signal('winner', 1n, { key: 'event' });
  await read.opened;
  await task.signal(KEY.key, 'winner', 2n, { key: 'event' });
  for (const payload of [3n, 4n]) await run.signal('loser', payload);
  await run.signal('winner', 5n);
  // Signal 2 repeats a key. The wait that lost the race takes no signal.
  expect('the signals during a step', await run.result(), [1n, 3n, 5n]);
  await aborted.opened;
}

/** With `submitWithSignal`, a signal that a finished run has not read starts a new run. A cancelled run drops it. */
async function unreadSignals(scheduler: Scheduler): Promise<void> {
  const read: unknown[] = [];
  const task = scheduler.durable(
    'unread',
    async (input: bigint, run) => {
      const item = await run.waitFor('item');
      await run.step('read', () => read.push([input, item]));
      await run.waitFor('end');
    },
    { dedupeWhileOpen: true },
  );
  // Submits the input `item` with the signal `-item`. While a run is open, only the signal reaches it.
  const add = (item: bigint) => task.submitWithSignal(item, { name: 'item', payload: -item }, KEY);
  const expectRead = (...items: bigint[]): Promise<void> =>
    expectSoon(
      'the runs that signals started',
      () => read,
      items.map((item) => [item, -item]),
    );
  // Run 1 reads one item, so signal 2 stays unread and starts run 2. Signal 3 goes to run 2, which is cancelled.
  const first = await add(1n);
  await add(2n);
  await task.signal(KEY.key, 'end', null, { key: 'event' });
  await first.result();
  await expectRead(1n, 2n);
  const second = await add(3n);
  await second.cancel();
  expect('the end of a cancelled run with an unread signal', await endOf(second), 'CANCELLED');
  await sleep(REACTION_MS);
  const third = await add(4n);
  // The first run has had this key, so the signal is dropped. Otherwise the next one would be unread.
  await task.signal(KEY.key, 'end', null, { key: 'event' });
  await task.signal(KEY.key, 'end', null, { key: 'next event' });
  await third.result();
  await expectRead(1n, 2n, 4n);
}

/** A retry from the failed step takes the place of the failed run. */
async function signalsForRetry(scheduler: Scheduler, dedupeWhileOpen: boolean): Promise<void> {
  let tries = 0;
  const task = scheduler.durable(
    `succeeded-${dedupeWhileOpen}`,
    async (_input: null, run) => {
      await run.step('flaky', () => failFirst(++tries), ONCE);
      return Promise.all([run.waitFor('item'), run.waitFor('item'), run.waitFor('item')]);
    },
    { dedupeWhileOpen },
  );
  const failed = await task.submitWithSignal(null, { name: 'item', payload: 1n }, KEY);
  await endOf(failed);
  if (dedupeWhileOpen) {
    const newer = await task.submit(null, { ...KEY, delayMs: 60_000 });
    expect('a retry whose key is taken', await outcomeOf(failed.retry({ fromFailedStep: true })), 'TaskRejected');
    await newer.cancel({ force: true });
  }
  const retry = await failed.retry({ fromFailedStep: true });
  await task.signal(KEY.key, 'item', 2n);
  if (dedupeWhileOpen) {
    expect('the holder of a retried key', (await task.submit(null, KEY)).id, retry.id);
    await failed.cancel();
  } else await failed.signal('item', 3n);
  const expected = ['FAILED', dedupeWhileOpen ? 'CANCELLED' : [1n, 2n, 3n]];
  expect('a failed run and its retry', await resultsOf([failed, retry]), expected);
}

export async function signalRouting(scheduler: Scheduler): Promise<void> {
  await Promise.all([
    signalsDuringStep(scheduler),
    unreadSignals(scheduler),
    signalsForRetry(scheduler, false),
    signalsForRetry(scheduler, true),
  ]);
}
