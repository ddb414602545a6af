import { expect, it } from 'vitest';
import type { ScheduleOptions } from '../../tasks/index.js';
import { startedScheduler } from './test-scheduler.fixture.js';

const DAY_MS = 86_400_000;

/** A schedule that is due at noon. Days are counted from the day on which the test starts. */
async function daily(options: ScheduleOptions = {}) {
  const { scheduler } = await startedScheduler();
  const startMs = Math.floor(scheduler.now.getTime() / DAY_MS) * DAY_MS;
  const dateOf = (day: number): Date => new Date(startMs + day * DAY_MS);
  const days: number[] = [];
  const bill = scheduler.durable('bill', async (waitMs: number, run) => {
    await run.step('bill', () => void days.push((run.dueAt!.getTime() - startMs) / DAY_MS));
    if (waitMs > 0) await run.sleep('wait', { ms: waitMs });
  });
  const schedule = (cron: string, waitMs = 0) => bill.schedule('daily', { cron, ...options }, waitMs);
  await schedule('0 12 * * *');
  return {
    scheduler,
    days,
    dateOf,
    schedule,
    advanceTo: (day: number) => scheduler.advanceTo(dateOf(day)),
    async backfill(from: number, to: number, fresh = false): Promise<void> {
      await scheduler.schedules.backfill('daily', { from: dateOf(from), to: dateOf(to), fresh });
      await scheduler.advance('1m');
    },
  };
}

it('backfills the ticks that did not run, and refuses the others unless it is fresh', async () => {
  const { scheduler, days, dateOf, schedule, advanceTo, backfill } = await daily();
  await advanceTo(2);
  await scheduler.schedules.pause('daily');
  await advanceTo(4);
  await scheduler.schedules.resume('daily');
  await advanceTo(5);
  const [first, last] = [0.5, 1.5].map((day) => dateOf(day).toISOString().replace('.000', ''));
  await expect(backfill(-1, 4)).rejects.toThrow(`the ticks from ${first} to ${last} already have runs`);
  await expect(backfill(2, 5)).rejects.toThrow('already has a run');
  await backfill(2, 4);
  await backfill(-1, 0);
  await expect(backfill(3, 4)).rejects.toThrow('already has a run');
  await schedule('0 6 * * *');
  await expect(backfill(1, 2)).rejects.toThrow('already has a run');
  await backfill(1, 2, true);
  expect(days).toEqual([0.5, 1.5, 4.5, 2.5, 3.5, -0.5, 1.25]);
});

it('refuses to backfill a tick that is waiting for its turn', async () => {
  const { schedule, advanceTo, backfill } = await daily({ overlap: 'queue-one' });
  await schedule('0 12 * * *', 3 * DAY_MS);
  await advanceTo(2);
  await expect(backfill(1, 2)).rejects.toThrow('is still waiting');
});

it('runs the waiting ticks of a schedule whose times change during a backfill', async () => {
  const { days, schedule, advanceTo, backfill } = await daily();
  await schedule('0 12 * * *', 0.9 * DAY_MS);
  await backfill(-2, 0);
  await advanceTo(0.6);
  await schedule('0 18 * * *');
  await advanceTo(0.8);
  await schedule('0 0 1 7 *');
  await advanceTo(2);
  expect(days).toEqual([-1.5, -0.5, 0.5, 0.75]);
});
