// Finds the reads that a server caches in its memory. A trial on a used boot would never send them, and so could not race on them.
import { isWrite } from '../../access/conflicts.js';
import { stepsOf, type Step } from './interruptions.js';
import type { Polls, TrialRun } from './trial.js';

/** The reads that an operation sent in its `first` run by itself, and no longer sends when it is repeated on the same boot. */
export async function cachedReadsOf(
  first: TrialRun,
  polls: Polls,
  repeat: () => Promise<TrialRun>,
): Promise<readonly Step[]> {
  const reads = stepsOf(first, 0, polls, 0).filter(
    ({ accesses }) => accesses.length > 0 && accesses.every((one) => !isWrite(one) && !polls.has(one.shape)),
  );
  if (reads.length === 0) return [];
  // An entry may have expired since the last run, so one repeat fills the cache and the next one shows it.
  await repeat();
  const sent = new Set((await repeat()).accesses.map(({ shape }) => shape));
  return reads.filter(({ accesses }) => accesses.every(({ shape }) => !sent.has(shape)));
}
