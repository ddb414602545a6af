// The overlap policies of schedules, and what listing, backfilling, pausing and removing them does.
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Snooze, type Scheduler } from '../../../../../tasks/index.js';
import { itemAt, required } from '../../../../required.js';
import { collect } from '../../host/probes.js';
import { expect, expectMs, expectSoon, fail, ONCE, REACTION_MS, recordingTask, upTo, HOLD } from '../expect.js';
import { tickResults, Ticks } from './ticks.js';

const DAY_MS = 86_400_000;
const PLANNER_POLL_MS = 1_000;

/** The outcome of four ticks under each policy, if the first takes 2.4 seconds. A number is a tick that ran. */
const OVERLAPS = [
  ['skip', [0, 'skipped-overlap', 'skipped-overlap', 3]],
  ['allow', [0, 1, 2, 3]],
  ['queue-one', [0, 'coalesced', 2, 3]],
  ['replace', ['CANCELLED', 1, 2, 3]],
] as const;

/** Runs one schedule for each row of `OVERLAPS`, and checks when each tick starts and how it ends. */
export async function overlaps(scheduler: Scheduler): Promise<void> {
  // There may be only two slots, so one long run holds a slot and the others snooze.
  const ticks = new Ticks();
  const slotHolderIndex = randomInt(OVERLAPS.length);
  const checks = OVERLAPS.map(async ([overlap, results], index) => {
    const id = `overlap-${overlap}`;
    // The planner polls for the end of the previous run. Tick 2 can wait for one poll, and tick 3 for a second one.
    const lateMs = (tick: number): number =>
      REACTION_MS + (overlap === 'queue-one' ? Math.max(0, tick - 1) * PLANNER_POLL_MS : 0);
    let hasSnoozed = false;
    const task = scheduler.handle(id, async (_input: null, { dueAt, signal }) => {
      const tick = ticks.numberOf(dueAt);
      if (tick === 0 && hasSnoozed) return tick;
      // Tick 0 takes until 2.4, so the queued tick 2 starts 400 ms late.
      const delayMs = overlap === 'queue-one' && tick === 2 ? 400 : 0;
      expectMs(`the delay of tick ${tick} with ${overlap}`, Date.now() - Number(dueAt), delayMs, lateMs(tick));
      if (tick > 0) return tick;
      if (index === slotHolderIndex) return sleep(ticks.msUntil(2.4), tick, { signal });
      hasSnoozed = true;
      throw new Snooze({ ms: ticks.msUntil(2.4) });
    });
    await task.schedule(id, { ...ticks.first(4), overlap }, null);
    await sleep(ticks.msUntil(4) + lateMs(3));
    expect(`the ticks with ${overlap}`, await tickResults(scheduler, id), results);
    const [ended, [last]] = await Promise.all([scheduler.schedules.get(id), scheduler.schedules.ticks(id, 1)]);
    expect('a schedule that has ended', [ended?.nextAt, ended?.lastRunId], [undefined, last?.runId]);
  });
  await Promise.all(checks);
}

/** A backfill runs the days that its calendar allows, in order, and the schedule counts their failures. */
export async function scheduleChanges(scheduler: Scheduler): Promise<void> {
  const { schedules } = scheduler;
  const fromMs = Date.UTC(2001, 0, 1);
  const days: number[] = [];
  const daily = scheduler.handle(
    'daily',
    (_input: null, { dueAt }) => {
      days.push((Number(dueAt) - fromMs) / DAY_MS);
      return days.length === 2 ? true : fail();
    },
    ONCE,
  );
  const ids = upTo(5).map((index) => `planned:s${index}`);
  const backfilled = itemAt(ids, 0);
  await Promise.all(
    ids.map((id) =>
      daily.schedule(id, { cron: '0 9 * * *', timeZone: 'Asia/Tokyo', only: ['01-01..01-09'], except: ['WED'] }, null),
    ),
  );
  expect(
    'the schedules of a namespace',
    (await collect(schedules.list({ namespace: 'planned' }))).map(({ id }) => id),
    ids,
  );
  expect(
    'the size of a backfill',
    await schedules.backfill(backfilled, { from: new Date(fromMs), to: new Date(fromMs + 4 * DAY_MS) }),
    4,
  );
  // Each run can wait for a poll of the planner, so four runs can outlast one `expectSoon`.
  // Day 2 is a Wednesday. Only the second run succeeds, so two failures follow it.
  await expectSoon('the first days of a backfill', () => days.slice(0, 2), [0, 1]);
  await expectSoon('the days of a backfill', () => days, [0, 1, 3, 4]);
  await expectSoon(
    'the results of a schedule',
    async () => {
      const { consecutiveFailures, lastResult, lastSuccessAt } = required(
        await schedules.get(backfilled),
        'the schedule',
      );
      return [consecutiveFailures, lastResult?.reason, lastSuccessAt !== undefined];
    },
    [2, 'unlucky', true],
  );
  await Promise.all([piledTicks(scheduler, 'pause'), piledTicks(scheduler, 'remove')]);
}

/** Pausing or removing a schedule cancels its waiting runs, but not its running one. */
async function piledTicks(scheduler: Scheduler, change: 'pause' | 'remove'): Promise<void> {
  const id = `pile-${change}`;
  const { task, gate } = recordingTask(scheduler, `piling-${change}`, { limit: { concurrency: 1 } });
  const count = async (state: 'PENDING' | 'RUNNING'): Promise<number> =>
    (await collect(scheduler.runs({ task: id, state }))).length;
  await task.schedule(id, { cron: '@every 1s', overlap: 'allow' }, HOLD);
  await sleep(5_000 + REACTION_MS);
  expect(`whether ticks are waiting before ${change}()`, (await count('PENDING')) > 0, true);
  await scheduler.schedules[change](id);
  expect(`the waiting and running ticks after ${change}()`, [await count('PENDING'), await count('RUNNING')], [0, 1]);
  await sleep(1_200);
  expect(`the new ticks after ${change}()`, await count('PENDING'), 0);
  gate.open();
}
