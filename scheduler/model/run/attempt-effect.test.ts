import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { flowOf } from '../../../service/node/driven-run.fixture.js';
import { exampleRun } from '../../single-node.fixture.js';
import { WholeNode } from '../../whole-node.fixture.js';
import type { WorkInput } from '../executors/work.js';
import { GIVEN_BACK, mayHaveHappened, wasGivenBack, withEffect } from './attempt-effect.js';
import type { Attempt, AttemptOutcome } from './records.js';

function attemptOf(outcome: AttemptOutcome, detail: string): Attempt {
  return { attempt: 1, worker: 'n1', startedMs: 1, endedMs: 2, outcome, detail };
}

const LEGACY_DETAILS = [
  ['no answer: socket hang up', true],
  ['ended by SIGKILL: booked', true],
  ['the function has run, but its result cannot be kept: result.seat is a Seat', true],
  ['answered 502 Bad Gateway', true],
  ['answered 504 Gateway Timeout', true],
  ['answered 500 Internal Server Error', false],
  ['answered 5021', false],
  ['exit code 137: Killed', true],
  ['exit code 1370', false],
  ['exit code 13', false],
  ['exit code 3: ended by the user', false],
  ['nobody was asked: connect ECONNREFUSED', false],
] as const;

test.each(LEGACY_DETAILS)('an old record with the detail "%s" may have had its effect: %s', (detail, expected) => {
  expect(mayHaveHappened(attemptOf('failed', detail))).toBe(expected);
});

test('wasGivenBack reads the field, and falls back to the detail in an old record', () => {
  const [old, stopped] = [attemptOf('handed-over', GIVEN_BACK), attemptOf('handed-over', 'its worker was stopped')];
  const attempts = [old, stopped, { ...old, mayHaveHappened: true }, { ...stopped, mayHaveHappened: false }];
  expect(attempts.map(wasGivenBack)).toEqual([true, false, false, true]);
});

test("the executor's report is preserved for any error message", async () => {
  const details = fc.tuple(fc.constantFrom('', ...LEGACY_DETAILS.map(([detail]) => detail)), fc.string());
  await fc.assert(
    fc.property(details, fc.boolean(), (parts, isUncertain) => {
      const history = [attemptOf('failed', parts.join(''))];
      const step = { ...exampleRun('a=1', 'FAILED', 1), canBeUndone: true, history };
      const stored = withEffect(step, isUncertain).history[0]!;
      expect([mayHaveHappened(stored), 'mayHaveHappened' in stored]).toEqual([isUncertain, true]);
    }),
  );
});

test("the executor's report decides whether a saga compensates", () => {
  const node = new WholeNode();
  const task = flowOf('steps: [{ id: pay, RUN, UNDO, retry: { maxAttempts: 1 } }]');
  const failures = [
    ['ended by the customer', false],
    ['answered 502 questions', false],
    ['exit code 152', true],
  ] as const;
  for (const [index, [error, isUncertain]] of failures.entries()) {
    node.request({ type: 'submit', submissionId: String(index), task });
    node.passMs(1_000, 20);
    node.node.node.workDone(node.node.works.shift()!.workId, { ok: false, error, mayHaveHappened: isUncertain });
    node.passMs(5_000, 50);
    const started = node.node.works.map(({ input }) => (input as WorkInput).executionId);
    expect(started).toEqual(isUncertain ? [`flow=${index}+pay+undo`] : []);
  }
});
