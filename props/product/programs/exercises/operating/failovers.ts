// Exercises of restarts and failovers: limits must survive a new dispatcher, and a stopping worker must give its
// attempts back.
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Scheduler, TaskOptions } from '../../../../../tasks/index.js';
import { itemAt, lastOf, required } from '../../../../required.js';
import type { AimedFault } from '../../host/fault-points.js';
import { collect } from '../../host/probes.js';
import {
  allSucceed,
  expect,
  expectGaps,
  expectMs,
  expectSoon,
  fail,
  ONCE,
  outcomeOf,
  REACTION_MS,
  recordingTask,
  resultsOf,
  untilAborted,
  upTo,
  HOLD,
} from '../expect.js';
import { OwnScheduler, sideBySide, withFaults } from '../interruptions.js';
import { QUICK_RETRY, resultOf } from './parts.js';

/** The period of the rate limits, which is long enough to span a restart. */
const INTERVAL_MS = 7_000;
/** How long `limitsDespite` injects faults. */
const FAULTS_MS = 4_000;
/** How long an open breaker holds attempts back. */
const PAUSE_MS = 4_000;
/** A new dispatcher adds a margin to a stored start, because clocks differ. */
const MARGIN_MS = 1_200;

/** Each task records its starts, and fails if its input is true. */
function limitedTasks(scheduler: Scheduler, startsMs: Record<string, number[]>) {
  const define = (name: string, options: TaskOptions = {}) =>
    scheduler.handle(
      name,
      (fails: boolean) => {
        (startsMs[name] ??= []).push(performance.now());
        return fails ? fail() : name;
      },
      { retry: { maxAttempts: 1 }, ...options },
    );
  const rate = { limit: { starts: 1, perMs: INTERVAL_MS } };
  const breaker = (key: string, pauseMs = PAUSE_MS) => ({ limit: { key, breaker: { failures: 1, pauseMs } } });
  return {
    // `rated` uses up its rate before the restart, and `unused` does not.
    rated: define('rated', rate),
    unused: define('unused', rate),
    // `quoted` runs under a quota with a rate, and `blocked` under one that allows no start.
    quoted: define('quoted'),
    paused: define('paused'),
    blocked: define('blocked'),
    // The breaker of `open` is open at the restart. `closing` opens and closes the breaker that it shares with
    // `closed`.
    open: define('open', breaker('open')),
    closing: define('closing', breaker('closed', 100)),
    closed: define('closed', breaker('closed')),
    ordered: define('ordered', {
      orderKey: 'line',
      retry: { maxAttempts: 2, initialMs: INTERVAL_MS, jitterPercent: 0 },
    }),
    stable: define('stable', {
      rollout: { versions: [{ name: 'next', run: define('next'), weight: 100 }], rollBack: { failures: 1 } },
    }),
  };
}

