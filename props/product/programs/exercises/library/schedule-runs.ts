// Exercises of how a change to a schedule, or its overlap policy, affects the runs that it has already created.
import { Snooze, type Scheduler } from '../../../../../tasks/index.js';
import { required } from '../../../../required.js';
import { expect, expectMs, expectSoon, fail, Gate, LEAP_DAY, outcomeOf, untilAborted } from '../expect.js';
import { typed } from './ledger.js';
import { tickResults, Ticks } from './ticks.js';

/**
 * Pausing or removing a schedule does not cancel a run that has started, even while it waits for a retry or snoozes.
 */
async function startedRuns(scheduler: Scheduler, change: 'pause' | 'remove'): Promise<void> {
  const ticks = new Ticks();
  const id = `started-${change}`;
  const calls: number[] = [];
  const task = scheduler.handle(
    id,
    (_input: null, { dueAt }) => {
      calls.push(ticks.numberOf(dueAt));
      if (calls.length === 1) fail();
      if (calls.length === 2) throw new Snooze({ ms: 2_200 });
    },
    { retry: { initialMs: 2_500, jitterPercent: 0 } },
  );
  await task.schedule(id, { ...ticks.first(2), overlap: 'allow' }, null);
  await ticks.until(1.8);
  await scheduler.schedules[change](id);
  await expectSoon(`the attempts of started ticks after ${change}()`, () => calls, [0, 1, 0, 1]);
}

/**
 * The task is paused, so each tick's run waits through the later changes. Tick 0 keeps its input. Pausing the schedule
 * cancels tick 1 and skips tick 2, and tick 3 gets the last input.
 */
async function redefinition(scheduler: Scheduler): Promise<void> {
  const ticks = new Ticks();
  const id = 'redefined';
  const { schedules } = scheduler;
  const calls: unknown[] = [];
  const task = scheduler.handle(id, (input: unknown, { dueAt }) => calls.push([ticks.numberOf(dueAt), input]));
  const define = (input: number): Promise<void> =>
    task.schedule(id, { ...ticks.first(4), overlap: 'allow' }, typed(input));
  await Promise.all([task.pause(), define(1)]);
  await ticks.until(0.4);
  await define(2);
  await ticks.until(1.3);
  await define(2);
  await schedules.pause(id);
  await define(3);
  await ticks.until(2.3);
  await Promise.all([schedules.resume(id), task.resume()]);
  await expectSoon('the runs of a changed schedule', () => calls, [
    [0, typed(1)],
    [3, typed(3)],
  ]);
}

/** Pausing a schedule holds the rest of its backfill until the resume. */
async function pausedBackfill(scheduler: Scheduler): Promise<void> {
  const id = 'paused-backfill';
  const { schedules } = scheduler;
  const years: number[] = [];
  const task = scheduler.handle(id, (_input: null, { dueAt }) => years.push(required(dueAt, 'dueAt').getUTCFullYear()));
  const backfill = (to: string) =>
    outcomeOf(schedules.backfill(id, { from: new Date('2000-02-29'), to: new Date(to) }));
  const ticks = new Ticks();
  await Promise.all([task.pause(), task.schedule(id, LEAP_DAY, null)]);
  // A backfill returns its number of ticks: here the leap days of 2000, 2004 and 2008.
  const replies = [await backfill('2100-01-01'), await backfill('2008-02-29'), await backfill('2004-02-29')];
  expect('a future, a valid and a second backfill', replies, ['TaskRejected', 3, 'TaskRejected']);
  await expectSoon('the ticks of a waiting backfill', async () => (await schedules.ticks(id)).length, 1);
  await schedules.pause(id);
  await task.resume();
  await ticks.until(2);
  await expectSoon('the runs of a paused backfill', () => years, [2000]);
  await schedules.resume(id);
  await expectSoon('the runs of a resumed backfill', () => years, [2000, 2004, 2008]);
}

/**
 * The schedule changes while tick 1 waits for the run of tick 0. A pause drops tick 1, and any other change applies to
 * it.
 */
async function queuedTick(scheduler: Scheduler, change: 'pause' | 'input' | 'times'): Promise<void> {
  const ticks = new Ticks();
  const id = `queued-${change}`;
  const task = scheduler.durable(id, (input: string, run) =>
    run.sleep('work', { until: ticks.dateOf(2.5) }).then(() => input),
  );
  const when = { ...ticks.first(2), overlap: 'queue-one' } as const;
  await task.schedule(id, when, 'old');
  await ticks.until(1.4);
  if (change === 'pause') await scheduler.schedules.pause(id);
  else await task.schedule(id, change === 'input' ? when : LEAP_DAY, 'new');
  await ticks.until(3.2);
  await expectSoon(`a queued tick after a change of ${change}`, () => tickResults(scheduler, id), [
    'old',
    change === 'pause' ? 'superseded' : 'new',
  ]);
}

