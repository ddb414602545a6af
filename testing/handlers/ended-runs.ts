import {
  allSteps,
  findNotKept,
  LIMITS,
  stepsIn,
  storedValue,
  whyNotKept,
  type StoredValue,
  type RunRecord,
} from '../../scheduler/model/index.js';
import { resultOf } from '../../tasks/runs.js';
import { encodeValue } from '../../service/values/encode.js';
import type { RunEnded } from './observations.js';

/** A workflow's result holds the results of its steps. */
const RESULT_DEPTH_MAX = 2 * LIMITS.storedDepth;

/** Describes a finished run for the user's check. */
export function runEnded(run: RunRecord): RunEnded {
  const { executionId: runId, task, state, undo, history } = run;
  const input = inputOf(run);
  const isKept = (run.steps?.map(({ result }) => findNotKept(result)) ?? [whyNotKept(run.result)]).every(
    (reason) => reason === undefined,
  );
  return {
    type: 'run-ended',
    runId,
    task: task.id,
    state,
    ...(input !== undefined && { input }),
    ...(state === 'SUCCEEDED' &&
      isKept && {
        result: encodeValue(resultOf(run), 'result', RESULT_DEPTH_MAX, { bytesMax: Infinity }),
      }),
    ...(undo !== undefined && undo.state !== 'UNDOING' && { undo: undo.state }),
    attempts: history,
  };
}

/** A workflow stores its input in each of its steps. */
function inputOf({ task }: RunRecord): StoredValue | undefined {
  for (const { executor } of [task, ...allSteps(stepsIn(task))]) {
    if (executor.kind === 'function') return storedValue(executor.input, executor.inputTypes);
  }
  return undefined;
}
