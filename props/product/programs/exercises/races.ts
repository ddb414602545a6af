// Calls that compete for one record. Each expectation holds for every order of the calls.
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Scheduler } from '../../../../tasks/index.js';
import { itemAt } from '../../../required.js';
import { collect } from '../host/probes.js';
import {
  expect,
  fail,
  failFirst,
  LEAP_DAY,
  ONCE,
  outcomeOf,
  REACTION_MS,
  recordingTask,
  resultsOf,
  upTo,
  HOLD,
} from './expect.js';

/** Makes `count` calls concurrently. About half of them start after a short random delay. */
function race<T>(count: number, call: (index: number) => Promise<T>): Promise<T[]> {
  return Promise.all(upTo(count).map((index) => sleep(randomInt(2) * randomInt(120)).then(() => call(index))));
}

/** Concurrent submissions with one key create one run, under every kind of deduplication. */
export async function racingKeys(scheduler: Scheduler): Promise<void> {
  const kinds = [{}, { dedupeWhileOpen: true }, { dedupeForMs: 60_000 }, { debounceMs: 60_000 }, { orderKey: 'raced' }];
  for (const [kind, options] of kinds.entries()) {
    const { task } = recordingTask(scheduler, `raced-key${kind}`, options);
    // The second round competes for a key that has just been released.
    const rounds = options.dedupeWhileOpen || options.debounceMs ? 2 : 1;
    for (let round = 0; round < rounds; round++) {
      const runs = await race(4, () => task.submit(HOLD, { key: 'one' }));
      const counts = [new Set(runs.map(({ id }) => id)).size, runs.filter(({ isDuplicate }) => !isDuplicate).length];
      expect(`the runs and first submissions with ${JSON.stringify(options)}`, counts, [1, 1]);
      await itemAt(runs, 0).cancel();
    }
  }
}

/** A quota admits exactly its number of open runs. */
export async function racingQuota(scheduler: Scheduler): Promise<void> {
  const namespace = 'raced';
  const open = randomInt(2, 5);
  const { task, seen } = recordingTask(scheduler, 'raced-quota');
  // Resolves with the run if it is accepted, and otherwise with the name of the error.
  const submit = (index: number) => outcomeOf(task.submit(index, { namespace, key: `k${index}` }));
  const isAccepted = <Run>(outcome: Run | string): outcome is Run => typeof outcome !== 'string';
  await scheduler.setQuota(namespace, { open, atOnce: 0 });
  const outcomes = await race(open + 3, submit);
  const runs = outcomes.filter(isAccepted);
  const refusals = outcomes.filter((one) => !isAccepted(one));
  expect('the refusals of a quota', refusals, Array(3).fill('TaskRejected'));
  const acceptedIndex = outcomes.findIndex(isAccepted);
  expect('whether a full quota accepts a duplicate', isAccepted(await submit(acceptedIndex)), true);
  expect('openNow', (await collect(scheduler.quotas())).find((one) => one.namespace === namespace)?.openNow, open);
  await itemAt(runs, 0).cancel();
  const more = (await race(3, (index) => submit(10 + index))).filter(isAccepted);
  expect('the runs that fit after a cancellation', more.length, 1);
  expect('a retry under a full quota', await outcomeOf(itemAt(runs, 0).retry()), 'TaskRejected');
  expect('the starts with atOnce: 0', seen.inputs, []);
  await scheduler.setQuota(namespace, {});
  await resultsOf([...runs, ...more]);
}

/** A run ends as cancelled exactly if one of its cancellations returns true. */
export async function racingCancels(scheduler: Scheduler): Promise<void> {
  const task = scheduler.handle(
    'raced-cancel',
    (index: number, { attempt }) => (attempt > index % 3 ? 'SUCCEEDED' : fail()),
    { retry: { initialMs: 20 } },
  );
  await race(10, async (index) => {
    const run = await task.submit(index, { delayMs: randomInt(2) * 50 });
    await sleep(randomInt(250));
    const [state, replies] = await Promise.all([run.state(), race(2, () => run.cancel())]);
    expect('whether a moving run is found', state !== undefined, true);
    const expected = replies.includes(true) ? 'CANCELLED' : 'SUCCEEDED';
    expect('the end of a run', await outcomeOf(run.result()), expected);
    await sleep(REACTION_MS);
    expect('the later state of that run', await run.state(), expected);
  });
}

/** Each signal is read once, and concurrent retries from the failed step create one run. */
export async function racingSignals(scheduler: Scheduler): Promise<void> {
  const END = -1;
  let tries = 0;
  const task = scheduler.durable('raced-signals', async (_input: null, run) => {
    const read: number[] = [];
    while (read.at(-1) !== END) read.push(await run.waitFor<number>('item'));
    await run.step('save', () => failFirst(++tries), ONCE);
    return read;
  });
  // Signals 0 to 2 race. Then 3 to 5 race, each sent twice with one key. The rest are sent in order.
  const runs = await race(3, (index) => task.submitWithSignal(null, { name: 'item', payload: index }, { key: 'one' }));
  const run = itemAt(runs, 0);
  await race(6, (index) => task.signal('one', 'item', 3 + (index % 3), { key: `k${index % 3}` }));
  for (const item of [6, 7, END]) await run.signal('item', item);
  await resultsOf([run]);
  expect('a signal for a failed run', await outcomeOf(run.signal('item', 8)), 'TaskRejected');
  expect('a retry after that rejection', await outcomeOf(run.retry()), 'TaskRejected');
  const retries = await race(3, () => run.retry({ fromFailedStep: true, keepOthers: true }));
  const read = await itemAt(retries, 0).result();
  expect('the retries and the calls of their step', [new Set(retries.map(({ id }) => id)).size, tries], [1, 2]);
  const sorted = (raced: number[]): number[] => raced.sort((left, right) => left - right);
  const groups = [sorted(read.slice(0, 3)), sorted(read.slice(3, 6)), read.slice(6)];
  expect('the signals', groups.flat(), [...upTo(8), END]);
}

/** Of two concurrent changes to a schedule, neither is lost. */
export async function racingSchedules(scheduler: Scheduler): Promise<void> {
  const { schedules } = scheduler;
  const { task } = recordingTask(scheduler, 'raced-schedule');
  await race(3, () => task.schedule('raced', LEAP_DAY, 0));
  for (const round of [1, 2, 3, 4]) {
    const cron = `${round} 0 29 2 *`;
    const isPaused = round % 2 === 1;
    await race(2, async (index) =>
      index === 0 ? task.schedule('raced', { cron }, round) : schedules[isPaused ? 'pause' : 'resume']('raced'),
    );
    const now = await schedules.get('raced');
    expect('a schedule after two concurrent changes', [now?.cron, now?.isPaused], [cron, isPaused]);
  }
  expect('the manual runs', await resultsOf(await race(2, () => schedules.run('raced'))), [4, 4]);
  await race(2, (index) => outcomeOf(schedules[index === 0 ? 'pause' : 'remove']('raced')));
  expect('a removed schedule', await schedules.get('raced'), undefined);
}
