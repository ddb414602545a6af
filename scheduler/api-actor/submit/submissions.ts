import type { Settled } from '../../../protocols/recipes/client/client.js';
import { clusterMs } from '../../clock/cluster-time-user.js';
import { executionIdOf, hasReusableKey, type TaskDefinition } from '../../model/task.js';
import { newExecution } from '../../model/execution/execution.js';
import { foundIn } from '../../store/operations.js';
import { traceIn, versionForTrace, type TraceHeaders } from '../../model/execution/trace.js';
import {
  accept,
  createInOrder,
  createQueued,
  retryAmong,
  scheduleRemoval,
  takeDuplicates,
  validateSubmissionId,
} from './create.js';
import { askForSlots, countGiven } from '../../dispatcher/reservation/api-side.js';
import { isTaskBlocked, keepsBuffers, versionStatus } from '../version-gate.js';
import { debouncedRunSettled } from './debounce.js';
import { orderedWriteSettled } from './order-lines.js';
import { createUnlessKeyIsHeld } from './reusable-keys.js';
import type { ApiContext, ApiState } from '../state.js';
import { isRowRefused, rowConflicted } from './outbox.js';
import type { CreateContinuation, OutboxEpoch } from '../continuations.js';
import type { RequestOf } from '../../requests/messages.js';
import { askToRetry, fail, reject, rejectSubmission, type Submitter } from '../../requests/responses.js';
import { cancelUnstartedRuns } from '../schedules/unstarted-runs.js';
import { findDefinitionFault, validateInput } from '../../definitions/validate/validate-definition.js';
import { hasInputTypes, withoutBufferTypes } from '../../model/values/input-types.js';
import { isVersionKnown, withStorableInput } from '../../upgrade/cluster-version.js';
import { register } from '../schedules/register.js';
import { BATCH_MAX, isPlainCall, submissionsIn, type SubmitMany } from '../../requests/batch.js';
import { isSignalRefused } from '../durable/signals.js';
import { createIfRoom } from './capacity.js';
import { withExpandedInput } from '../../model/values/opaque.js';

/**
 * A new cluster raises its version within this time. Submissions with a trace context wait for the new version, because
 * the context would otherwise be dropped.
 */
const TRACE_WAIT_MS = 5_000;

export function submit(context: ApiContext, state: ApiState, request: RequestOf<'submit'>, row?: OutboxEpoch): void {
  const { submissionId, keepsSchedule, signal } = request;
  const submitter = {
    submissionId,
    replyTo: context.replyTo(),
    ...(keepsSchedule === true && { keepsSchedule }),
    ...(signal && { signal }),
  };
  const task = storableTask(context, state, request.task);
  const reason = validateSubmissionId(submissionId) ?? findDefinitionFault(task, context.calendar);
  if (reason !== undefined) return rejectSubmission(context, submitter, reason);
  if (!isReady(state)) return askToRetry(context, submitter);
  if (isTaskBlocked(context, state, submitter, task)) return;
  if (signal !== undefined && task.schedule.kind === 'cron')
    return rejectSubmission(context, submitter, 'signal: a schedule cannot be signalled; signal one of its runs');
  if (signal !== undefined && isSignalRefused(context, state, submitter, signal)) return;
  if (task.schedule.kind === 'cron') return register(context, state, submissionId, task);
  const trace = request.trace && traceIn(request.trace);
  const status = trace && versionStatus(context, state, versionForTrace(trace), TRACE_WAIT_MS);
  if (status === 'awaited') return askToRetry(context, submitter);
  // The trace context is dropped if older nodes in the cluster could not read it.
  submitRun(context, state, row ? { ...submitter, row } : submitter, task, status === 'reached' ? trace : undefined);
}

export function submitRow(context: ApiContext, state: ApiState, request: RequestOf<'submit-row'>): void {
  const { submissionId, task, outbox, epoch } = request;
  if (isRowRefused(context, state, request)) return;
  submit(context, state, { submissionId, task, keepsSchedule: true }, { outbox, epoch });
}

/** Handles each run like a `submit`, but validates the shared definition once. */
export function submitMany(context: ApiContext, state: ApiState, request: SubmitMany): void {
  const { runs, keepsSchedule } = request;
  const replyTo = context.replyTo();
  if (runs.length === 0 || runs.length > BATCH_MAX || !isPlainCall(request.task))
    return reject(context, { replyTo }, `submit-many takes 1 to ${BATCH_MAX} plain function calls; use submit instead`);
  const definitionError = findDefinitionFault(request.task, context.calendar);
  const responses = { missing: runs.length, others: [] };
  let isAllowed = false;
  submissionsIn(request).forEach(({ submissionId, task: given }, index) => {
    const task = storableTask(context, state, given);
    const inBatch = { index, responses };
    const submitter = keepsSchedule
      ? { submissionId, replyTo, inBatch, keepsSchedule }
      : { submissionId, replyTo, inBatch };
    const reason = validateSubmissionId(submissionId) ?? definitionError ?? validateInput(task);
    if (reason !== undefined) return rejectSubmission(context, submitter, reason);
    if (!isReady(state)) return askToRetry(context, submitter);
    if ((!isAllowed || hasInputTypes(task)) && isTaskBlocked(context, state, submitter, task)) return;
    isAllowed = true;
    submitRun(context, state, submitter, task, undefined);
  });
  askForSlots(context, state);
}

