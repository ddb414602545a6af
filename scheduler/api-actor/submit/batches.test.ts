import { expect, it } from 'vitest';
import type { Plain } from '../../../runtime/schema/data.js';
import { LIMITS } from '../../model/limits.js';
import { batchOf, submissionsIn, type SubmitMany, type SubmittedMany } from '../../requests/batch.js';
import { MAIL, Member } from '../member.fixture.js';

const nested = (depth: number): Plain => (depth === 0 ? 0 : [nested(depth - 1)]);

it('a batch has the same responses and effects as its submissions', () => {
  const inputs = [1, 'x'.repeat(LIMITS.inputBytes), nested(LIMITS.storedDepth - 2), nested(LIMITS.storedDepth - 1)];
  const runs = [
    ...inputs.map((input, n) => ({ submissionId: `s${n}`, input })),
    ...['s0', '!'].map((submissionId) => ({ submissionId, input: 0 })),
  ];
  const batch: SubmitMany = { type: 'submit-many', task: MAIL, keepsSchedule: true, runs };
  const [together, separately] = [new Member(), new Member()];
  const { others } = together.ask('n1/scheduler', batchOf(submissionsIn(batch))) as SubmittedMany;
  const answers = submissionsIn(batch).map((one, index) => ({ index, answer: separately.ask('n1/scheduler', one)! }));
  expect(others.toSorted((left, right) => left.index - right.index)).toEqual([1, 3, 4, 5].map((n) => answers[n]));
  together.passMs(50);
  expect(together.running).toEqual(['mail=s0', 'mail=s2']);
  expect(separately.running).toEqual(together.running);
});

it('every submission of an invalid definition is rejected', () => {
  const runs = ['a', 'b'].map((submissionId) => ({ submissionId, input: 0 }));
  const batch: SubmitMany = { type: 'submit-many', task: { ...MAIL, timeoutMs: -1 }, keepsSchedule: true, runs };
  const rejected = { answer: { type: 'rejected', reason: expect.stringContaining('timeoutMs') } };
  expect(new Member().ask('n1/scheduler', batch)).toMatchObject({ others: [rejected, rejected] });
});