/** Rate limits, quotas, pauses, breakers, order keys and rollbacks all survive a restart. */
async function limitsAcross(stop: 'close' | 'crash'): Promise<void> {
  const startsMs: Record<string, number[]> = {};
  const startsOf = (name: string): number[] => required(startsMs[name], `a start of ${name}`);
  const own = await new OwnScheduler((scheduler) => limitedTasks(scheduler, startsMs)).start();
  let { tasks } = own;
  await Promise.all([
    own.scheduler.setQuota('paced', { starts: 1, perMs: INTERVAL_MS }),
    own.scheduler.setQuota('full', { atOnce: 0, open: 1 }),
    tasks.paused.pause(),
  ]);
  // Before the restart: use up two rates, start an ordered retry, hold two runs, open a breaker, open and close
  // another, and roll a version back.
  const waiting = await Promise.all([
    tasks.rated.submitMany([false, false]),
    tasks.quoted.submitMany([false, false], { namespace: 'paced' }),
    tasks.ordered.submitMany([true, false]),
  ]);
  const held = [await tasks.paused.submit(false), await tasks.blocked.submit(false, { namespace: 'full' })];
  await resultsOf(await Promise.all([tasks.open, tasks.closing, tasks.stable].map((task) => task.submit(true))));
  await resultOf(tasks.closing.submit(false));
  await sleep(2_000);
  await own[stop]();
  ({ tasks } = await own.start());
  const restartedMs = performance.now();
  const runs = await Promise.all(
    [tasks.stable, tasks.unused, tasks.open, tasks.closed].map((task) => task.submit(false)),
  );
  const [version] = await resultsOf([...runs, ...waiting.flat().map(({ id }) => own.scheduler.run(id))]);
  expect(`the version after a ${stop}`, version, 'stable');
  for (const name of ['rated', 'quoted'])
    expectMs(
      `the interval of ${name} across a ${stop}`,
      itemAt(startsOf(name), 1) - itemAt(startsOf(name), 0),
      INTERVAL_MS,
      MARGIN_MS,
    );
  for (const [name, waitMs] of [
    ['unused', 0],
    ['closed', 0],
    ['open', PAUSE_MS],
  ] as const)
    expectMs(`the wait of ${name} after a ${stop}`, lastOf(startsOf(name)) - restartedMs, waitMs - 100, MARGIN_MS);
  expectGaps(`ordered starts across a ${stop}`, startsOf('ordered'), [INTERVAL_MS, 0]);
  expect(`the held runs after a ${stop}`, [startsMs['paused'], startsMs['blocked']], [undefined, undefined]);
  expect(
    `a full quota after a ${stop}`,
    await outcomeOf(tasks.blocked.submit(false, { namespace: 'full' })),
    'TaskRejected',
  );
  await Promise.all([tasks.paused.resume(), own.scheduler.setQuota('full', {})]);
  await allSucceed(held.map(({ id }) => own.scheduler.run(id)));
  await own.close();
}

export async function restartedLimits(): Promise<void> {
  await Promise.all([limitsAcross('close'), limitsAcross('crash')]);
}

/** These expectations hold however often requests fail and dispatchers resign. */
async function limitsHold(scheduler: Scheduler): Promise<void> {
  const next = scheduler.handle('next', () => sleep(randomInt(900)));
  const rolled = scheduler.handle('rolled', () => undefined, {
    rollout: { versions: [{ name: 'next', run: next, weight: 100 }] },
  });
  await scheduler.setQuota('narrow', { atOnce: 1, open: 9 });
  const cases: [name: string, TaskOptions, peak: number][] = [
    ['limited', { limit: { concurrency: 2 } }, 2],
    ['narrow:quoted', {}, 1],
    ['ordered', { orderKey: 'line' }, 1],
    ['guarded', { limit: { concurrency: 1, breaker: { failures: 9, pauseMs: 100 } } }, 1],
    ['rated', { limit: { starts: 2, perMs: 1_400 } }, 1],
  ];
  await Promise.all([
    sleep(FAULTS_MS),
    rolled.submitMany(upTo(5)).then(allSucceed),
    ...cases.map(async ([name, options, peak]) => {
      const { task, seen } = recordingTask(scheduler, name, options, 300);
      expect(`the results of ${name}`, await resultsOf(await task.submitMany(upTo(5))), upTo(5));
      expect(
        `the starts of ${name}`,
        options.orderKey ? seen.inputs : seen.inputs.map(Number).sort((left, right) => left - right),
        upTo(5),
      );
      expect(`whether the peak of ${name}, ${seen.peak}, is at most ${peak}`, seen.peak <= peak, true);
    }),
  ]);
  await expectSoon('the counted attempts', async () => (await rolled.versions.list())[0]?.attempts, 5);
  expect('the open runs of a quota', (await collect(scheduler.quotas()))[0]?.openNow, 0);
}

