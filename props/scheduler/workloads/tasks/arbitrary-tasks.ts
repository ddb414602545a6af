import * as fc from 'fast-check';
import type { WorkItem } from '../../../../sim/setup.js';
import { task } from './default-tasks.js';

/** Submissions of one-off tasks. In a minimised run, each option that the failure does not need has its lowest value. */
export function arbitrarySubmissions(clients: readonly string[], faultMs: number): fc.Arbitrary<readonly WorkItem[]> {
  const submission = fc.record({
    atMs: fc.integer({ min: 500, max: faultMs - 1 }),
    client: fc.constantFrom(...clients),
    delayMs: fc.nat(4_000),
    durationMs: fc.nat(2_000),
    failFirst: fc.nat(3),
    maxAttempts: fc.integer({ min: 1, max: 5 }),
  });
  return fc.array(submission, { maxLength: 10 }).map((submissions) =>
    submissions.map(({ atMs, client, delayMs, durationMs, failFirst, maxAttempts }, index) => {
      const definition = task(`arbitrary-${index}`, {
        schedule: delayMs === 0 ? { kind: 'now' } : { kind: 'delay', delayMs },
        simulate: { minDurationMs: durationMs, maxDurationMs: durationMs, failFirst },
        maxAttempts,
      });
      return { atMs, to: `${client}/client`, message: { type: 'submit-task', submissionId: 's1', task: definition } };
    }),
  );
}
