import { expect, test } from 'vitest';
import { createCalendar } from '../../runtime/node/calendar.js';
import type { Cursor, Tick } from '../model/run/records.js';
import { taskOf } from '../single-node.fixture.js';
import { findRepeatedTick, withRanTicks } from './ran-ticks.js';
import { newSchedule, nextGeneration } from './schedule.js';

const HOUR_MS = 3_600_000;
const NOW_MS = 10_000 * HOUR_MS;
const calendar = createCalendar();
const schedule = { kind: 'cron', expression: '0 * * * *', timeZone: 'UTC', misfire: 'skip', overlap: 'allow' };
const task = { ...taskOf('hourly'), schedule } as Cursor['task'];

const hasRun = (cursor: Cursor, hour: number): boolean =>
  findRepeatedTick(calendar, cursor, { afterMs: hour * HOUR_MS - 1, endMs: hour * HOUR_MS }) !== undefined;

/** The schedule after the planner has processed one tick. */
function after(cursor: Cursor, hour: number, outcome = 'ran'): Cursor {
  const tick = { nominalMs: hour * HOUR_MS, outcome } as Tick;
  const submissions = withRanTicks(cursor, tick.nominalMs - HOUR_MS, [tick]);
  return { ...cursor, submissions, throughMs: Math.max(cursor.throughMs, tick.nominalMs) };
}

test('a schedule remembers any number of runs, through any number of changes, in a bounded record', () => {
  const hours = [...Array.from({ length: 200 }, (_, index) => 2 * index + 1), 5_000, 9_000];
  let cursor = newSchedule(task, NOW_MS, 'first');
  for (const hour of hours)
    cursor = { ...nextGeneration(after(cursor, hour), task, NOW_MS, `change-${hour}`)!, replaced: null };
  expect(hours.filter((hour) => !hasRun(cursor, hour))).toEqual([]);
  expect([398, 400, 4_999, 5_001].filter((hour) => hasRun(cursor, hour))).toEqual([]);
  expect(cursor.submissions.length).toBeLessThan(100);
});

test('any tick that an earlier release has planned counts as run', () => {
  const old = { ...newSchedule(task, NOW_MS, 'first'), lastExecutionId: `hourly@${NOW_MS - HOUR_MS}.1` };
  const cursor = after(old, 10_001, 'skipped-misfire');
  expect([1, 10_000, 10_001].map((hour) => hasRun(cursor, hour))).toEqual([true, true, false]);
});
