import type { Settled } from '../../../protocols/recipes/client/client.js';
import { clusterMs } from '../../clock/cluster-time-user.js';
import { runIdOfSubmission, hasReusableKey, type TaskDefinition } from '../../model/task.js';
import { markedAsDurable, withStableKeys } from '../../model/durable/durable-run.js';
import { newRun } from '../../model/run/run.js';
import { keysAreFull } from '../../retention/key-space.js';
import { expiringKey, KEYS } from '../../store/keys.js';
import { foundIn } from '../../store/operations.js';
import { traceIn, type TraceHeaders } from '../../model/run/trace.js';
import {
  accept,
  createInOrder,
  createQueued,
  retryAmong,
  rivalKeys,
  validateSubmissionId,
  scheduleAllowing,
} from './create.js';
import { askForSlots, countGiven } from '../../dispatcher/reservation/api-side.js';
import { validateDispatcherFields } from '../needs-dispatcher.js';
import {
  knowsHandlers,
  mayHaveReader,
  validateDeclaredKind,
  validateDeclaredOrder,
  withDeclaredOptions,
} from '../workers.js';
import { debouncedRunSettled } from './debounce.js';
import { orderedWriteSettled } from './order-lines.js';
import { createUnlessKeyIsHeld } from './reusable-keys.js';
import type { ApiContext, ApiState } from '../state.js';
import { isRowRefused, rowConflicted } from './outbox.js';
import type { CreateContinuation, OutboxEpoch } from '../continuations.js';
import type { RequestOf } from '../../requests/messages.js';
import { askToRetry, fail, reject, rejectSubmission, type Submitter } from '../../requests/responses.js';
import { findDefinitionFault, validateInput } from '../../definitions/validate/validate-definition.js';
import { register } from '../schedules/register.js';
import { BATCH_MAX, isPlainCall, submissionsIn, type SubmitMany } from '../../requests/batch.js';
import { isSignalRefused } from '../durable/signals.js';
import { createIfRoom } from './capacity.js';
import { withExpandedInput, withOpaqueInput } from '../../model/values/opaque.js';

/** Starts a submission on its way through the stages in `stages.ts`. */
export function submit(context: ApiContext, state: ApiState, request: RequestOf<'submit'>, row?: OutboxEpoch): void {
  const { submissionId, keepsSchedule, signal } = request;
  const submitter = {
    submissionId,
    replyTo: context.replyTo(),
    ...(keepsSchedule === true && { keepsSchedule }),
    ...(signal && { signal }),
  };
  const task = storableTask(state, withDeclaredOptions(state, request.task));
  const reason =
    validateSubmissionId(submissionId) ??
    findDefinitionFault(task, context.calendar) ??
    validateDeclaredKind(state, task) ??
    validateDeclaredOrder(state, task) ??
    validateDispatcherFields(state, task);
  if (reason !== undefined) return rejectSubmission(context, submitter, reason);
  if (state.epochMs === null || !knowsHandlers(state)) return askToRetry(context, submitter);
  if (signal !== undefined && task.schedule.kind === 'cron')
    return rejectSubmission(context, submitter, 'signal: a schedule cannot be signalled; signal one of its runs');
  if (signal !== undefined && isSignalRefused(context, state, submitter, signal)) return;
  if (task.schedule.kind === 'cron') return register(context, state, submitter, task);
  submitRun(context, state, row ? { ...submitter, row } : submitter, task, request.trace && traceIn(request.trace));
}

export function submitRow(context: ApiContext, state: ApiState, request: RequestOf<'submit-row'>): void {
  const { submissionId, task, outbox, epoch } = request;
  if (isRowRefused(context, state, { ...request, task: withDeclaredOptions(state, task) })) return;
  submit(context, state, { submissionId, task, keepsSchedule: true }, { outbox, epoch });
}

