import { expect, test } from 'vitest';
import { randomStream } from '../../../runtime/random.js';
import { exampleRun } from '../../single-node.fixture.js';
import { attemptFailed, claimed } from '../../model/run/run.js';
import { countOutcome } from './outcomes.js';

test.each([
  ['without a deadline', {}, ['breaker-opened']],
  ["long before its workflow's deadline", { deadlineMs: 60_000 }, ['breaker-opened']],
  ["because its workflow's deadline cut it short", { deadlineMs: 1_050 }, []],
])('the effect on a breaker of an attempt that times out %s', (_, deadline, expected) => {
  const waiting = exampleRun('a=1', 'PENDING', 0);
  const limit = { key: 'host', breaker: { failures: 1, pauseMs: 1_000 } };
  const step = { ...waiting, ...deadline, task: { ...waiting.task, timeoutMs: 5_000, limit } };
  const running = claimed(step, { worker: 'n1', session: 's', leaseId: '', claimedMs: 1_000 });
  const ended = attemptFailed(running, 'timed-out', 1_000 + running.task.timeoutMs, '', randomStream('jitter'));
  const changes = countOutcome(new Map(), ended, { attempt: 1, limitKey: 'host' }, 0);
  expect(changes.map(({ type }) => type)).toEqual(expected);
});
