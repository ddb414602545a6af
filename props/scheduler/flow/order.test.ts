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

function crashed(atMs: number, node = 'n2'): Observed {
  return [node, atMs, 'node-crashed'];
}

function ran(submissionId: string, revision: number): Observed[] {
  const ids = { taskId: 'mail', executionId: `mail=${submissionId}` };
  return [
    changed({ ...RUNNING, ...ids, revision }, 'n1', 100 + revision),
    changed({ ...DONE, ...ids, revision: revision + 1 }, 'n1', 101 + revision),
  ];
}

/** n1 receives `a` before `b`, and accepts both at 50 ms. But `b` runs first. */
function check(isDuplicate: boolean, more: readonly Observed[]) {
  const definition = { ...task('mail', { schedule: { kind: 'now' } }), orderKey: 'k' };
  const workload = ['a', 'b'].map((submissionId) => ({
    atMs: 0,
    to: 'c1/client',
    message: { type: 'submit-task', submissionId, task: definition },
  }));
  const first = [sent('a', 10), arrived('a', 11), accepted('a', 50, false), ...ran('a', 20)];
  const second = [sent('b', 40), arrived('b', 41), accepted('b', 50, isDuplicate), ...ran('b', 10)];
  const facts = [...first, ...second, ...more].sort((left, right) => left[1] - right[1]);
  const monitor = orderPerKey({ ...setup, workload });
  facts.forEach((fact, step) => monitor.observe!({ ...recordOf(fact), step }));
  return { violation: monitor.end!(endAt(1_000)), counts: monitor.exemptionCounts?.()['resent submission'] };
}

test.each([
  ['late', [arrived('b', 90, 'n2')]],
  ['never', [crashed(60)]],
])('a resent submission may run first if another member stored it, and its arrival is reported %s', (_when, more) => {
  expect(check(true, [sent('b', 20), stored('b', 1), stored('a', 2), ...more])).toEqual({
    violation: undefined,
    counts: { checked: 0, excused: 1 },
  });
});

test.each([
  ['was sent once', false, []],
  ['was sent once, and its member repeated the write', true, [crashed(60)]],
  ['was resent, and only that request created its run', false, [sent('b', 20), crashed(60)]],
  ['was resent, and its first send was lost', true, [sent('b', 20)]],
  ['was resent, and only a client crashed', true, [sent('b', 20), crashed(60, 'c2')]],
  ['was resent after the last crash', true, [crashed(15), sent('b', 20)]],
  ['was resent, and only one member received it', true, [sent('b', 20), arrived('b', 90)]],
  ['was resent only after it was accepted', true, [sent('b', 60), arrived('b', 61, 'n2')]],
  ['arrived after one that was resent', true, [sent('a', 20), crashed(60)]],
])('a submission must keep its order of arrival if it %s', (_how, isDuplicate, more) => {
  expect(check(isDuplicate, [stored('b', 1), stored('a', 2), ...more])).toEqual({
    violation: expect.stringContaining(VIOLATION),
    counts: { checked: 1, excused: 0 },
  });
});

test('a resent submission must not overtake one that was stored before it', () => {
  expect(check(true, [sent('b', 20), stored('a', 1), stored('b', 2), crashed(60)]).violation).toContain(VIOLATION);
});
