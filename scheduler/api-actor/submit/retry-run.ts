import { readStore, type Completed } from '../../../protocols/recipes/client/client.js';
import { clusterMs } from '../../clock/cluster-time-user.js';
import { findDefinitionFault } from '../../definitions/validate/validate-definition.js';
import type { TaskDefinition } from '../../model/task.js';
import { functionCall } from '../../model/values/opaque.js';
import { isRememberedKey } from '../../retention/remembered-key.js';
import { scopeOf } from '../../model/durable/durable-run.js';
import { newRun } from '../../model/run/run.js';
import { rootRunIdOf, submittedRunId } from '../../model/run/ids.js';
import { foundIn, readRun } from '../../store/operations.js';
import type { RunRecord } from '../../model/run/records.js';
import { runIn } from '../../store/stored-run.js';
import { stepsToRetry } from '../../workflows/retry.js';
import { findForgottenStep, stepsToUndo } from '../../workflows/compensation.js';
import { retryFromFailedStep } from '../durable/retry-from-step.js';
import type { ApiContext, ApiState } from '../state.js';
import { storedValue } from '../../model/values/value-types.js';
import type { RequestOf } from '../../requests/messages.js';
import { callerOf, rejectSubmission, respond } from '../../requests/responses.js';
import { validateDispatcherFields } from '../needs-dispatcher.js';
import { validateSubmissionId } from './create.js';
import type { RetryContinuation } from '../continuations.js';
import { resumedCompensationId, resumesCompensation } from '../../workflows/resumed-compensation.js';
import { createManualRun } from './capacity.js';
import { attachInput, inputAmong, readInput } from '../../store/inputs.js';

/**
 * Retries a finished run as a new run. A workflow keeps its completed steps. A durable function starts again with an
 * empty journal. If the compensation of either has failed, the new run only resumes the compensation.
 */
export function retryRun(context: ApiContext, state: ApiState, request: RequestOf<'retry-run'>): void {
  const { executionId, submissionId, task } = request;
  const submitter = { submissionId, ...callerOf(context) };
  const reason = validateSubmissionId(submissionId);
  if (reason !== undefined) return respond(context, submitter, { type: 'rejected', submissionId, reason });
  const unsupported = task && validateDispatcherFields(state, task);
  if (unsupported !== undefined) return rejectSubmission(context, submitter, unsupported);
  readStore(context, state.store, [...readRun(executionId), readInput(executionId)], {
    kind: 'retry-read',
    query: request,
    ...submitter,
  });
}

export function retrySettled(context: ApiContext, state: ApiState, settled: Completed<RetryContinuation>): void {
  const { continuation: request } = settled;
  const { query } = request;
  const { executionId, submissionId } = query;
  const refuse = (reason: string): void => respond(context, request, { type: 'not-retried', executionId, reason });
  const done = settled.results.map(foundIn)[1];
  const record = done && runIn(done)?.value;
  const stored = record && attachInput(record, inputAmong(settled.results));
  const run = stored === undefined || isRememberedKey(stored) ? query.archived : stored;
  if (run === undefined) return refuse(NO_FINISHED_RUN);
  if (query.fromFailedStep === true && run.task.executor.kind !== 'workflow')
    return retryFromFailedStep(context, state, request, run);
  const resumesJournal = run.task.durable === true && resumesCompensation(run);
  const task = correctedTask(run, query);
  const reason =
    validateRequest(run, task, query) ?? findDefinitionFault({ ...task, schedule: { kind: 'now' } }, context.calendar);
  if (reason !== undefined) return refuse(reason);
  const { nominalMs, generation } = run;
  const createdMs = clusterMs(context, state);
  const times = { nominalMs, createdMs, notBeforeMs: createdMs };
  const nextId = resumedCompensationId(run) ?? submittedRunId(task.id, submissionId);
  if (resumesJournal && query.hasJournal !== true)
    return respond(context, request, { type: 'journal-needed', run, retryId: nextId });
  const next = newRun({ executionId: nextId, task, generation, ...times });
  let retry = resumesJournal ? resumedJournal(next, run) : next;
  if (task.executor.kind === 'workflow') retry = resumedWorkflow(next, run);
  const { trace, failure } = run;
  createManualRun(context, state, request, { ...retry, ...(trace && { trace }), ...(failure && { failure }) });
}

export const NO_FINISHED_RUN =
  'no finished run has this id, or its history has been deleted; pass a run id, not a task id';

function correctedTask(run: RunRecord, request: RequestOf<'retry-run'>): TaskDefinition {
  const { task: corrected = run.task, input, inputTypes } = request;
  const { executor } = corrected;
  const task = { ...corrected, schedule: run.task.schedule };
  if (input === undefined || executor.kind !== 'function') return task;
  return { ...task, executor: functionCall(executor.name, storedValue(input, inputTypes)) };
}

function resumedWorkflow(next: RunRecord, { task, undo, steps = [] }: RunRecord): RunRecord {
  return undo?.state === 'UNDO_FAILED'
    ? { ...next, steps: stepsToUndo(steps), undo: { ...undo, state: 'UNDOING' } }
    : { ...next, steps: stepsToRetry(next.task, steps, task) };
}

/** The replay that finds the compensations needs the same function and input as the failed run. */
function resumedJournal(next: RunRecord, run: RunRecord): RunRecord {
  const { executionId, createdMs, undo, resumes, task } = run;
  return {
    ...next,
    task: { ...next.task, executor: task.executor, durable: true },
    ...(run.retryOf !== undefined && { retryOf: run.retryOf }),
    resumes: (undo === undefined && resumes) || { executionId, createdMs, scope: scopeOf(run) },
  };
}

function validateRequest(run: RunRecord, task: TaskDefinition, { input }: RequestOf<'retry-run'>): string | undefined {
  const isWorkflow = run.task.executor.kind === 'workflow';
  if (run.stepsBefore !== undefined)
    return `it is a workflow step; retry its workflow run, ${rootRunIdOf(run.executionId)}`;
  if (isWorkflow && run.state === 'SUCCEEDED') return 'it has succeeded, so there is nothing to retry';
  if (task.id !== run.task.id || isWorkflow !== (task.executor.kind === 'workflow'))
    return `the definition of ${task.id} must have the same id and kind (task or workflow) as the run's task, ${run.task.id}`;
  if (input !== undefined && task.executor.kind !== 'function') {
    return 'only a function takes an input; pass a corrected definition instead';
  }
  const withOwnInput = task.rollout?.versions.find(
    ({ executor }) => executor.kind !== 'function' || executor.input !== null,
  );
  if (input !== undefined && withOwnInput !== undefined) {
    return `version ${withOwnInput.name} would not get this input; pass a corrected definition instead`;
  }
  if (!resumesCompensation(run)) return undefined;
  if (!isWorkflow)
    return input === undefined
      ? undefined
      : 'a retry only resumes the compensation of this run; retry it without an input';
  const left = findForgottenStep(run, task);
  return left === undefined
    ? undefined
    : `step ${left} still has to be compensated, but the definition of ${task.id} no longer has an undo for it`;
}
