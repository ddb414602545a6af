// The first tick of schedules with time zones, changes of the clocks, exceptions and ends.
import type { ScheduleOptions, Scheduler } from '../../../../../tasks/index.js';
import { required } from '../../../../required.js';
import { expect } from '../expect.js';

// In Berlin, the clocks change at 01:00 UTC on 26 March and 29 October 2090.
const NIGHTLY = { cron: '30 2 * * *', timeZone: 'Europe/Berlin' };
const HOURLY = { ...NIGHTLY, cron: '30 * * * *' };

function dateOf(time: string): Date {
  return new Date(`2090-${time}Z`);
}

/** Each row has a schedule's options, the time at which it starts, and its first tick. Times are UTC, in 2090. */
const FIRST_TICKS: readonly [options: ScheduleOptions, start: string, first?: string][] = [
  [NIGHTLY, '03-26T00:00', '03-26T01:00'],
  [{ ...NIGHTLY, skippedTimes: 'before' }, '03-26T00:00', '03-26T00:59:59'],
  [{ ...NIGHTLY, skippedTimes: 'skip' }, '03-26T00:00', '03-27T00:30'],
  [HOURLY, '03-26T00:45', '03-26T01:30'],
  [NIGHTLY, '10-29T00:45', '10-30T01:30'],
  [{ ...NIGHTLY, repeatedTimes: 'second' }, '10-29T00:00', '10-29T01:30'],
  [HOURLY, '10-29T00:45', '10-29T01:30'],
  [{ cron: ['0 9 * * *', '0 7 * * *'] }, '01-01T07:00', '01-01T07:00'],
  [{ cron: '@every 90m', except: ['01-01'] }, '01-01T23:07', '01-02T00:37'],
  [{ cron: '@daily', timeZone: 'Asia/Tokyo', except: ['12-24..01-02'] }, '01-01T00:00', '01-02T15:00'],
  [{ cron: '@at 2090-07-01T18:00', timeZone: 'Europe/Berlin' }, '01-01T00:00', '07-01T16:00'],
  [{ crontab: '0 0 15 * 1' }, '03-26T00:00', '03-27T00:00'],
  [{ cron: '@daily', end: dateOf('01-02T00:00') }, '01-01T01:00', '01-02T00:00'],
  [{ cron: '@daily', enabled: false }, '01-01T00:00'],
];

export async function calendars(scheduler: Scheduler): Promise<void> {
  const task = scheduler.task('calendar');
  await Promise.all(
    FIRST_TICKS.map(async ([options, start, first], index) => {
      await task.schedule(`calendar${index}`, { ...options, start: dateOf(start) }, null);
      const { nextAt } = required(await scheduler.schedules.get(`calendar${index}`), 'the schedule');
      expect(`the first tick of ${JSON.stringify(options)} from ${start}`, nextAt, first && dateOf(first));
    }),
  );
}
