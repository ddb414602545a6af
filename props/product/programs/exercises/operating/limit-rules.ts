// Exercises of limits, quotas, breakers and pauses: which runs they apply to, and which they leave alone.
import { setTimeout as sleep } from 'node:timers/promises';
import { PermanentFailure, Snooze, type Scheduler, type SubmitOptions } from '../../../../../tasks/index.js';
import { itemAt } from '../../../../required.js';
import {
  allSucceed,
  expect,
  expectGaps,
  expectMention,
  expectMs,
  fail,
  LEAP_DAY,
  REACTION_MS,
  recordingTask,
  resultsOf,
  untilAborted,
  upTo,
  HOLD,
} from '../expect.js';
import { sideBySide } from '../interruptions.js';
import { largestLead, QUICK_RETRY, resultOf } from './parts.js';

const ABORT_GRACE_MS = 1_200;
const PAUSE_MS = 1_000;

/** A limit's key is shared by all tasks of a namespace, whatever other options a run has. */
async function limitKeys(scheduler: Scheduler): Promise<void> {
  const limit = { key: 'shared/"я"', concurrency: 1 };
  const first = recordingTask(scheduler, 'first', { limit });
  const second = recordingTask(scheduler, 'second', { limit });
  await first.task.submit(HOLD);
  await first.started(1);
  const cases: Record<string, SubmitOptions> = {
    plain: {},
    urgent: { priority: 9 },
    routed: { route: { shard: 'one' } },
    fair: { fairnessKey: 'one' },
    ordered: { orderKey: 'one' },
    delayed: { delayMs: 50 },
    'own key': { limit: { key: 'own', concurrency: 1 } },
    'own namespace': { namespace: 'other' },
  };
  const runs = await Promise.all(Object.entries(cases).map(([name, options]) => second.task.submit(name, options)));
  await sleep(2 * REACTION_MS);
  expect('the runs that pass a busy limit', second.seen.inputs.map(String).sort(), ['own namespace']);
  first.gate.open();
  await allSucceed(runs);
}

/** A changed quota applies to the waiting runs, and aborts no running one. */
async function changingQuota(scheduler: Scheduler): Promise<void> {
  const namespace = 'changing';
  const { task, seen, gate } = recordingTask(scheduler, 'quoted', { limit: { concurrency: 3 } });
  await scheduler.setQuota(namespace, { atOnce: 0 });
  const runs = await task.submitMany(
    upTo(4).map(() => HOLD),
    { namespace },
  );
  expectMention('why a run waits for its quota', await itemAt(runs, 0).heldBack(), namespace);
  // A lower quota aborts nothing. Without `atOnce`, the task's own limit of 3 applies.
  for (const [quota, running] of [
    [{ atOnce: 2 }, 2],
    [{ atOnce: 1 }, 2],
    [{ open: 1 }, 3],
  ] as const) {
    await scheduler.setQuota(namespace, quota);
    await sleep(REACTION_MS);
    expect(`the running attempts under ${JSON.stringify(quota)}`, seen.running, running);
  }
  gate.open();
  await allSucceed(runs);
  const flow = scheduler.workflow<null>('over-quota').step('only', [], () => 1);
  await resultOf(flow.submit(null, { namespace }));
}

/** A rate limit also paces retries. If a quota has a lower rate, that applies. */
async function rates(scheduler: Scheduler): Promise<void> {
  const fast = recordingTask(scheduler, 'fast', { limit: { starts: 11, perMs: 1_000 } });
  const both = recordingTask(scheduler, 'both', { limit: { starts: 3, perMs: 1_000 } });
  await scheduler.setQuota('paced', { starts: 1, perMs: 1_000 });
  const startsMs = [performance.now()];
  const retried = scheduler.handle(
    'retried',
    () => {
      startsMs.push(performance.now());
      return startsMs.length > 3 ? true : fail();
    },
    {
      retry: QUICK_RETRY,
      limit: { starts: 1, perMs: 1_200 },
    },
  );
  await allSucceed([
    await retried.submit(null),
    ...(await fast.task.submitMany(upTo(13))),
    ...(await both.task.submitMany(upTo(3), { namespace: 'paced' })),
  ]);
  expectGaps('retries under a rate limit', startsMs, [0, 1_200, 1_200]);
  expectGaps('starts under a limit and a quota', both.seen.startsMs, [1_000, 1_000]);
  expectMs(
    'twelve starts at 11 a second',
    itemAt(fast.seen.startsMs, 11) - itemAt(fast.seen.startsMs, 0),
    1_000,
    1_000,
  );
}

