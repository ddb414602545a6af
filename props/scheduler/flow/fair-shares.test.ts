import { expect, test } from 'vitest';
import type { TaskDefinition } from '../../../scheduler/index.js';
import { changed, DONE, PENDING, RUNNING, setup, violationOf, type Observed } from '../observations.fixture.js';
import { task } from '../workloads/tasks/default-tasks.js';
import { sharesFair } from './fair-shares.js';

interface Case {
  readonly atOnce?: number;
  readonly limitOfAhead?: string;
  /** When `holder` frees its place in the limit. */
  readonly freedMs?: number;
  readonly waiting?: readonly string[];
}

function run(taskId: string, startMs: number, endMs: number): Observed[] {
  const ids = { taskId, executionId: `${taskId}=${startMs}` };
  return [
    changed({ ...PENDING, ...ids, ...(taskId === 'ahead' && { notBeforeMs: startMs }) }),
    changed({ ...RUNNING, ...ids, revision: startMs }, 'n1', startMs),
    changed({ ...DONE, ...ids, revision: endMs }, 'n1', endMs),
  ];
}

function checkFacts(tasks: Record<string, Partial<TaskDefinition>>, facts: Observed[]): string | undefined {
  const workload = Object.entries(tasks).map(([id, fields]) => ({
    atMs: 0,
    to: 'c1/client',
    message: { type: 'submit-task', submissionId: id, task: { ...task(id, { schedule: { kind: 'now' } }), ...fields } },
  }));
  facts.sort((left, right) => left[1] - right[1]);
  return violationOf(sharesFair({ ...setup, workload }, 0), facts);
}

/** The key `ahead` starts runs at 1,000 and 1,050 ms, while the key `behind` waits under the same limit as `holder`. */
function check({
  atOnce = 1,
  limitOfAhead = 'other',
  freedMs = 2_000,
  waiting = ['limited'],
}: Case): string | undefined {
  const limit = { key: 'shared', atOnce };
  const behind = { fairnessKey: 'behind', fairnessWeight: 3 };
  const tasks: Record<string, Partial<TaskDefinition>> = {
    holder: { limit },
    limited: { ...behind, limit },
    unlimited: behind,
    ahead: { fairnessKey: 'ahead', limit: { key: limitOfAhead, atOnce } },
  };
  const facts = [
    ...run('holder', 10, freedMs),
    ...run('ahead', 1_000, 1_010),
    ...run('ahead', 1_050, 1_060),
    ...waiting.flatMap((taskId) => run(taskId, 3_000, 3_010)),
  ];
  return checkFacts(tasks, facts);
}

test.each<[string, Case]>([
  ['is full', {}],
  ['was full when the assignment was sent', { freedMs: 995 }],
])('a key may pass another key whose limit %s', (_, options) => {
  expect(check(options)).toBeUndefined();
});

test.each<[string, Case]>([
  ['whose limit has room', { atOnce: 2 }],
  ['whose limit has had room for a while', { freedMs: 900 }],
  ['under the same full limit', { atOnce: 2, limitOfAhead: 'shared' }],
  ['that also has a run without a limit', { waiting: ['limited', 'unlimited'] }],
])('a key must take turns with another key %s', (_, options) => {
  expect(check(options)).toContain('ahead (weight 1) got 2 starts, and behind (weight 3) got 0');
});

/** The run of `behind` is stored with `dueMs`, and a clock correction backdates it at `correctedMs`. */
function checkCorrection(dueMs: number, correctedMs: number): string | undefined {
  const ids = { taskId: 'behind', executionId: 'behind' };
  const stored = { ...PENDING, ...ids, notBeforeMs: dueMs };
  const corrected = { ...stored, revision: correctedMs, notBeforeMs: -60_000 };
  return checkFacts({ ahead: { fairnessKey: 'ahead' }, behind: { fairnessKey: 'behind', fairnessWeight: 3 } }, [
    changed(stored),
    changed(corrected, 'n1', correctedMs),
    ...run('ahead', 1_000, 1_010),
    ...run('ahead', 1_050, 1_060),
    changed({ ...RUNNING, ...ids, revision: 3_000 }, 'n1', 3_000),
    // A slow member reports both writes again.
    changed(stored, 'n2', 4_000),
    changed(corrected, 'n2', 4_000),
  ]);
}

test('a run with a future due time does not wait for a turn before a clock correction backdates it', () => {
  expect(checkCorrection(200_000, 2_000)).toBeUndefined();
});

test.each([
  ['after the correction', 200_000, 800],
  ['before the correction, if it was already due', 800, 2_000],
])('a backdated run must get its turn %s', (_, dueMs, correctedMs) => {
  expect(checkCorrection(dueMs, correctedMs)).toContain('ahead (weight 1) got 2 starts, and behind (weight 3) got 0');
});
