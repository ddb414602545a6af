import { expect, test } from 'vitest';
import type { TaskDefinition } from '../../../scheduler/index.js';
import { changed, DONE, PENDING, RUNNING, setup, violationOf } from '../observations.fixture.js';
import { task } from '../workloads/tasks/default-tasks.js';
import { sharesFair } from './fair-shares.js';

interface Case {
  readonly atOnce?: number;
  readonly limitOfAhead?: string;
  /** When `holder` frees its place in the limit. */
  readonly freedMs?: number;
  readonly waiting?: readonly string[];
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
  const workload = Object.entries(tasks).map(([id, fields]) => ({
    atMs: 0,
    to: 'c1/client',
    message: { type: 'submit-task', submissionId: id, task: { ...task(id, { schedule: { kind: 'now' } }), ...fields } },
  }));
  const run = (taskId: string, startMs: number, endMs: number) => {
    const ids = { taskId, executionId: `${taskId}=${startMs}` };
    return [
      changed({ ...PENDING, ...ids, ...(taskId === 'ahead' && { notBeforeMs: startMs }) }),
      changed({ ...RUNNING, ...ids, revision: startMs }, 'n1', startMs),
      changed({ ...DONE, ...ids, revision: endMs }, 'n1', endMs),
    ];
  };
  const facts = [
    ...run('holder', 10, freedMs),
    ...run('ahead', 1_000, 1_010),
    ...run('ahead', 1_050, 1_060),
    ...waiting.flatMap((taskId) => run(taskId, 3_000, 3_010)),
  ].sort((left, right) => left[1] - right[1]);
  return violationOf(sharesFair({ ...setup, workload }, 0), facts);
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