/** An attempt that ignores its abort signal keeps its place in a limit for the grace period. */
async function stubbornAttempts(scheduler: Scheduler): Promise<void> {
  const startsMs: number[] = [];
  const task = scheduler.handle('stubborn', (ms: number) => sleep(ms, startsMs.push(performance.now())), {
    timeoutMs: 1_500,
    retry: { maxAttempts: 1 },
    limit: { concurrency: 1 },
  });
  const runs = [await task.submit(4_000), await task.submit(4_000), await task.submit(0)];
  await sleep(REACTION_MS);
  // The first gap counts from the cancellation. The second is the timeout, and then the grace period.
  startsMs[0] = performance.now();
  await itemAt(runs, 0).cancel();
  expect('the ends of attempts that ignore their signals', await resultsOf(runs), ['CANCELLED', 'FAILED', 3]);
  expectGaps('starts after such attempts', startsMs, [ABORT_GRACE_MS, 1_500 + ABORT_GRACE_MS]);
}

/** With one slot, namespaces take turns by their weights. Having more fairness keys gains a namespace nothing. */
async function turns(scheduler: Scheduler): Promise<void> {
  const { task, seen, gate, started } = recordingTask(scheduler, 'turns', {}, 60);
  await scheduler.setQuota('heavy', { weight: 3 });
  const runs = [await task.submit(HOLD)];
  await started(1);
  // The inputs are the steps of `largestLead`: +3 for a light run, and -1 for a heavy one.
  for (const fairnessKey of ['a', 'b', 'c', 'd']) runs.push(await task.submit(3, { namespace: 'light', fairnessKey }));
  runs.push(
    ...(await task.submitMany(
      upTo(12).map(() => -1),
      { namespace: 'heavy' },
    )),
  );
  await sleep(2 * REACTION_MS);
  gate.open();
  await allSucceed(runs);
  const lead = largestLead(seen.inputs.slice(1).map(Number));
  expect(`whether the turns ${seen.inputs.join()} are fair`, lead <= 4, true);
}

export async function limitRules(): Promise<void> {
  await Promise.all([
    sideBySide([limitKeys, changingQuota, rates, stubbornAttempts], { abortGraceMs: ABORT_GRACE_MS }),
    sideBySide([turns], { concurrency: 1 }),
  ]);
}

type Ending = 'fails' | 'rejects' | 'snoozes' | 'hangs' | 'cancels' | 'step-fails';

/** Ends one attempt under a breaker that opens after one failure, and measures how long the next attempt waits. */
async function breakerAfter(scheduler: Scheduler, ending: Ending, maxAttempts: number, opens: boolean): Promise<void> {
  const name = `${ending}${maxAttempts}`;
  const limit = { key: name, concurrency: 1, breaker: { failures: 1, pauseMs: PAUSE_MS } };
  const retry = { maxAttempts, initialMs: 30_000 };
  const next = recordingTask(scheduler, `after-${name}`, { limit });
  let endedMs = 0;
  const work = async ({ signal }: { signal: AbortSignal }): Promise<void> => {
    if (ending === 'cancels') void submission.then((run) => run.cancel());
    if (ending === 'cancels' || ending === 'hangs') await untilAborted(signal).catch(() => undefined);
    endedMs = performance.now();
    if (ending === 'rejects') throw new PermanentFailure('no');
    throw ending === 'snoozes' ? new Snooze({ ms: 30_000 }) : new Error('no');
  };
  const task =
    ending === 'step-fails'
      ? scheduler.durable(name, (_input: null, run) => run.step('call', work, { retry }), { limit })
      : scheduler.handle(name, (_input: null, context) => work(context), { limit, retry, timeoutMs: 700 });
  const submission = task.submit(null);
  await submission;
  await sleep(200);
  await resultOf(next.task.submit(0));
  expectMs(`the pause of a breaker after ${name}`, itemAt(next.seen.startsMs, 0) - endedMs, opens ? PAUSE_MS : 0);
}

/** After its pause, a breaker lets one attempt through, and the others wait for its outcome. */
async function singleProbe(scheduler: Scheduler): Promise<void> {
  const limit = { key: 'probed', breaker: { failures: 1, pauseMs: PAUSE_MS } };
  const { task, seen } = recordingTask(scheduler, 'probe', { limit }, 1.5 * PAUSE_MS);
  await resultsOf([await scheduler.handle('opener', () => fail(), { limit, retry: { maxAttempts: 1 } }).submit(null)]);
  const openedMs = performance.now();
  await sleep(REACTION_MS);
  const runs = await task.submitMany(upTo(3));
  expectMention('why a run waits for a breaker', await itemAt(runs, 2).heldBack(), 'breaker');
  await allSucceed(runs);
  expectGaps('a slow probe and the next starts', [openedMs, ...seen.startsMs], [PAUSE_MS, 1.5 * PAUSE_MS, 0]);
}