/** Runs `limitsHold` while each fault fires on one in `oneIn` visits, for `FAULTS_MS`. */
function limitsDespite(faults: readonly Omit<AimedFault, 'when'>[], oneIn: number): Promise<void> {
  const untilMs = performance.now() + FAULTS_MS;
  const when = (): boolean => performance.now() < untilMs && randomInt(oneIn) === 0;
  return withFaults(
    faults.map((fault) => ({ ...fault, when })),
    () => sideBySide([limitsHold]),
  );
}

export function failingDispatchers(): Promise<void> {
  const points = ['store.lose-response', 'store.refuse-request', 'store.delay-request'] as const;
  return limitsDespite(
    points.flatMap((point) => (['dispatcher', 'runner', 'judge'] as const).map((actor) => ({ point, actor }))),
    5,
  );
}

export function resigningDispatchers(): Promise<void> {
  return limitsDespite(
    [{ point: 'dispatcher.resign-early' }, { point: 'store.delay-request', actor: 'dispatcher' }],
    4,
  );
}

/** A crash uses up an attempt. A shutdown hands it over for free, unless the task forbids a second start. */
async function interruptedAttempts(stop: 'close' | 'crash'): Promise<void> {
  const own = await new OwnScheduler((scheduler) =>
    scheduler.handle('interrupted', async (_input: null, { attempt, checkpoint, fencingToken, progress, signal }) => {
      if (attempt === 2) fail();
      if (attempt === 3) return fencingToken > (checkpoint as unknown as bigint) && typeof checkpoint;
      progress(BigInt(fencingToken));
      // A handler that returns after the abort is handed over too.
      return outcomeOf(untilAborted(signal));
    }),
  ).start();
  // Attempt 1 is interrupted, 2 fails, and 3 returns `'bigint'` if it got the checkpoint and a higher token.
  const retries = [{ maxAttempts: 1 }, { maxAttempts: 2 }, { maxAttempts: 3 }, { never: ['handed-over'] }];
  const runs = await Promise.all(
    retries.map((retry) => own.scheduler.task('interrupted', { retry: { ...QUICK_RETRY, ...retry } }).submit(null)),
  );
  await sleep(1_500);
  await own[stop]();
  await own.start();
  expect(
    `the attempts after a ${stop}`,
    await resultsOf(runs.map(({ id }) => own.scheduler.run(id))),
    stop === 'close' ? ['FAILED', 'bigint', 'bigint', 'FAILED'] : ['FAILED', 'FAILED', 'bigint', 'bigint'],
  );
  await own.close();
}

/** A prefetched attempt that is given back, after a wait or at a shutdown, costs its run nothing. */
async function prefetchedAttempts(): Promise<void> {
  const own = await new OwnScheduler((scheduler) => recordingTask(scheduler, 'short', ONCE, 2), {
    concurrency: 1,
    prefetch: 4,
  }).start();
  const { task, seen, gate } = own.tasks;
  // These short runs make the worker prefetch. The next three then wait behind a held run.
  await allSucceed(await task.submitMany(upTo(24)));
  await sleep(REACTION_MS);
  const runs = [await task.submit(HOLD), ...(await task.submitMany([1, 2, 3]))];
  await sleep(50);
  await itemAt(runs, 1).cancel();
  await sleep(1_500);
  const closing = own.close(5_000);
  await sleep(200);
  runs.push(await task.submit(4));
  gate.open();
  const openedMs = performance.now();
  await closing;
  expectMs('the end of a drain', performance.now() - openedMs, 0);
  await own.start();
  expect('the results of prefetched runs', await resultsOf(runs.map(({ id }) => own.scheduler.run(id))), [
    HOLD,
    'CANCELLED',
    2,
    3,
    4,
  ]);
  expect('the starts on a busy worker', [seen.peak, seen.inputs.slice(24)], [1, [HOLD]]);
  await own.close();
}

export async function workerStops(): Promise<void> {
  await Promise.all([interruptedAttempts('close'), interruptedAttempts('crash'), prefetchedAttempts()]);
}
