// Exercises of plain handlers: when attempts start and stop, and what they leave behind.
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  batched,
  PermanentFailure,
  RetryLater,
  Snooze,
  type HandlerContext,
  type LogOptions,
  type Scheduler,
} from '../../../../tasks/index.js';
import { itemAt } from '../../../required.js';
import { collect } from '../host/probes.js';
import {
  expect,
  expectGaps,
  expectMention,
  expectSoon,
  fail,
  outcomeOf,
  resultsOf,
  untilAborted,
  upTo,
} from './expect.js';

/** A delayed run fails four times. Its backoff grows up to the cap, and each attempt gets the last checkpoint. */
export async function backoff(scheduler: Scheduler): Promise<void> {
  // `maxMs` shortens the last backoff by more than `REACTION_MS`, so the exercise notices a missing cap.
  const retry = { maxAttempts: 4, initialMs: 500, multiplier: randomInt(2, 4), maxMs: 1_520, jitterPercent: 0 };
  const startsMs: number[] = [];
  const events: unknown[] = [];
  const task = scheduler.handle(
    'backoff',
    (_input: Date, { attempt, checkpoint, progress }) => {
      startsMs.push(performance.now());
      expect('the number of an attempt', attempt, startsMs.length);
      expect('the checkpoint', checkpoint ?? 0, attempt - 1);
      progress(attempt);
      throw new Error('outer', { cause: new Error('inner') });
    },
    { retry },
  );
  for (const event of ['completed', 'retrying', 'failed'] as const)
    scheduler.on(event, (one) => one.task === task.name && events.push([event, one.attempt, one.error?.message]));
  const submittedMs = performance.now();
  const run = await task.submit(new Date(7), { at: new Date(Date.now() + 700) });
  expect('a run without attempts left', await resultsOf([run]), ['FAILED']);
  const delaysMs = upTo(3).map((index) => Math.min(retry.maxMs, retry.initialMs * retry.multiplier ** index));
  expectGaps('a delayed submission and its attempts', [submittedMs, ...startsMs], [700, ...delaysMs]);
  await expectSoon(
    'the events',
    () => events,
    upTo(4).map((index) => [index < 3 ? 'retrying' : 'failed', index + 1, 'outer']),
  );
  const listed = await collect(scheduler.runs({ state: 'FAILED', task: task.name }));
  expect(
    'the dead letters',
    listed.map(({ id, input, attempts, reason }) => [id, input, attempts, reason]),
    [[run.id, new Date(7), 4, 'outer: inner']],
  );
}

/** The class of an error decides whether and when its run is retried. Each case lists the gaps between its attempts. */
export async function failureClasses(scheduler: Scheduler): Promise<void> {
  class Subclass extends RangeError {}
  const cases: [error: Error, gapsMs: number[]][] = [
    [new Subclass(), []],
    [new PermanentFailure('never'), []],
    [Object.assign(new RangeError(), { code: 'E_LATER' }), [700]],
    [Object.assign(new Error(), { code: 'E_NOW' }), [0]],
    [new RetryLater('long', 1_400), [1_400]],
    [new RetryLater('short', 1), [700]],
    [new Snooze({ ms: 300 }), [300, 300, 300]],
  ];
  const startsMs = cases.map((): number[] => []);
  const classes = { never: ['RangeError'], later: ['E_LATER'], immediately: ['E_NOW'] };
  const task = scheduler.handle(
    'classes',
    (index: number, { attempt }) => {
      const [error] = itemAt(cases, index);
      const ownStartsMs = itemAt(startsMs, index);
      ownStartsMs.push(performance.now());
      // A run has two attempts. Only snoozes, which use up none, reach the fourth call.
      if (ownStartsMs.length < 4) throw error;
      return attempt;
    },
    { retry: { maxAttempts: 2, initialMs: 700, maxMs: 700, jitterPercent: 0, ...classes } },
  );
  const results = await resultsOf(await task.submitMany(upTo(cases.length)));
  expect(
    'the results by class',
    results,
    cases.map(([error]) => (error instanceof Snooze ? 1 : 'FAILED')),
  );
  cases.forEach(([, gapsMs], index) => expectGaps(`attempts of class ${index}`, itemAt(startsMs, index), gapsMs));
}

