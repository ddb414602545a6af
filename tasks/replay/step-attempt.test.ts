import { expect, test } from 'vitest';
import { StepAttempt, type AttemptEnd } from './step-attempt.js';

test.each([
  [3_600_000, { result: { value: 'done' } }],
  [0, { failure: { error: { name: 'TimeoutError' } } }],
])("a stall of %i ms does not count against a step's timeout", async (stallMs, expected) => {
  let stalledMs = 0;
  const timing = { abortGraceMs: 60_000, stalledMs: () => stalledMs };
  const work = () => ((stalledMs = stallMs), new Promise((resolve) => setTimeout(resolve, 20, 'done')));
  const end = new Promise<AttemptEnd>((done) =>
    new StepAttempt('step', { runId: 'run' }, timing, done).start(work, {} as never, 1),
  );
  expect(await end).toMatchObject(expected);
});
