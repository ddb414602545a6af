import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { recordOf } from '../../props/scheduler/observations.fixture.js';
import type { WorkInput } from '../../scheduler/model/executors/work.js';
import { FailureLog } from './failure-log.js';

const lines: (readonly [message: string, fields: unknown])[] = [];
const work = (attempt: number): WorkInput =>
  ({ taskId: 'mail', executionId: 'mail=1', attempt }) as Partial<WorkInput> as WorkInput;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  vi.useRealTimers();
  lines.length = 0;
});

it('logs each failure with both ends of its reason, and only counts them in a flood', () => {
  const failures = new FailureLog((_level, message, fields) => void lines.push([message, fields]));
  failures.attemptFailed(work(1), `Error: no such host\n    at sendMail\n${'    at step\n'.repeat(500)}exit code 3`);
  expect(lines).toEqual([['attempt-failed', expect.objectContaining({ execution: 'mail=1', attempt: 1 })]]);
  expect(lines[0]?.[1]).toMatchObject({
    reason: expect.stringMatching(/^Error: no such host\n {4}at sendMail\n[^]{400,500}\n…\n[^]{400,500}exit code 3$/),
  });
  for (let attempt = 2; attempt <= 1_000; attempt++) failures.attemptFailed(work(attempt), 'again');
  expect(lines).toHaveLength(10);
  vi.advanceTimersByTime(10_000);
  expect(lines.at(-1)).toEqual(['more-attempts-failed', expect.objectContaining({ count: 990 })]);
  failures.attemptFailed(work(1_001), 'later');
  failures.close();
  expect(lines.slice(11).map(([message]) => message)).toEqual(['attempt-failed']);
});

it('logs a lost final attempt even in a flood of retried ones', () => {
  const failures = new FailureLog((_level, message, fields) => void lines.push([message, fields]));
  const loss = { taskId: 'mail', reason: 'worker n2 stopped' };
  const lose = (executionId: string, state: string): void =>
    failures.observed(recordOf(['n1', 0, 'execution-taken-back', { executionId, attempt: 1, state, ...loss }]));
  for (let n = 0; n < 100; n++) lose(`mail=${n}`, 'PENDING');
  lose('mail=once', 'FAILED');
  failures.close();
  expect(lines.slice(10)).toEqual([
    ['attempt-lost', { task: 'mail', execution: 'mail=once', attempt: 1, state: 'FAILED', reason: loss.reason }],
    ['more-attempts-failed', expect.objectContaining({ count: 90 })],
  ]);
});
