import { expect, test } from 'vitest';
import { declaredId } from '../model/run/ids.js';
import { taskOf } from '../single-node.fixture.js';
import type { Cursor } from '../model/run/records.js';
import {
  adoptedSchedule,
  endedSchedule,
  isAheadOfClock,
  isEnded,
  isFromFile,
  newSchedule,
  nextGeneration,
  pausedSchedule,
  resumedSchedule,
} from './schedule.js';

const TASK = taskOf('a', {
  kind: 'cron',
  expression: '* * * * * *',
  timeZone: 'UTC',
  misfire: 'skip',
  misfireGraceMs: 0,
  overlap: 'skip',
});
const RESTS_AT_MS = 100_000;

const processed = (cursor: Cursor | undefined): Cursor => ({ ...cursor!, replaced: null });
const paused = processed(pausedSchedule(newSchedule(TASK, 0, 's'), RESTS_AT_MS));
const changed = nextGeneration(paused, { ...TASK, description: 'another' }, RESTS_AT_MS, 'c')!;
const removed = processed(endedSchedule(paused, RESTS_AT_MS - 1_000));

test.each([
  ['slightly behind', RESTS_AT_MS - 2_000, RESTS_AT_MS],
  ['right', RESTS_AT_MS + 2_000, RESTS_AT_MS + 2_000],
  ['behind by a minute', RESTS_AT_MS - 60_000, RESTS_AT_MS],
])('a paused or removed schedule continues at the right time when the clock is %s', (_, nowMs, startMs) => {
  const goneOn = [
    resumedSchedule(paused, nowMs),
    resumedSchedule(changed, nowMs),
    nextGeneration(removed, TASK, nowMs, 'again'),
  ];
  expect(goneOn.map((cursor) => cursor?.startMs)).toEqual([startMs, startMs, startMs]);
});

test('a change by a member whose clock is far behind repeats no tick, and leaves the restart to the planner', () => {
  const [plannedMs, nowMs] = [100_000, 40_000];
  const next = nextGeneration(newSchedule(TASK, plannedMs, 's'), { ...TASK, description: 'another' }, nowMs, 'c')!;
  // No ticks are superseded, so frequent changes to the schedule do not keep postponing its next tick.
  expect(next).toMatchObject({ generation: 2, startMs: plannedMs, replaced: null });
  expect([next, resumedSchedule(paused, nowMs)!].map((cursor) => isAheadOfClock(cursor, nowMs))).toEqual([true, true]);
});

test('a schedule revived by a first-release node counts as declared only after a file declares it again', () => {
  const ended = processed(endedSchedule(newSchedule(TASK, 0, declaredId('a')), RESTS_AT_MS));
  const back = { ...ended, submissions: [...ended.submissions, 'by-an-old-node'] };
  const adopted = adoptedSchedule(back, TASK, declaredId('a'))!;
  expect([isFromFile(back), isFromFile(adopted), isEnded(adopted)]).toEqual([false, true, false]);
});

test('a declared schedule stays declared after any number of submitted changes', () => {
  let cursor = newSchedule(TASK, 0, declaredId('a'));
  for (let n = 1; n <= 100; n++)
    cursor = processed(nextGeneration(cursor, { ...TASK, description: `${n}` }, n, `${n}`));
  expect([isFromFile(cursor), cursor.submissions.length]).toEqual([true, 33]);
});
