import { expect, it } from 'vitest';
import type { TaskDefinition } from '../../model/task.js';
import { taskOf } from '../../single-node.fixture.js';
import type { Cursor } from '../../model/run/records.js';
import { newSchedule, nextGeneration } from '../../store/schedule.js';
import { settledRanges } from './audit.js';

const TASK: TaskDefinition = {
  ...taskOf('report'),
  schedule: {
    kind: 'cron',
    expression: '* * * * * *',
    timeZone: 'UTC',
    misfire: 'skip',
    misfireGraceMs: 2_000,
    overlap: 'allow',
  },
};

const RETIMED = { ...TASK, schedule: { ...TASK.schedule, timeZone: 'Europe/Berlin' } };

/** A schedule registered at `registeredMs` and changed at 9,000 ms. */
function changed(registeredMs: number, submissionId: string): Cursor {
  return nextGeneration(newSchedule(TASK, registeredMs, 'first'), RETIMED, 9_000, submissionId)!;
}

it('the ticks of a replaced edition are expected once the cursor has dropped it', () => {
  const cursor = changed(1_000, 'a');
  const settled = settledRanges(cursor, { ...cursor, replaced: null }, 0);
  expect(settled).toMatchObject([{ generation: 1, afterMs: 1_000, throughMs: 9_000 }]);
});

it('a change made by another replica in the same millisecond does not settle the ticks of the change it overwrites', () => {
  expect(settledRanges(changed(1_000, 'a'), changed(8_000, 'b'), 0)).toEqual([]);
});

it('old ticks that the planner skipped are not expected when a change is first seen afterwards', () => {
  const before = newSchedule(TASK, 1_000, 'first');
  const after = {
    ...nextGeneration(before, RETIMED, 2_000, 'a')!,
    replaced: null,
    startMs: 90_000,
    throughMs: 130_000,
  };
  expect(settledRanges(before, after, 110_000)).toMatchObject([{ generation: 2, afterMs: 110_000 }]);
});

it('missed ticks that run as a backfill after a change are not expected until the backfill reaches them', () => {
  const { replaced, ...after } = changed(1_000, 'a');
  const catchingUp = { ...after, replaced: null, backfill: { ...replaced!, throughMs: 4_000 } };
  const settled = settledRanges(newSchedule(TASK, 1_000, 'first'), catchingUp, 0);
  expect(settled).toMatchObject([{ generation: 1, afterMs: 1_000, throughMs: 4_000 }]);
});

it('the progress of the next backfill does not extend the previous one', () => {
  const { replaced, ...rest } = changed(1_000, 'a');
  const before = { ...rest, replaced: null, backfill: { ...replaced!, endMs: 3_000 } };
  const after = { ...before, backfill: { ...replaced!, generation: 3, throughMs: 8_000 } };
  expect(settledRanges(before, after, 0)).toMatchObject([{ generation: 1, afterMs: 1_000, throughMs: 3_000 }]);
});

it('a change by a replica that never saw the previous edition settles none of its ticks', () => {
  const after = { ...changed(1_000, 'a'), replaced: null };
  expect(settledRanges(newSchedule(TASK, 1_000, 'first'), after, 0)).toHaveLength(1);
  expect(settledRanges(newSchedule(TASK, 1_000, 'overwritten'), after, 0)).toEqual([]);
});
