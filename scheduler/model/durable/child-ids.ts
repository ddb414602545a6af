import { submittedExecutionId } from '../execution/ids.js';
import type { Execution } from '../execution/records.js';
import { hashOf } from '../user-key.js';

/** The id of the run that a durable run creates for `step`. `scope` is the parent's `DurableWork.scope`. */
export function childRunId(scope: string, step: string, taskId: string): string {
  return submittedExecutionId(taskId, `child-${hashOf(`${scope} ${step}`)}`);
}

/** The id of the run that retries `run` from its failed step. It is derived, so that there is only one such run. */
export function stepRetryId({ executionId, createdMs, task }: Execution): string {
  return submittedExecutionId(task.id, `resumed-${hashOf(`${executionId} ${createdMs}`)}`);
}
