import { assert, expect, test } from 'vitest';
import type { Message } from '../../runtime/schema/data.js';
import type { SchedulerRequest } from '../requests/messages.js';
import { taskOf, withClockAhead, withHandlers } from '../single-node.fixture.js';
import { clockKey } from '../store/keys.js';
import { put } from '../store/operations.js';
import { WholeNode } from '../whole-node.fixture.js';

const DAY_MS = 86_400_000;

/** Returns a node whose wall clock is a day ahead. The named actor has not received the cluster time yet. */
function nodeWithYoung(name: string): WholeNode {
  return new WholeNode({}, (actor) => {
    if (actor.name !== name) return actor;
    const ahead = withClockAhead(actor, () => DAY_MS);
    return withHandlers(ahead, (handle, context, { type }) => void (type !== 'cluster-time' && handle(context)));
  });
}

test.each<SchedulerRequest>([
  { type: 'submit', submissionId: '1', task: taskOf('a') },
  { type: 'cancel', executionId: 'a=1' },
  { type: 'retry-run', executionId: 'a=1', submissionId: '2' },
  { type: 'change-schedule', taskId: 'a', change: 'pause' },
  { type: 'run-schedule', taskId: 'a', submissionId: '2' },
  { type: 'backfill-schedule', taskId: 'a', afterMs: 0, endMs: 1 },
])('an API actor without the cluster time asks the caller to retry $type', (request) => {
  const answer = nodeWithYoung('scheduler').request(request);
  expect(answer).toEqual({ type: 'scheduler-failed', error: 'unavailable', mayHaveHappened: false });
});

test('the clock record of a sole node that gains a peer has its incarnation', () => {
  const member = new WholeNode({ isSole: true });
  member.write([put(clockKey('n2'), { wallMs: 0 })]);
  member.passMs(5_000, 100);
  const [record] = member.read(clockKey('n1'));
  expect(Object.keys(record!.value as object).sort()).toEqual(['incarnation', 'wallMs']);
});

test('a worker without the cluster time measures from when the attempt was assigned', () => {
  const member = nodeWithYoung('runner');
  member.request({ type: 'submit', submissionId: '1', task: { ...taskOf('a'), timeoutMs: 500 } });
  member.passMs(5_000, 10);
  const shown = member.request({ type: 'show', executionId: 'a=1' });
  assert(shown?.type === 'shown');
  const [first] = shown.execution?.history ?? [];
  assert(first?.outcome === 'timed-out');
  expect(first.endedMs - first.startedMs).toBeGreaterThanOrEqual(500);
  expect(first.endedMs - first.startedMs).toBeLessThan(5_000);
});

/**
 * Returns a function that runs a failing task on a worker without the cluster time, and delays its assignment. The
 * function returns the time from the assignment to the retry.
 */
function retriesOnYoungWorker(clockAheadMs: number): (id: string, delayMs: number) => number {
  let isHolding = false;
  const held: Message[] = [];
  const member = new WholeNode({}, (actor) => {
    if (actor.name !== 'runner') return actor;
    const ahead = withClockAhead(actor, () => clockAheadMs);
    return withHandlers(ahead, (handle, context, message) => {
      if (isHolding && message.type === 'watch-events') held.push(message);
      else if (message.type !== 'cluster-time') handle(context);
    });
  });
  const retry = { maxAttempts: 2, initialMs: 20_000, maxMs: 20_000, multiplier: 1, jitterPercent: 0 };
  return (id, delayMs) => {
    isHolding = delayMs > 0;
    member.request({ type: 'submit', submissionId: '1', task: { ...taskOf(id), retry } });
    member.passMs(delayMs, 10);
    isHolding = false;
    for (const message of held.splice(0)) member.node.tell('n1/runner', message, { from: 'n1/coordinator' });
    member.passMs(5_000, 10);
    const shown = member.request({ type: 'show', executionId: `${id}=1` });
    assert(shown?.type === 'shown' && shown.execution?.history[0]?.outcome === 'timed-out');
    return shown.execution.notBeforeMs - shown.execution.history[0].startedMs;
  };
}

test('a worker with a wrong clock and no cluster time keeps the backoff when a later assignment is delayed', () => {
  const retryDueAfterMs = retriesOnYoungWorker(DAY_MS);
  const promptMs = retryDueAfterMs('a', 0);
  expect(retryDueAfterMs('b', 700) - promptMs).toBeCloseTo(700, -2);
});

test.each([150, 700])(
  'a worker without the cluster time keeps the backoff when its first assignment is %i ms late',
  (delayMs) => {
    const promptMs = retriesOnYoungWorker(0)('a', 0);
    expect(retriesOnYoungWorker(0)('a', delayMs) - promptMs).toBeCloseTo(delayMs, -2);
  },
);

test.each([-DAY_MS, -700, 2_000, DAY_MS])(
  'a worker without the cluster time ignores a clock that is off by %i ms',
  (aheadMs) => {
    expect(retriesOnYoungWorker(aheadMs)('a', 0)).toBe(retriesOnYoungWorker(0)('a', 0));
  },
);
