import type { KeyValue, Operation } from '../../../protocols/coordinator/index.js';
import { isUndoId, undoId } from '../../model/run/ids.js';
import type { RunRecord } from '../../model/run/records.js';
import { typedResult, whyNotKept, type TypedResult } from '../../model/values/value-types.js';
import { doneKey } from '../../store/keys.js';
import { runIn } from '../../store/stored-run.js';

/*
 * A workflow does not pass on a large result, but the step's own run has all of it. A step's `undo` function needs that
 * result, so the worker reads it before the attempt.
 */

/** If the run is the `undo` function of a step whose result was not passed on, returns the step's id. */
export function stepWithoutResult({ executionId, task: { executor }, stepsBefore }: RunRecord): string | undefined {
  if (stepsBefore === undefined || executor.kind !== 'function' || !isUndoId(executionId)) return undefined;
  const step = executionId.split('+').at(-2)!;
  const isOwn = executor.name.endsWith(undoId(`+${step}`));
  return isOwn && whyNotKept(stepsBefore[step]?.result ?? null) !== undefined ? step : undefined;
}

export function readStepResult(undo: RunRecord): readonly Operation[] {
  if (stepWithoutResult(undo) === undefined) return [];
  // In a retried workflow, the idempotency key names the run that executed the step.
  const id = undo.idempotencyKey ?? undo.executionId;
  return [{ kind: 'get', key: doneKey(id.slice(0, id.lastIndexOf('+'))) }];
}

export function stepResultIn(entry: KeyValue | undefined): TypedResult | undefined {
  const run = entry && runIn(entry)?.value;
  return run?.state === 'SUCCEEDED' ? typedResult(run.result, run.resultTypes) : undefined;
}

export function withStepResult(undo: RunRecord, result: TypedResult | undefined): RunRecord {
  const step = result && stepWithoutResult(undo);
  if (step === undefined) return undo;
  return { ...undo, stepsBefore: { ...undo.stepsBefore, [step]: { ...undo.stepsBefore![step]!, ...result } } };
}
