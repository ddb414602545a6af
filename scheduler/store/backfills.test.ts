import { expect, test } from 'vitest';
import { createCalendar } from '../../runtime/node/calendar.js';
import type { Cursor } from '../model/run/records.js';
import { taskOf } from '../single-node.fixture.js';
import { backfilledSchedule, endedSchedule, newSchedule, nextGeneration, repeatsBackfill } from './schedule.js';

const HOUR_MS = 3_600_000;
const NOW_MS = 10_000 * HOUR_MS;
const calendar = createCalendar();
const schedule = { kind: 'cron', expression: '0 * * * *', timeZone: 'UTC', misfire: 'skip', overlap: 'allow' };
const task = { ...taskOf('hourly'), schedule } as Cursor['task'];

/** The schedule after the planner has finished its backfill and its last change. */
const settled = ({ backfill: _done, ...cursor }: Cursor): Cursor => ({ ...cursor, replaced: null });
const hasRun = (cursor: Cursor, hour: number): boolean =>
  repeatsBackfill(calendar, cursor, hour * HOUR_MS - 1, hour * HOUR_MS);

test('a schedule remembers any number of backfills, through any number of changes, in a bounded record', () => {
  const hours = [...Array.from({ length: 200 }, (_, index) => index + 1), 5_000, 9_000];
  let cursor = newSchedule(task, NOW_MS, 'first');
  for (const hour of hours) {
    cursor = settled(backfilledSchedule(cursor, hour * HOUR_MS - 1, hour * HOUR_MS)!);
    cursor = settled(nextGeneration(cursor, task, NOW_MS, `change-${hour}`)!);
  }
  expect(hours.filter((hour) => !hasRun(cursor, hour))).toEqual([]);
  expect([201, 4_999, 5_001].filter((hour) => hasRun(cursor, hour))).toEqual([]);
  expect(cursor.submissions.length).toBeLessThan(100);
});

test('removing a schedule frees the ticks that its backfill has not reached', () => {
  const begun = backfilledSchedule(newSchedule(task, NOW_MS, 'first'), 0, 9 * HOUR_MS)!;
  const removed = endedSchedule({ ...begun, backfill: { ...begun.backfill!, throughMs: 3 * HOUR_MS } }, NOW_MS)!;
  const again = nextGeneration(settled(removed), task, NOW_MS, 'second')!;
  expect([3, 4].map((hour) => hasRun(again, hour))).toEqual([true, false]);
});
