import type { TaskDefinition } from '../../../scheduler/index.js';
import { isUndoId, taskIdOf, undoId } from '../../../scheduler/model/index.js';
import { CLOCK_SLACK_MS, type LoggedRun } from '../run-log.js';
import { ancestryOf } from '../workflows/ancestry.js';

/**
 * The states that a run may end in after a successful cancellation. The manual has three exceptions to CANCELLED, all for
 * sagas:
 *
 * - A compensation has failed permanently. The run must be FAILED.
 * - A compensated step has outlasted `abortGraceMs`. The run is FAILED if the worker has lived to report that.
 * - Every step has finished, and the last one has no `undo`. The run succeeds if it learns of that in time.
 *
 * @param parts The runs of the workflow's steps and compensations.
 */
export function statesAfterCancellation(
  parts: readonly LoggedRun[],
  tasks: ReadonlyMap<string, TaskDefinition>,
  abortGraceMs = Infinity,
): readonly string[] {
  const undos = parts.filter(({ executionId }) => isUndoId(executionId));
  if (undos.some((undo) => ['FAILED', 'CANCELLED'].includes(stateOf(undo)))) return ['FAILED'];
  const hasOutlasted = ({ executionId, works }: LoggedRun): boolean =>
    undos.some((undo) => undo.executionId === undoId(executionId)) &&
    works.some(({ abortedMs = Infinity, endedMs }) => endedMs - abortedMs >= abortGraceMs - CLOCK_SLACK_MS);
  if (parts.some(hasOutlasted)) return ['CANCELLED', 'FAILED'];
  return undos.length === 0 && isPastReturn(parts, tasks) ? ['CANCELLED', 'SUCCEEDED'] : ['CANCELLED'];
}

function stateOf({ states }: LoggedRun): string {
  return states.at(-1)?.state ?? '';
}

/** Whether all steps of a saga have finished, and one that no step follows has no `undo`. */
function isPastReturn(steps: readonly LoggedRun[], tasks: ReadonlyMap<string, TaskDefinition>): boolean {
  const hasFinished = (step: LoggedRun): boolean =>
    stateOf(step) === 'SUCCEEDED' || step.works.at(-1)?.result?.ok === true;
  const paths = steps.map(({ executionId }) => ancestryOf(tasks, { executionId, taskId: taskIdOf(executionId) }));
  const followed = new Set(
    paths.flat().flatMap(({ step, workflowId }) => step.after.map((id) => `${workflowId}+${id}`)),
  );
  const hasUndo = (path: (typeof paths)[number]): boolean => path.at(-1)?.step.undo !== undefined;
  const endsForGood = paths.some((path) => !hasUndo(path) && path.every(({ stepId }) => !followed.has(stepId)));
  return steps.every(hasFinished) && paths.some(hasUndo) && endsForGood;
}
