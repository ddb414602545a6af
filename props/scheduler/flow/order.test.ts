import { expect, test } from 'vitest';
import { changed, DONE, endAt, recordOf, RUNNING, setup, type Observed } from '../observations.fixture.js';
import { task } from '../workloads/tasks/default-tasks.js';
import { orderPerKey } from './order.js';

const VIOLATION = 'mail=b started at revision 10, but mail=a comes before it';

function sent(submissionId: string, atMs: number): Observed {
  return ['c1', atMs, 'submission-sent', { submissionId, taskId: 'mail', tries: 1 }];
}

function arrived(submissionId: string, atMs: number, node = 'n1'): Observed {
  return [node, atMs, 'submission-arrived', { submissionId }];
}

function accepted(submissionId: string, atMs: number, isDuplicate: boolean): Observed {
  const executionId = `mail=${submissionId}`;
  return ['n1', atMs, 'task-accepted', { submissionId, taskId: 'mail', executionId, isDuplicate }];
}

function stored(submissionId: string, revision: number): Observed {
  return ['n3', 45, 'submission-stored', { ownId: `mail=${submissionId}`, revision }];
}

function crashed(atMs: number): Observed {
  return ['n2', atMs, 'node-crashed'];
}

function ran(submissionId: string, revision: number): Observed[] {
  const ids = { taskId: 'mail', executionId: `mail=${submissionId}` };
  return [
    changed({ ...RUNNING, ...ids, revision }, 'n1', 100 + revision),
    changed({ ...DONE, ...ids, revision: revision + 1 }, 'n1', 101 + revision),
  ];
}

/** n1 receives `a` before `b`, and accepts both at 50 ms. But `b` runs first. */
function check(more: readonly Observed[]) {
  const definition = { ...task('mail', { schedule: { kind: 'now' } }), orderKey: 'k' };
  const workload = ['a', 'b'].map((submissionId) => ({
    atMs: 0,
    to: 'c1/client',
    message: { type: 'submit-task', submissionId, task: definition },
  }));
  const first = [sent('a', 10), arrived('a', 11), accepted('a', 50, false), ...ran('a', 20)];
  const second = [sent('b', 40), arrived('b', 41), accepted('b', 50, true), ...ran('b', 10)];
  const facts = [...first, ...second, ...more].sort((left, right) => left[1] - right[1]);
  const monitor = orderPerKey({ ...setup, workload });
  facts.forEach((fact, step) => monitor.observe!({ ...recordOf(fact), step }));
  return monitor.end!(endAt(1_000));
}

const RESENT = [sent('b', 20), arrived('b', 21, 'n2')];

test('a resent submission may run first if another member received and stored it', () => {
  expect(check([...RESENT, stored('b', 1), stored('a', 2)])).toBeUndefined();
});

test.each([
  ['was sent once', []],
  ['was resent, and its first send was lost', [sent('b', 20)]],
  ['was resent, and a member that never received it crashed', [sent('b', 20), crashed(60)]],
  ['was resent, and only one member received it', [sent('b', 20), arrived('b', 90)]],
  ['was resent only after it was accepted', [sent('b', 60), arrived('b', 61, 'n2')]],
  ['arrived after one that was resent', [sent('a', 20)]],
])('a submission must keep its order of arrival if it %s', (_how, more) => {
  expect(check([stored('b', 1), stored('a', 2), ...more])).toContain(VIOLATION);
});

test('a resent submission must not overtake one that was stored before it', () => {
  expect(check([...RESENT, stored('a', 1), stored('b', 2)])).toContain(VIOLATION);
});
