import { submittedExecutionId } from '../execution/ids.js';
import { hashOf } from '../user-key.js';

/** The id of the run that a durable run creates for `step`. `scope` is the parent's `DurableWork.scope`. */
export function childRunId(scope: string, step: string, taskId: string): string {
  return submittedExecutionId(taskId, `child-${hashOf(`${scope} ${step}`)}`);
}