export async function queuedTicks(scheduler: Scheduler): Promise<void> {
  await Promise.all((['pause', 'input', 'times'] as const).map((change) => queuedTick(scheduler, change)));
}

export async function stoppedSchedules(scheduler: Scheduler): Promise<void> {
  await Promise.all([
    startedRuns(scheduler, 'pause'),
    startedRuns(scheduler, 'remove'),
    redefinition(scheduler),
    pausedBackfill(scheduler),
  ]);
}

/** With `cancel-running`, a tick cancels the previous run, and waits one lease for it to stop. */
async function replacedHandler(scheduler: Scheduler): Promise<void> {
  const ticks = new Ticks();
  const id = 'replaced-handler';
  const task = scheduler.handle(
    id,
    (_input: null, { dueAt, signal }) =>
      ticks.numberOf(dueAt) === 0
        ? untilAborted(signal)
        : expectMs('the wait for a cancelled tick', Date.now() - Number(dueAt), 1_500),
    { leaseMs: 1_500 },
  );
  await task.schedule(id, { ...ticks.first(2), overlap: 'cancel-running' }, null);
  await ticks.until(3);
  expect('the ticks with cancel-running', await tickResults(scheduler, id), ['CANCELLED', null]);
}

/** An error with a response, after which a compensation need not wait for a late request. */
const REFUSED = Object.assign(new Error('refused'), { status: 402 });

/** `cancel-running` waits for the compensation of the previous run, and `replace` does not. */
async function replacedDurable(scheduler: Scheduler, overlap: 'replace' | 'cancel-running'): Promise<void> {
  const ticks = new Ticks();
  const id = `durable-${overlap}`;
  const calls: unknown[] = [];
  const task = scheduler.durable(
    id,
    async (_input: null, run) => {
      const tick = ticks.numberOf(run.dueAt);
      await run.step('a', () => calls.push(tick), {
        undo: (_result, { attempt }) => (attempt > 1 ? calls.push('undo') : Promise.reject(REFUSED)),
      });
      if (tick === 0) await run.waitFor('never');
    },
    { leaseMs: 1_500, retry: { initialMs: 2_000, jitterPercent: 0 } },
  );
  await task.schedule(id, { ...ticks.first(2), overlap }, null);
  await ticks.until(3);
  await expectSoon(`a durable run with ${overlap}`, () => calls, [0, 'undo', 1]);
}

/** Jitter ends halfway to the next tick. */
async function jitter(scheduler: Scheduler): Promise<void> {
  const ticks = new Ticks();
  const task = scheduler.handle('jitter', (_input: null, { dueAt }) => ticks.numberOf(dueAt));
  await task.schedule('jitter', { ...ticks.first(2), jitterMs: 3_600_000, overlap: 'allow' }, null);
  await ticks.until(2.2);
  expect('the ticks with a long jitter', await tickResults(scheduler, 'jitter'), [0, 1]);
}

/** A schedule's count of consecutive failures includes manual and retried runs. A cancelled run leaves it unchanged. */
async function failureCounts(scheduler: Scheduler): Promise<void> {
  const id = 'counted';
  const { schedules } = scheduler;
  const started = new Gate();
  const task = scheduler.durable(id, async (input: string, run) => {
    if (input === 'waits') await run.step('start', started.open).then(() => run.waitFor('never'));
    if (input === 'fails') fail();
  });
  // Takes the state of the schedule's last result, and its number of consecutive failures.
  const expectResults = (...expected: unknown[]): Promise<void> =>
    expectSoon(
      'the results of a manual schedule',
      () => schedules.get(id).then((one) => [one?.lastResult?.state, one?.consecutiveFailures]),
      expected,
    );
  await task.schedule(id, { cron: '@manual' }, 'fails');
  const failed = await schedules.run(id);
  await outcomeOf(failed.result());
  await task.schedule(id, { cron: '@manual' }, 'waits');
  const waiting = await schedules.run(id);
  await started.opened;
  await waiting.cancel();
  await expectResults('CANCELLED', 1);
  await failed.retry({ input: 'succeeds' });
  await expectResults('SUCCEEDED', 0);
  await (await task.submit('succeeds')).result();
  expect('a schedule after a submission with its id', (await schedules.get(id))?.id, id);
}

export async function scheduledRuns(scheduler: Scheduler): Promise<void> {
  await Promise.all([
    replacedHandler(scheduler),
    replacedDurable(scheduler, 'replace'),
    replacedDurable(scheduler, 'cancel-running'),
    jitter(scheduler),
    failureCounts(scheduler),
  ]);
}
