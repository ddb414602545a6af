// Exercises of which waiting run starts next, and which run a submission with a key gets.
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Scheduler, SubmitOptions, TaskOptions } from '../../../../../tasks/index.js';
import { itemAt, lastOf } from '../../../../required.js';
import { application } from '../../environment.js';
import {
  expect,
  expectGaps,
  expectMention,
  expectMs,
  fail,
  REACTION_MS,
  recordingTask,
  resultsOf,
  upTo,
  HOLD,
} from '../expect.js';
import { largestLead } from './parts.js';

/** Queues runs behind a busy limit, and returns their indexes in the order of their starts. */
async function startOrder(scheduler: Scheduler, name: string, queued: readonly SubmitOptions[]): Promise<number[]> {
  const { task, seen, gate, started } = recordingTask(scheduler, name, { limit: { concurrency: 1 } }, 50);
  const runs = [await task.submit(HOLD)];
  await started(1);
  for (const [index, options] of queued.entries()) runs.push(await sleep(5).then(() => task.submit(index, options)));
  await sleep(REACTION_MS);
  gate.open();
  await resultsOf(runs);
  return seen.inputs.slice(1) as number[];
}

/** Runs start by priority and then by age, except that one start in eight goes to the oldest run. */
export async function priorities(scheduler: Scheduler): Promise<void> {
  const queued = upTo(7).map(() => ({ priority: itemAt([1, 5, 6, 9], randomInt(4)) }));
  const order = await startOrder(scheduler, 'priorities', queued);
  const priorityOf = (run: number): number => itemAt(queued, run).priority;
  const outranks = (run: number, other: number): boolean =>
    priorityOf(run) === priorityOf(other) ? run < other : priorityOf(run) > priorityOf(other);
  const outOfTurn = order.filter((run, at) => order.slice(at).some((later) => outranks(later, run)));
  // At most one of the seven may jump the queue, and it must be the oldest run that was still waiting.
  const allowed = outOfTurn.slice(0, 1).map((run) => Math.min(...order.slice(order.indexOf(run))));
  expect(`the runs that started out of turn in ${order.join()}`, outOfTurn, allowed);
}

/** A fairness key with a weight of 3 gets three starts for each start of a key with a weight of 1. */
export async function fairness(scheduler: Scheduler): Promise<void> {
  const weight = randomInt(1, 4);
  const light = upTo(4).map(() => ({ fairnessKey: 'light' }));
  const heavy = upTo(4 * weight).map(() => ({ fairnessKey: 'heavy', fairnessWeight: weight }));
  const order = await startOrder(scheduler, 'fairness', [...light, ...heavy]);
  // A light start counts `weight`, and a heavy one -1. So the total stays near zero if the shares are fair.
  const lead = largestLead(order.map((run) => (run < light.length ? weight : -1)));
  expect(`whether ${order.join()} is fair for the weight ${weight}`, lead <= weight + 1, true);
}

/** A concurrency limit and a rate limit hold, whether a task or its namespace's quota sets them. */
export async function limits(scheduler: Scheduler): Promise<void> {
  const isQuota = randomInt(2) === 0;
  const concurrency = randomInt(1, 4);
  const options = { namespace: 'limited' };
  const peak = Math.min(concurrency, application.concurrency);
  if (isQuota) await scheduler.setQuota('limited', { atOnce: concurrency });
  const busy = recordingTask(scheduler, 'busy', isQuota ? {} : { limit: { concurrency } }, 100);
  const holding = await busy.task.submitMany(
    upTo(peak).map(() => HOLD),
    options,
  );
  await busy.started(peak);
  const waiting = await busy.task.submitMany(upTo(4), options);
  if (peak === concurrency)
    expectMention('why a limited run waits', await itemAt(waiting, 0).heldBack(), `${peak} of ${peak}`);
  busy.gate.open();
  await resultsOf([...holding, ...waiting]);
  expect('the most concurrent runs', busy.seen.peak, peak);

  const rate = { starts: 2, perMs: 1_200 };
  await scheduler.setQuota('limited', isQuota ? rate : {});
  const paced = recordingTask(scheduler, 'paced', isQuota ? {} : { limit: rate });
  await resultsOf(await paced.task.submitMany(upTo(4), options));
  expectGaps('starts under a rate limit', paced.seen.startsMs, [600, 600, 600]);
}

/** Runs with one order key start in turn, despite retries, priorities and cancellations. */
export async function orderKeys(scheduler: Scheduler): Promise<void> {
  const { task, seen, started } = recordingTask(scheduler, 'ordered', { orderKey: 'line' }, 50);
  const failing = scheduler.handle(
    'ordered-failure',
    (_input: null) => {
      seen.inputs.push('failure');
      return fail();
    },
    {
      orderKey: 'line',
      retry: { maxAttempts: 2 },
    },
  );
  const holder = await task.submit(HOLD);
  const retried = await failing.submit(null);
  const numbered = await task.submitMany(upTo(4));
  const urgent = await task.submit(4, { priority: 9 });
  await started(1);
  await (await task.submit('other key', { orderKey: 'other' })).result();
  await (await task.submit('other namespace', { namespace: 'other' })).result();
  expectMention('why an ordered run waits', await itemAt(numbered, 0).heldBack(), holder.id);
  await itemAt(numbered, 1).cancel();
  await holder.cancel();
  await resultsOf([retried, ...numbered, urgent]);
  expect('the order of a key', seen.inputs, [HOLD, 'other key', 'other namespace', 'failure', 'failure', 0, 2, 3, 4]);
}

