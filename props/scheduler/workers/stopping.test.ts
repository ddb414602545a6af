import { expect, test } from 'vitest';
import { SAGA_TASK } from '../workloads/tasks/stubborn-tasks.js';
import { withStoppingProperties } from './stopping.js';

test.each([
  ['passes if the step had lost its lease', { isLeaseLost: true }, undefined],
  ['fails if the step was only cancelled', {}, expect.stringContaining('was still running')],
])('a compensation that starts right after the hold is released %s', (_name, cause, violation) => {
  const monitor = withStoppingProperties({}).always!['stopping-work-is-awaited']!({} as never, {} as never);
  const step = { executionId: `${SAGA_TASK}=a+book`, token: 1 };
  const undo = { executionId: `${step.executionId}+undo`, token: 2 };
  [
    { type: 'attempt-started', ...step },
    { type: 'attempt-preempted', ...step, ...cause },
    { type: 'hold-released', ...step },
    { type: 'attempt-started', ...undo },
    { type: 'attempt-reported', ...undo, outcome: 'succeeded' },
  ].forEach((observation, atUs) => monitor.observe!({ observation, atUs } as never));
  expect(monitor.end!({} as never)).toEqual(violation);
});
