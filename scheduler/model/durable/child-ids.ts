import { submittedRunId } from '../run/ids.js';
import type { RunRecord } from '../run/records.js';
import { hashOf } from '../user-key.js';

/** The id of the run that a durable run creates for `step`. `scope` is the parent's `DurableWork.scope`. */
export function childRunId(scope: string, step: string, taskId: string): string {
  return submittedRunId(taskId, `child-${hashOf(`${scope} ${step}`)}`);
}

/** The id of the run that retries `run` from its failed step. It is derived, so that there is only one such run. */
export function stepRetryId({ executionId, createdMs, task }: RunRecord): string {
  return submittedRunId(task.id, `resumed-${hashOf(`${executionId} ${createdMs}`)}`);
}
