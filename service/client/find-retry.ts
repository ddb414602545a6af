import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js';
import { isTerminal, stepRetryId, submittedRunId, type RunRecord } from '../../scheduler/model/index.js';
import { resumedCompensationId } from '../../scheduler/retries/index.js';

/* The id of a retry is derived from the run that it retries. So nothing is stored to link them. */

/** Resolves with null if neither the store nor the archive has the run. */
export type FindRun = (runId: string) => Promise<RunRecord | null>;

/** The run that continues `run`, or else the first one that repeats it afresh. Null if it was not retried. */
export async function findRetry(find: FindRun, run: RunRecord): Promise<RunRecord | null> {
  if (!isTerminal(run.state) || run.stepsBefore !== undefined) return null;
  const continued = run.state === 'SUCCEEDED' ? null : await find(resumedCompensationId(run) ?? stepRetryId(run));
  return continued ?? find(submittedRunId(run.task.id, freshSubmissionId(run)));
}

/** The submission id of a retry that starts afresh. Later ones of the same run differ by their `work`. */
export function freshSubmissionId({ createdMs, executionId }: RunRecord, work = ''): string {
  return `retry-${bytesToHex(sha256(utf8ToBytes(`${createdMs} ${executionId}${work}`))).slice(0, 24)}`;
}