/** An open breaker and a spent retry budget each delay the next attempt. */
export async function breakers(scheduler: Scheduler): Promise<void> {
  const retry = { maxAttempts: 9, initialMs: 150, multiplier: 1, jitterPercent: 0 };
  // Submits runs one after another. `failures` says how many attempts of each run fail.
  const startsOf = async (
    name: string,
    limit: NonNullable<TaskOptions['limit']>,
    failures: readonly number[],
  ): Promise<number[]> => {
    const startsMs: number[] = [];
    const task = scheduler.handle(
      name,
      (count: number, { attempt }) => {
        startsMs.push(performance.now());
        if (attempt <= count) fail();
      },
      { retry, limit },
    );
    for (const count of failures) await (await task.submit(count)).result();
    return startsMs;
  };
  const [breakerStartsMs, budgetStartsMs] = await Promise.all([
    startsOf('breaker', { concurrency: 1, breaker: { failures: 2, pauseMs: 1_000 } }, [1, 3, 1]),
    startsOf('budget', { retryBudget: { percent: 0, floor: 1, perMs: 1_000 } }, [3, 0]),
  ]);
  // A retry follows after 150 ms, and the next run immediately. Only the second run fails twice in a row, which opens
  // the breaker for 1 s, and its third failure opens it again.
  expectGaps('attempts under a breaker', breakerStartsMs, [150, 0, 150, 1_000, 1_000, 0, 150]);
  // The budget allows one retry a second. The second run's first attempt needs none.
  expectGaps('retries under a budget', budgetStartsMs.slice(1), [1_000, 1_000, 0]);
}

/** A paused task starts nothing. A pause for one namespace is independent of the task's own. */
export async function pausing(scheduler: Scheduler): Promise<void> {
  const { task, seen } = recordingTask(scheduler, 'pausing');
  const tenant = scheduler.task('tenant:pausing');
  const delayed = await task.submit('delayed', { delayMs: 700 });
  await Promise.all([task.pause(), tenant.pause()]);
  const own = await task.submit('tenant', { namespace: 'tenant' });
  const runs = [delayed, await task.submit('other', { namespace: 'other' }), ...(await task.submitMany(upTo(4)))];
  await sleep(700 + REACTION_MS);
  expectMention('why a paused run waits', await delayed.heldBack(), task.name);
  expect('the starts of a paused task', seen.inputs, []);
  await lastOf(runs).cancel();
  await task.resume();
  const resumedMs = performance.now();
  expect('the results after a pause', await resultsOf(runs), ['delayed', 'other', 0, 1, 2, 'CANCELLED']);
  expectMs('the first start after a pause', itemAt(seen.startsMs, 0) - resumedMs, 0);
  expect(
    'a pause of one namespace',
    [await task.isPaused(), await tenant.isPaused(), await own.state()],
    [false, true, 'PENDING'],
  );
  await tenant.resume();
  await own.result();
}

/** Submits the inputs 0, 1, 2… with one key, and checks which input's run each submission gets. */
export async function keyLifetimes(scheduler: Scheduler): Promise<void> {
  const key = { key: 'one' };
  // `gapsMs` are the pauses before the submissions. `expected` is the input that ran for each submission.
  const check = async (name: string, options: TaskOptions, gapsMs: number[], expected: number[]): Promise<void> => {
    const { task } = recordingTask(scheduler, name, options);
    let atMs = 0;
    const results = gapsMs.map(async (gapMs, input) => {
      atMs += gapMs;
      await sleep(atMs);
      return (await task.submit(input, key)).result();
    });
    expect(`the inputs that ran for ${name}`, await Promise.all(results), expected);
  };
  await Promise.all([
    check('key-kept', {}, [0, 2_000], [0, 0]),
    check('key-expires', { dedupeForMs: 1_500 }, [0, 1_000, 1_000, 500], [0, 0, 2, 2]),
    check('debounced', { debounceMs: 1_000 }, [0, 600, 600, 1_500], [2, 2, 2, 3]),
    check('debounced-briefly', { debounceMs: 1_000, debounceMaxWaitMs: 1_500 }, [0, 600, 600, 700], [2, 2, 2, 3]),
  ]);
  const { task } = recordingTask(scheduler, 'key-while-open', { dedupeWhileOpen: true });
  const runs = [
    await task.submit(HOLD, key),
    await task.submit(1, key),
    await task.submit(2, { ...key, namespace: 'other' }),
  ];
  await itemAt(runs, 0).cancel();
  expect('the runs of a released key', await resultsOf([...runs, await task.submit(3, key)]), [
    'CANCELLED',
    'CANCELLED',
    2,
    3,
  ]);
}
