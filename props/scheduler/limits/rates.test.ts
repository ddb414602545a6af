import { expect, test } from 'vitest';
import type { Plain } from '../../../runtime/schema/data.js';
import type { TaskDefinition } from '../../../scheduler/index.js';
import { limitsRefused } from './limits.js';
import { pacedByTwoDispatchers, ratesKept } from './rates.js';
import { changed, violationOf, RUNNING, setup, type Observed } from '../observations.fixture.js';

const [submission] = setup.workload;
const task = submission!.message['task'] as TaskDefinition;
const limited = (limit: TaskDefinition['limit']) => ({
  ...setup,
  workload: [{ ...submission!, message: { ...submission!.message, task: { ...task, limit } as unknown as Plain } }],
});

/**
 * Builds the observations for attempts. Each pair gives the time at which an assignment was sent and the time at which
 * it was first seen.
 */
function startsAt(...times: readonly (readonly [sentMs: number, seenMs: number])[]): readonly Observed[] {
  return times.flatMap(([sentMs, seenMs], n) => [
    ['n1', sentMs, 'paced-start-sent', { executionId: `e${n}`, attempt: 1, sentMs }],
    changed({ ...RUNNING, executionId: `e${n}`, revision: n + 2 }, 'n2', seenMs),
  ]);
}

test.each([
  ['exactly at the limit', startsAt([0, 5], [250, 255], [500, 505], [750, 755], [1_000, 1_005]), undefined],
  [
    'one too many in a period',
    startsAt([0, 5], [251, 252], [502, 503], [753, 754], [990, 991]),
    '5 started within 1000 ms',
  ],
  ['two in one pacing interval', startsAt([0, 5], [200, 205]), '2 started within 250 ms from 0 ms'],
  ['an uncertain start time', startsAt([0, 5], [200, 900]), undefined],
])('rate limit: %s', (_, facts, expected) => {
  const found = violationOf(ratesKept(limited({ key: 'host', starts: 4, perMs: 1_000 })), facts);
  if (expected === undefined) expect(found).toBeUndefined();
  else expect(found).toContain(expected);
});

test.each([
  [260, false],
  [220, true],
])('a start that a slow disk reports late counts from its send time: next start at %i ms', (nextMs, isTooFast) => {
  const facts: readonly Observed[] = [
    ['n1', 0, 'node-started'],
    changed({ ...RUNNING, executionId: 'a' }, 'n2', 5),
    ['n1', 150, 'paced-start-sent', { executionId: 'a', attempt: 1, sentMs: 0 }],
    changed({ ...RUNNING, executionId: 'a' }, 'n1', 150),
    ['n1', nextMs, 'paced-start-sent', { executionId: 'b', attempt: 1, sentMs: nextMs }],
    changed({ ...RUNNING, executionId: 'b' }, 'n2', nextMs + 5),
  ];
  expect(violationOf(ratesKept(limited({ key: 'host', starts: 4, perMs: 1_000 })), facts) !== undefined).toBe(
    isTooFast,
  );
});

test('a cluster that cannot enforce limits must reject tasks that have one', () => {
  const facts: Observed = [
    'n1',
    1,
    'task-accepted',
    { taskId: task.id, submissionId: 's', executionId: '', isDuplicate: false },
  ];
  expect(violationOf(limitsRefused(setup), [facts])).toBeUndefined();
  expect(violationOf(limitsRefused(limited({ key: 'host', atOnce: 1 })), [facts])).toContain(
    'whose limit cannot be enforced',
  );
});

test('pacedByTwoDispatchers is reached once two dispatchers have assigned rate-limited work', () => {
  const [sent, , other] = startsAt([0, 5], [250, 255]);
  const detector = pacedByTwoDispatchers();
  const seen = [sent!, other!].map(([, atMs, type, fields], n) =>
    detector.observe?.({
      node: `n${n}`,
      incarnation: 1,
      step: 1,
      atUs: atMs * 1_000,
      actor: 'a',
      lamport: 1,
      observation: { type, ...fields },
    }),
  );
  expect(seen).toEqual([false, true]);
});