/** Handles each run like a `submit`, but validates the shared definition once. */
export function submitMany(context: ApiContext, state: ApiState, request: SubmitMany): void {
  const { runs, keepsSchedule } = request;
  const replyTo = context.replyTo();
  if (runs.length === 0 || runs.length > BATCH_MAX || !isPlainCall(request.task))
    return reject(context, { replyTo }, `submit-many takes 1 to ${BATCH_MAX} plain function calls; use submit instead`);
  const complete = withDeclaredOptions(state, request.task);
  const definitionError =
    findDefinitionFault(complete, context.calendar) ??
    validateDeclaredKind(state, complete) ??
    validateDispatcherFields(state, complete);
  const hasOtherIds = hasReusableKey(complete) !== hasReusableKey(request.task);
  const responses = { missing: runs.length, hasOtherIds, others: [] };
  submissionsIn(request).forEach(({ submissionId, task: given }, index) => {
    const task = storableTask(state, withDeclaredOptions(state, given));
    const inBatch = { index, responses };
    const submitter = keepsSchedule
      ? { submissionId, replyTo, inBatch, keepsSchedule }
      : { submissionId, replyTo, inBatch };
    const reason = validateSubmissionId(submissionId) ?? definitionError ?? validateInput(task);
    if (reason !== undefined) return rejectSubmission(context, submitter, reason);
    if (state.epochMs === null || !knowsHandlers(state)) return askToRetry(context, submitter);
    submitRun(context, state, submitter, task, undefined);
  });
  askForSlots(context, state);
}

/** A dispatcher's runs carry their input as an opaque value. A schedule's definition is compared, so it never does. */
function storableTask({ options }: ApiState, task: TaskDefinition): TaskDefinition {
  return options.assigns && task.schedule.kind !== 'cron' ? withOpaqueInput(task) : withExpandedInput(task);
}

function submitRun(
  context: ApiContext,
  state: ApiState,
  submitter: Submitter & Pick<CreateContinuation, 'keepsSchedule' | 'row' | 'signal'>,
  task: TaskDefinition,
  trace: TraceHeaders | undefined,
): void {
  const executionId = runIdOfSubmission(task, submitter.submissionId);
  const createdMs = clusterMs(context, state);
  const delayMs = task.schedule.kind === 'delay' ? task.schedule.delayMs : (task.debounceMs ?? 0);
  const notBeforeMs = createdMs + delayMs;
  const created = withStableKeys(newRun({ executionId, task, generation: 0, nominalMs: 0, createdMs, notBeforeMs }));
  const hasSignal = submitter.signal !== undefined;
  const run = hasSignal ? markedAsDurable(created) : created;
  const execution = trace === undefined ? run : { ...run, trace };
  const submission: CreateContinuation = { kind: 'create', execution, triesLeft: 10, slotFrom: null, ...submitter };
  if (!hasSignal || mayHaveReader(context, state, submission, created)) createIfRoom(context, state, submission);
}

/** Handles the result of a submission's write. */
export function submissionSettled(context: ApiContext, state: ApiState, settled: Settled<CreateContinuation>): void {
  const { continuation: submission } = settled;
  state.intake.hasWritten ||= settled.kind !== 'failed';
  countGiven(context, state, submission, settled);
  if (submission.isDebounced && !debouncedRunSettled(context, state, settled)) return;
  if (submission.inOrder) {
    const { isSettled, next } = orderedWriteSettled(context, state, settled);
    if (isSettled) finishSubmission(context, state, submission, settled);
    return createInOrder(context, state, next);
  }
  finishSubmission(context, state, submission, settled);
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
  const { execution: run, triesLeft } = submission;
  const [open, done, schedule] = settled.results.map(foundIn);
  const hasRival =
    !isDone && rivalKeys(submission).some((key) => settled.results.some((one) => foundIn(one)?.key === key));
  if (hasRival) return accept(context, state, submission, submission.rivalId!, true);
  // A duplicate gets the retry that continues its run. A signal finds its own way there, past the earlier signal keys.
  const retryId = isDone || (open ?? (submission.signal && done)) ? undefined : retryAmong(run, settled.results);
  const hasRun = (open ?? done ?? retryId) !== undefined;
  const keysFull =
    isDone || hasRun ? undefined : settled.results.map(foundIn).find((one) => one?.key === KEYS.keysFull);
  if (keysFull !== undefined) return rejectSubmission(context, submission, keysAreFull(keysFull));
  if (!isDone && submission.row) return rowConflicted(context, state, submission, submission.row, hasRun);
  if (isDone || hasRun) return accept(context, state, submission, retryId ?? run.executionId, !isDone);
  const isKeyTaken = settled.results.some((result) => foundIn(result)?.key === expiringKey(run.executionId));
  // A key that was found free may have been taken since.
  if (isKeyTaken || submission.isKeyFree === true || hasReusableKey(run.task))
    return createUnlessKeyIsHeld(context, state, submission);
  const compare = scheduleAllowing(submission, schedule);
  if (typeof compare === 'string') return rejectSubmission(context, submission, compare);
  if (triesLeft === 0) return askToRetry(context, submission);
  const { inOrder: _formerPlace, ...again } = submission;
  createQueued(context, state, { ...again, triesLeft: triesLeft - 1, slotFrom: null }, { compare, then: [] });
}