/** Converts the input to a form that all nodes can read. A schedule's definition is compared, so it is never opaque. */
function storableTask(context: ApiContext, state: ApiState, given: TaskDefinition): TaskDefinition {
  const mayBeOpaque = state.options.assigns && given.schedule.kind !== 'cron';
  const task = mayBeOpaque ? withStorableInput(state.store, given) : withExpandedInput(given);
  return hasInputTypes(task) && !keepsBuffers(context, state) ? withoutBufferTypes(task) : task;
}

function isReady({ epochMs, options, store }: ApiState): boolean {
  return epochMs !== null && (!options.assigns || isVersionKnown(store));
}

/**
 * Creates the run of a one-off task. If the task had a schedule, the same transaction removes it. So a late duplicate
 * of this request cannot remove a newer schedule.
 */
function submitRun(
  context: ApiContext,
  state: ApiState,
  submitter: Submitter & Pick<CreateContinuation, 'keepsSchedule' | 'row' | 'signal'>,
  task: TaskDefinition,
  trace: TraceHeaders | undefined,
): void {
  const executionId = executionIdOf(task, submitter.submissionId);
  const createdMs = clusterMs(context, state);
  const delayMs = task.schedule.kind === 'delay' ? task.schedule.delayMs : (task.debounceMs ?? 0);
  const notBeforeMs = createdMs + delayMs;
  const created = newExecution({ executionId, task, generation: 0, nominalMs: 0, createdMs, notBeforeMs });
  const execution = trace === undefined ? created : { ...created, trace };
  const submission: CreateContinuation = { kind: 'create', execution, triesLeft: 10, slotFrom: null, ...submitter };
  createIfRoom(context, state, submission);
}

/** Handles the result of a submission's write, and applies it to the duplicates that were waiting for that write. */
export function submissionSettled(context: ApiContext, state: ApiState, settled: Settled<CreateContinuation>): void {
  const { continuation: submission } = settled;
  if (settled.kind === 'done' && submission.stopped) cancelUnstartedRuns(context, state, submission.stopped, null);
  state.intake.hasWritten ||= settled.kind !== 'failed';
  countGiven(context, state, submission, settled);
  if (submission.isDebounced && !debouncedRunSettled(context, state, settled)) return;
  if (submission.inOrder) {
    const { isSettled, next } = orderedWriteSettled(context, state, settled);
    if (isSettled) finishSubmission(context, state, submission, settled);
    return createInOrder(context, state, next);
  }
  const duplicates = takeDuplicates(state, submission);
  finishSubmission(context, state, submission, settled);
  for (const duplicate of duplicates) {
    if (settled.kind === 'done') accept(context, state, duplicate, submission.execution.executionId, true);
    else finishSubmission(context, state, duplicate, settled);
  }
}

/**
 * Accepts the submission if its run was created or already exists. Otherwise the task has a schedule, or another
 * submission has taken its dedupe key, and the write is tried again.
 */
function finishSubmission(
  context: ApiContext,
  state: ApiState,
  submission: CreateContinuation,
  settled: Settled,
): void {
  if (settled.kind === 'failed') return fail(context, submission, settled);
  if (submission.refusal !== undefined)
    return rejectSubmission(context, submission, submission.refusal, { isOverQuota: true });
  const isDone = settled.kind === 'done';
  const { execution, triesLeft } = submission;
  const [open, done, schedule] = settled.results.map(foundIn);
  const retryId = isDone || (open ?? done) ? undefined : retryAmong(execution, settled.results);
  const hasRun = (open ?? done ?? retryId) !== undefined;
  if (!isDone && submission.row) return rowConflicted(context, state, submission, submission.row, hasRun);
  if (isDone || hasRun) return accept(context, state, submission, retryId ?? execution.executionId, !isDone);
  if (hasReusableKey(execution.task)) return createUnlessKeyIsHeld(context, state, submission);
  const ending = scheduleRemoval(context, state, submission, schedule);
  // The planner is still applying the previous schedule change, or this write has conflicted too often.
  if (triesLeft === 0 || ending === undefined) return askToRetry(context, submission);
  const { inOrder: _formerPlace, ...again } = submission;
  createQueued(context, state, { ...again, triesLeft: triesLeft - 1, slotFrom: null }, ending);
}