/** Three attempts are aborted in turn: by a cancellation, for a missing heartbeat, and by the timeout. */
export async function timeouts(scheduler: Scheduler): Promise<void> {
  const spans: { startMs: number; abortMs: number }[] = [];
  const task = scheduler.handle(
    'timeouts',
    async (sendsHeartbeats: boolean, { signal, heartbeat, progress }) => {
      const startMs = performance.now();
      progress('started');
      const timer = setInterval(() => sendsHeartbeats && heartbeat(), 300);
      await outcomeOf(untilAborted(signal));
      clearInterval(timer);
      spans.push({ startMs, abortMs: performance.now() });
      await sleep(500);
    },
    { timeoutMs: 2_200, heartbeatMs: 1_000, retry: { maxAttempts: 1 }, limit: { concurrency: 1 } },
  );
  const cancelled = await task.submit(true);
  await expectSoon('the progress', async () => (await cancelled.progress())?.value, 'started');
  const silent = await task.submit(false);
  const runs = [cancelled, silent, await task.submit(true)];
  const cancelledMs = performance.now();
  expect('the cancellation of a running attempt', await cancelled.cancel(), true);
  expect('the ends of stopped attempts', await resultsOf(runs), ['CANCELLED', 'FAILED', 'FAILED']);
  expect('the cancellation of a failed run', await silent.cancel(), false);
  // After the cancellation: the first abort, and then each start and abort. An aborted attempt takes 500 ms to end. The
  // silent one is aborted after `heartbeatMs`, and the last one after `timeoutMs`.
  const timesMs = spans.flatMap(({ startMs, abortMs }) => [startMs, abortMs]).slice(1);
  expectGaps('aborts and starts under a limit', [cancelledMs, ...timesMs], [0, 500, 1_000, 500, 2_200]);
}

/** A full batch starts immediately, and an incomplete one after `maxWaitMs`. One input can fail alone. */
export async function batches(scheduler: Scheduler): Promise<void> {
  const sizes: number[] = [];
  const startsMs: number[] = [performance.now()];
  const double = (inputs: number[]): (number | Error)[] => {
    sizes.push(inputs.length);
    startsMs.push(performance.now());
    return inputs.map((input) => (input === 1 ? new PermanentFailure('one') : 2 * input));
  };
  const task = scheduler.handle('batches', batched(double, { maxSize: 2, maxWaitMs: 900 }));
  expect('the results of batches', await resultsOf(await task.submitMany(upTo(5))), [0, 'FAILED', 4, 6, 8]);
  expect('the sizes of batches', sizes, [2, 2, 1]);
  expectGaps('batches', startsMs, [0, 0, 900]);
}

/** A workflow's log can be followed, and filtered by step, attempt and length. */
export async function logs(scheduler: Scheduler): Promise<void> {
  const linesOf = (step: string, attempt: number): string[] => upTo(3).map((line) => `${step}${attempt}.${line}`);
  const write = async (step: string, { log, attempt }: HandlerContext): Promise<void> => {
    for (const line of linesOf(step, attempt)) await sleep(250, log.error(line));
    if (step === 'a' && attempt === 1) fail();
  };
  const run = await scheduler
    .workflow<null>('logs')
    .step('a', [], (_input, _before, context) => write('a', context))
    .step('b', ['a'], (_input, _before, context) => write('b', context))
    .submit(null);
  const all = [...linesOf('a', 1), ...linesOf('a', 2), ...linesOf('b', 1)];
  const tail = randomInt(1, 11);
  const cases: [LogOptions, string[]][] = [
    [{ follow: true }, all],
    [{}, all],
    [{ tail }, all.slice(-tail)],
    [{ step: 'b' }, linesOf('b', 1)],
    [{ step: 'a', attempt: 2 }, linesOf('a', 2)],
  ];
  for (const [options, expected] of cases) {
    const lines = await collect(run.logs(options));
    expect(
      `logs(${JSON.stringify(options)})`,
      lines.map(({ text }) => text),
      expected,
    );
    for (const { text, step, attempt } of lines) expectMention('the origin of a line', text, `${step}${attempt}`);
  }
}

/** A version gets the runs that match it, is rolled back when they fail, and can be resumed. */
export async function rollouts(scheduler: Scheduler): Promise<void> {
  const failures = randomInt(2, 4);
  const run = scheduler.handle('rollout-next', (isGood: boolean) => (isGood ? 'next' : fail()));
  // The input says whether the version `next` succeeds. The stable version always does.
  const task = scheduler.handle('rollout', (_isGood: boolean) => 'stable', {
    retry: { initialMs: 700, multiplier: 1 },
    rollout: {
      versions: [
        { name: 'none', run, weight: 0 },
        { name: 'next', run, when: { plan: ['alpha', 'beta'] } },
      ],
      rollBack: { window: 10, failures },
    },
  });
  const version = async (plan: string, isGood = true, options = {}): Promise<string> =>
    (await task.submit(isGood, { attributes: { plan }, ...options })).result();
  expect('the chosen versions', [await version('free'), await version('beta')], ['stable', 'next']);
  // `next` fails until it is rolled back. The run's next attempt then gets the stable version.
  expect('the retry after a rollback', await version('beta', false), 'stable');
  const next = (await task.versions.list()).find(({ name }) => name === 'next');
  expect('the counts of a version', [next?.attempts, next?.failures], [failures + 1, failures]);
  expect('the version in another namespace', await version('beta', true, { namespace: 'other' }), 'next');
  await task.versions.resume('next');
  expect('a resumed version', await version('alpha'), 'next');
  expect('the rollback of an unknown version', await outcomeOf(task.versions.rollBack('typo')), 'TaskRejected');
  await task.versions.rollBack('next');
  expect('the version after a manual rollback', await version('beta'), 'stable');
}
