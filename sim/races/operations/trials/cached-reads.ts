// Finds the reads that a server caches in its memory. A trial on a used boot would never send them, and so could not race on them.
import { isWrite } from '../../access/conflicts.js';
import { firstOf, lastOf, type NonEmpty } from '../../../../runtime/collections/lists.js';
import { conflictingSteps, stepsOf, type Step } from './interruptions.js';
import type { Polls, TrialRun } from './trial.js';

/** The runs of one operation by itself, on one boot. */
type Runs = Readonly<NonEmpty<TrialRun>>;

/** The reads that an operation sends the first time, and not when it is repeated. */
export function cachedReadsOf(runs: Runs, polls: Polls): readonly Step[] {
  const later = new Set(lastOf(runs).accesses.map(({ shape }) => shape));
  return stepsOf(firstOf(runs), 0, polls, 0).filter(
    ({ accesses }) =>
      accesses.length > 0 && accesses.every((one) => !isWrite(one) && !later.has(one.shape) && !polls.has(one.shape)),
  );
}

/** Whether one of the operations writes what one of them caches. */
export function writesCachedData(operations: readonly Runs[], polls: Polls): boolean {
  const cached = operations.flatMap((runs) => cachedReadsOf(runs, polls));
  const steps = operations.flatMap((runs) => stepsOf(firstOf(runs), 0, polls));
  return conflictingSteps(cached, steps).length > 0;
}