/**
 * Four first attempts earn two retries under a budget of 50 %. A snooze neither earns nor costs one. `retries` is how
 * many of them are left after `idleMs`, because earned retries expire.
 */
async function earnedRetries(scheduler: Scheduler, idleMs: number, retries: number): Promise<void> {
  const limit = { key: `earned${idleMs}`, retryBudget: { percent: 50, floor: 1, perMs: 4_000 } };
  let snoozes = 0;
  let starts = 0;
  const task = scheduler.handle(
    limit.key,
    (fails: boolean) => {
      if (fails) fail(String(++starts));
      if (snoozes++ < 2) throw new Snooze({ ms: 10 });
    },
    { limit, retry: QUICK_RETRY },
  );
  // The floor allows one more retry, once the dispatcher has led for a period.
  await sleep(4_000);
  await allSucceed(await task.submitMany([false, false, false]));
  await sleep(idleMs);
  const run = await task.submit(true);
  await sleep(1_200);
  expect(`the retries ${idleMs} ms after they were earned`, starts - 1, retries + 1);
  expectMention('why a retry waits', await run.heldBack(), 'retry budget');
  await run.cancel();
}

/** Checks which endings of an attempt open a breaker, how it closes again, and how retry budgets are earned. */
export function breakerRules(): Promise<void> {
  const cases: [Ending, maxAttempts: number, opens: boolean][] = [
    ['fails', 2, true],
    ['hangs', 2, true],
    ['rejects', 1, true],
    ['step-fails', 2, true],
    ['rejects', 2, false],
    ['snoozes', 2, false],
    ['cancels', 2, false],
  ];
  return sideBySide([
    ...cases.map(
      ([ending, maxAttempts, opens]) =>
        (scheduler: Scheduler) =>
          breakerAfter(scheduler, ending, maxAttempts, opens),
    ),
    singleProbe,
    (scheduler) => earnedRetries(scheduler, 0, 2),
    (scheduler) => earnedRetries(scheduler, 4_100, 0),
  ]);
}

/** A pause also holds a task's retries, ticks, shards and workflow steps. Other tasks can still use its limit. */
export async function pauseScopes(scheduler: Scheduler): Promise<void> {
  const starts: string[] = [];
  const task = scheduler.handle(
    'scoped',
    async (input: string, { attempt }): Promise<void> => {
      starts.push(input);
      if (input === 'retry' && attempt === 1) await task.pause().then(() => fail());
    },
    { retry: QUICK_RETRY, limit: { key: 'scoped', concurrency: 1 } },
  );
  const flow = scheduler
    .workflow<null>('scoped-flow')
    .step('pauses', [], (): Promise<void> => flow.pause())
    .step('waits', ['pauses'], () => starts.push('step'));
  const runs = [
    await flow.submit(null),
    await task.submit('retry'),
    await task.submit('queued', { orderKey: 'scoped' }),
  ];
  await sleep(REACTION_MS);
  await task.schedule('scoped-schedule', LEAP_DAY, 'tick');
  const later = [await scheduler.schedules.run('scoped-schedule'), await task.sharded(1).submit('shard')];
  const other = scheduler.handle('scoped-other', (input: string) => starts.push(input), {
    limit: { key: 'scoped', concurrency: 1 },
  });
  later.push(await other.submit('behind', { orderKey: 'scoped' }));
  await resultOf(other.submit('free'));
  await sleep(REACTION_MS);
  expect('the starts during a pause', starts.splice(0), ['retry', 'free']);
  expect('the states during a pause', await Promise.all(runs.map((run) => run.state())), [
    'RUNNING',
    'PENDING',
    'PENDING',
  ]);
  await Promise.all([task.resume(), flow.resume(), scheduler.task('never-paused').resume()]);
  await allSucceed([...runs, ...later]);
  expect('whether a pause keeps the order of a key', starts.indexOf('queued') < starts.indexOf('behind'), true);
  expect('the starts after a pause', starts.sort(), ['behind', 'queued', 'retry', 'shard', 'step', 'tick']);
}
