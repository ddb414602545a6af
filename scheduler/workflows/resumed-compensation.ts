import { randomStream } from '../../runtime/random.js';
import { submittedRunId } from '../model/run/ids.js';
import type { RunRecord } from '../model/run/records.js';

const RANDOM_MAX = 0x7fff_ffff;

/**
 * Derives the submission id from the failed run, so that its compensation can be resumed only once. The user may have
 * rerun the steps since then, and a second resumption would undo that work.
 */
function compensationRetryId({ executionId, finishedMs }: RunRecord): string {
  const random = randomStream(`undoing ${executionId}`);
  const parts = [finishedMs, random.between(0, RANDOM_MAX), random.between(0, RANDOM_MAX)];
  return `undoing-${parts.map((part) => part.toString(36)).join('')}`;
}

/** The id of the run that resumes this run's failed compensation. Undefined if a retry would not do that. */
export function resumedCompensationId(run: RunRecord): string | undefined {
  return resumesCompensation(run) ? submittedRunId(run.task.id, compensationRetryId(run)) : undefined;
}

export function resumesCompensation({ undo, resumes }: RunRecord): boolean {
  // A durable run that was to resume a compensation can be cancelled before it has done so.
  return undo === undefined ? resumes !== undefined : undo.state === 'UNDO_FAILED';
}
