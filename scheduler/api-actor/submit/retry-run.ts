import { readStore, type Completed } from '../../../protocols/recipes/client/client.js';
import { clusterMs } from '../../clock/cluster-time-user.js';
import { findDefinitionFault } from '../../definitions/validate/validate-definition.js';
import { familyIdOf, firstRunIdOf, scopeOf, stepRetryId } from '../../model/durable/durable-run.js';
import { OLDEST_VERSION } from '../../model/cluster-versions.js';
import { hasKeptEffects, isRememberedKey, newRun } from '../../model/run/run.js';
import { submittedRunId } from '../../model/run/ids.js';
import { foundIn, readRun } from '../../store/operations.js';
import type { RunRecord } from '../../model/run/records.js';
import { runIn } from '../../store/stored-run.js';
import { planWorkflow } from '../../workflows/retry.js';
import {
  correctedTask,
  freshRetryId,
  hasUsedKey,
  resumedCompensationId,
  resumesCompensation,
  retryDueMs,
  startsAfresh,
  whyInvalid,
  whyRefused,
} from '../../retries/index.js';
import { findForgottenStep, stepsToUndo } from '../../workflows/compensation.js';
import { createSuccessor } from '../durable/retry-from-step.js';
import type { ApiContext, ApiState } from '../state.js';
import type { RequestOf } from '../../requests/messages.js';
import { callerOf, rejectSubmission, respond } from '../../requests/responses.js';
import { validateDispatcherFields } from '../needs-dispatcher.js';
import { validateDeclaredGraph } from '../workers.js';
import { validateSubmissionId } from './create.js';
import type { RetryContinuation } from '../continuations.js';
import { createManualRun } from './capacity.js';
import { attachInput, inputAmong, readInput } from '../../store/inputs.js';

/**
 * Retries a finished run as a new run, which continues the old one unless it `startsAfresh`. If a compensation has
 * failed, the new run only resumes the compensation.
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
  const task = correctedTask(run, query);
  const isFresh = startsAfresh(run, query);
  const reason =
    whyInvalid(run, query) ??
    findDefinitionFault({ ...task, schedule: { kind: 'now' } }, context.calendar) ??
    (resumesCompensation(run) ? undefined : validateDeclaredGraph(state, task));
  if (reason !== undefined) return refuse(reason);
  const nextId = isFresh ? submittedRunId(task.id, submissionId) : (resumedCompensationId(run) ?? stepRetryId(run));
  if (run.task.durable === true && !isFresh && query.hasJournal !== true)
    return respond(context, request, { type: 'journal-needed', run, retryId: nextId });
  const { nominalMs, generation, trace, failure, defaults, past } = run;
  const createdMs = clusterMs(context, state);
  const notBeforeMs = retryDueMs(run, createdMs);
  const next = newRun({ executionId: nextId, task, generation, nominalMs, createdMs, notBeforeMs });
  const retry = isFresh ? next : continuing(next, run, query);
  if (typeof retry === 'string') return refuse(retry);
  const owesUndo = !isFresh && task.durable === true && hasKeptEffects(run) && state.clusterVersion !== OLDEST_VERSION;
  const execution = {
    ...retry,
    ...(trace && { trace }),
    ...(failure && { failure }),
    ...(defaults && !isFresh && { defaults }),
    ...(past && !isFresh && { past }),
    ...(owesUndo && { owesUndo }),
    ...(state.clusterVersion !== OLDEST_VERSION && { familyId: familyIdOf(run) }),
  };
  const caller = { submissionId, replyTo: request.replyTo, rivalId: isFresh ? stepRetryId(run) : freshRetryId(run) };
  const isConfirmed = query.fresh === true || query.keepOthers === true;
  if (state.options.assigns && !resumesCompensation(run))
    createSuccessor(context, state, { ...caller, isConfirmed }, run, execution);
  else createManualRun(context, state, caller, execution);
}

export const NO_FINISHED_RUN =
  'no finished run has this id, or its history has been deleted; pass a run id, not a task id';

/** Gives `next` the progress and the idempotency keys of `run`. Returns a reason if that is not safe. */
function continuing(next: RunRecord, run: RunRecord, query: RequestOf<'retry-run'>): RunRecord | string {
  const { task, undo, steps = [], executionId, retryOf = executionId } = run;
  if (task.executor.kind !== 'workflow') {
    if (task.durable !== true) return { ...next, ...(hasUsedKey(run) && { retryOf }) };
    if (resumesCompensation(run)) return resumedJournal(next, run);
    // The request can have the same input with values for its placeholders.
    return { ...next, task: { ...task, executor: next.task.executor }, retryOf: firstRunIdOf(run) };
  }
  if (undo?.state === 'UNDO_FAILED') {
    const left = findForgottenStep(run, next.task);
    if (left !== undefined)
      return `step ${left} still has to be compensated, but the definition of ${task.id} no longer has an undo for it`;
    return { ...next, retryOf, steps: stepsToUndo(steps), undo: { ...undo, state: 'UNDOING' } };
  }
  const plan = planWorkflow(run, next.task, query);
  return whyRefused(plan.steps, query) ?? { ...next, ...plan.start };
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
