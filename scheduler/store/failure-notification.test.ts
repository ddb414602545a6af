import { expect, test } from 'vitest';
import { findDefinitionFault } from '../definitions/validate/validate-definition.js';
import type { RunRecord } from '../model/run/records.js';
import type { Notification } from '../model/task.js';
import { exampleRun, taskOf } from '../single-node.fixture.js';
import { notificationOf } from './failure-notification.js';
import { endAttempt } from './operations.js';

const { executor, retry, timeoutMs, leaseMs, simulate } = taskOf('page');
const onFailure = { executor, retry, timeoutMs, leaseMs, simulate } as Notification;

function failed(runId: string, createdMs = 1): RunRecord {
  const run = exampleRun(runId, 'FAILED', createdMs, 9);
  const history = [{ attempt: 1, worker: 'n1', startedMs: 2, endedMs: 9, outcome: 'failed', detail: 'no' } as const];
  return { ...run, task: { ...run.task, onFailure }, attempt: 1, history };
}

test('the notification of the longest task id is a valid task in the same namespace', () => {
  const { task } = notificationOf(failed(`acme:${'x'.repeat(59)}=1`))!;
  expect(findDefinitionFault(task, null)).toBeUndefined();
  expect(task.id).toMatch(/^acme:x+\.on-failure$/);
});

test('a run id that is used again gets another notification', () => {
  expect(notificationOf(failed('job~key', 1))!.executionId).not.toBe(notificationOf(failed('job~key', 5))!.executionId);
});

test.each([
  ['UNDONE', false],
  ['UNDO_FAILED', true],
] as const)('a cancelled workflow whose compensation ends as %s is reported: %s', (state, isReported) => {
  const run: RunRecord = { ...failed('job=1'), state: 'CANCELLED', undo: { state, outcome: 'cancelled', detail: '' } };
  expect(notificationOf(run) !== undefined).toBe(isReported);
});

test('a worker that claims runs creates the notification with its report', () => {
  const run = failed('job=1');
  expect(endAttempt(run, 7, 'lease').then).toContainEqual(expect.objectContaining({ value: notificationOf(run) }));
});
