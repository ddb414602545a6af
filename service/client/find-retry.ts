import { isTerminal, stepRetryId, type RunRecord } from '../../scheduler/model/index.js';
import { freshRetryId, resumedCompensationId } from '../../scheduler/retries/index.js';

/* The id of a retry is derived from the run that it retries. So nothing is stored to link them. */

/** Resolves with null if neither the store nor the archive has the run. */
export type FindRun = (runId: string) => Promise<RunRecord | null>;

/** The run that continues `run`, or the one that repeats it afresh. Null if it was not retried. */
export async function findRetry(find: FindRun, run: RunRecord): Promise<RunRecord | null> {
  if (!isTerminal(run.state) || run.stepsBefore !== undefined) return null;
  const continued = run.state === 'SUCCEEDED' ? null : await find(resumedCompensationId(run) ?? stepRetryId(run));
  return continued ?? find(freshRetryId(run));
}
