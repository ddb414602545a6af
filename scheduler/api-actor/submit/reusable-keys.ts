import type { KeyValue, Operation } from '../../../protocols/coordinator/index.js';
import { readStore, type Completed, type Transaction } from '../../../protocols/recipes/client/client.js';
import { transactTogether } from '../../../protocols/recipes/client/lanes.js';
import { clusterMs } from '../../clock/cluster-time-user.js';
import { expiringKeyIn, RETRY_WINDOW_MS, type ExpiringKey } from '../../store/expiring-key.js';
import { OLDEST_VERSION } from '../../model/cluster-versions.js';
import { familyIdOf } from '../../model/durable/durable-run.js';
import { dedupedRunId, isResubmissionId } from '../../model/run/ids.js';
import { doneKey, expiringKey, inboxKey, KEYS, openKey, runKey, successorKey } from '../../store/keys.js';
import { CANCEL_MESSAGE } from '../../store/inbox.js';
import { decodePlaced } from '../../store/places.js';
import { foundIn, isAbsent, isUnchanged, put } from '../../store/operations.js';
import { hasReusableKey } from '../../model/task.js';
import { latestCreatedMs } from '../../retention/remembered-key.js';
import { runIn } from '../../store/stored-run.js';
import type { RunRecord } from '../../model/run/records.js';
import { rejectionsOf, sharedReceiptsOf } from '../durable/signal-lines.js';
import { accept, createQueued, conflictReads, scheduleAllowing } from './create.js';
import type { ApiContext, ApiState } from '../state.js';
import type { CreateContinuation, KeyContinuation } from '../continuations.js';
import { askToRetry, rejectSubmission } from '../../requests/responses.js';

/** Creates the run of a submission, unless another run still holds its dedupe key. */
export function createUnlessKeyIsHeld(
  context: ApiContext,
  { store }: ApiState,
  submission: CreateContinuation,
  holderId?: string,
): void {
  const { execution, replyTo, triesLeft } = submission;
  // After a conflict, a run with an order key joins its line again.
  const { inOrder: _formerPlace, isKeyFree: _formerly, ...again } = submission;
  if (triesLeft === 0) return askToRetry(context, submission);
  const records = keysOf(execution).map((key): Operation => ({ kind: 'get', key }));
  const lookup: KeyContinuation = { kind: 'dedupe', replyTo, submission: { ...again, triesLeft: triesLeft - 1 } };
  const plainId = dedupedRunId(execution.task.id, execution.task.dedupeKey);
  const reads: Operation[] = [
    ...records,
    ...conflictReads(execution),
    { kind: 'get', key: openKey(plainId), keysOnly: true },
    { kind: 'get', key: doneKey(plainId), keysOnly: execution.task.dedupeForMs === undefined },
    { kind: 'get', key: successorKey(plainId) },
  ];
  reads.unshift(...receiptsToCheck(submission).map((key): Operation => ({ kind: 'get', key })));
  if (holderId === undefined) return readStore(context, store, reads, lookup);
  reads.push({ kind: 'get', key: openKey(holderId), keysOnly: true }, readCancellation(execution, holderId));
  readStore(context, store, reads, { ...lookup, holderId });
}

/** A cancelled durable run has a message in its inbox until it ends. A cancelled workflow says so in its record. */
function readCancellation({ task }: RunRecord, runId: string): Operation {
  return { kind: 'get', key: task.executor.kind === 'workflow' ? runKey(runId) : inboxKey(runId, CANCEL_MESSAGE) };
}

function isCancellation(entry: KeyValue | undefined): boolean {
  if (entry === undefined || !entry.key.startsWith(KEYS.runs)) return entry !== undefined;
  return decodePlaced(entry)?.value.execution.undo?.outcome === 'cancelled';
}

/** The conductor repeats a submission because no run has read its signal, so that is not a duplicate. */
export function receiptsToCheck({ submissionId, execution, signal }: CreateContinuation): readonly string[] {
  const receipts = isResubmissionId(submissionId) ? [] : sharedReceiptsOf(execution.task, signal);
  if (signal === undefined || receipts.length === 0) return [];
  // A rejection also leads to the run that gave it, and is repeated there.
  return [...receipts, ...rejectionsOf({ signal, addressedTo: familyIdOf(execution) })];
}

/**
 * Responds and returns true if the submission is a resent request, or repeats a signal.
 * @param knownId The run that the first copy of the request has created or joined.
 * @param receipts The entries under `receiptsToCheck`.
 */
export function acceptIfRepeated(
  context: ApiContext,
  state: ApiState,
  submission: CreateContinuation,
  knownId: string | undefined,
  receipts: readonly (KeyValue | undefined)[],
): boolean {
  const signalledId = expiringKeyIn(receipts.find(Boolean))?.executionId;
  // A resent request gets the response of its first copy, even if the signal has moved on to another run.
  if (knownId !== undefined) accept(context, state, submission, knownId, true);
  else if (signalledId !== undefined) accept(context, state, { ...submission, hasSignalled: true }, signalledId, true);
  return (knownId ?? signalledId) !== undefined;
}

export function keysOf({ executionId, task }: RunRecord): readonly [ofKey: string, ofSubmission: string] {
  return [expiringKey(dedupedRunId(task.id, task.dedupeKey)), expiringKey(executionId)];
}

export function keySettled(context: ApiContext, state: ApiState, settled: Completed<KeyContinuation>): void {
  const { continuation, results } = settled;
  const { submission, duplicateOf } = continuation;
  if (settled.kind !== 'done') return createUnlessKeyIsHeld(context, state, submission);
  const entries = results.map(foundIn);
  const receipts = entries.splice(0, receiptsToCheck(submission).length);
  const [key, noted, open, done, schedule, plainOpen, plainDone, plainRetry, openHolder, cancellation] = entries;
  const { executionId, task, createdMs } = submission.execution;
  const isReusable = hasReusableKey(task);
  const own = (open ?? done) && executionId;
  const known = duplicateOf ?? own ?? expiringKeyIn(isReusable ? noted : undefined)?.executionId;
  if (acceptIfRepeated(context, state, submission, known, receipts)) return;
  const last = expiringKeyIn(key ?? plainRetry);
  if (last?.whileOpen === true && last.executionId !== continuation.holderId) {
    return createUnlessKeyIsHeld(context, state, submission, last.executionId);
  }
  const isHeld = last?.whileOpen === true ? openHolder !== undefined : last !== undefined && createdMs < last.untilMs;
  // That run will not do the work, and a new one must not overlap its compensation. A signal starts the next run itself.
  if (isHeld && submission.signal === undefined && isCancellation(cancellation)) {
    const reason = `key: ${continuation.holderId} was cancelled, and holds this key while it compensates; submit again when it has ended`;
    return rejectSubmission(context, submission, reason);
  }
  const firstId = isHeld ? last?.executionId : plainHolder(state, submission.execution, plainOpen, plainDone);
  // A duplicate gets the retry that continues the holder, unless that record belongs to an earlier holder of the key.
  const isRetried = submission.signal === undefined && (plainRetry?.modRevision ?? 0) > (key?.modRevision ?? 0);
  const holderId = firstId !== undefined && isRetried ? expiringKeyIn(plainRetry)?.executionId : firstId;
  if (isReusable) return takeOrJoin(context, state, continuation, { key, schedule, holderId });
  if (holderId !== undefined) return accept(context, state, submission, holderId, true);
  const noSchedule = scheduleAllowing(submission, schedule);
  if (typeof noSchedule === 'string') return rejectSubmission(context, submission, noSchedule);
  const compare = [...noSchedule, isUnchanged(expiringKey(executionId), key?.modRevision ?? 0)];
  createQueued(context, state, { ...submission, isKeyFree: true, slotFrom: null }, { compare, then: [] });
}

/** A run that was submitted with the same key but no option for it holds the key while it is open, and for `dedupeForMs`. */
function plainHolder(
  { options }: ApiState,
  { task, createdMs }: RunRecord,
  open: KeyValue | undefined,
  done: KeyValue | undefined,
): string | undefined {
  if (open !== undefined) return dedupedRunId(task.id, task.dedupeKey);
  if (done === undefined || task.dedupeForMs === undefined) return undefined;
  const ended = runIn(done)?.value;
  return ended && createdMs < latestCreatedMs(ended, options) + task.dedupeForMs ? ended.executionId : undefined;
}

interface Found {
  readonly key: KeyValue | undefined;
  readonly schedule: KeyValue | undefined;
  /** The run that owns the dedupe key, or undefined if the key is free. */
  readonly holderId: string | undefined;
}

function takeOrJoin(context: ApiContext, state: ApiState, lookup: KeyContinuation, found: Found): void {
  const { key, schedule, holderId: duplicateOf } = found;
  const { submission } = lookup;
  const { executionId, task, createdMs, notBeforeMs } = submission.execution;
  const [ofKey, ofSubmission] = keysOf(submission.execution);
  const compare = [isUnchanged(ofKey, key?.modRevision ?? 0), isAbsent(ofSubmission)];
  if (duplicateOf !== undefined) {
    const note: ExpiringKey = { executionId: duplicateOf, untilMs: clusterMs(context, state) + RETRY_WINDOW_MS };
    const transaction: Transaction = { compare, then: [put(ofSubmission, note)], else: [] };
    return transactTogether(context, state.store, 'duplicates', transaction, { ...lookup, duplicateOf });
  }
  const noSchedule = scheduleAllowing(submission, schedule);
  if (typeof noSchedule === 'string') return rejectSubmission(context, submission, noSchedule);
  const taken: ExpiringKey =
    task.dedupeForMs === undefined
      ? { executionId, untilMs: notBeforeMs, whileOpen: true }
      : {
          executionId,
          untilMs: createdMs + task.dedupeForMs,
          ...(state.clusterVersion > OLDEST_VERSION && { isAddress: true }),
        };
  const ofPlainRun = openKey(dedupedRunId(task.id, task.dedupeKey));
  // The families of a workflow's steps derive from this field.
  const hasFamily = task.executor.kind === 'workflow' && state.clusterVersion > OLDEST_VERSION;
  const execution = { ...submission.execution, ...(hasFamily && { familyId: familyIdOf(submission.execution) }) };
  createQueued(
    context,
    state,
    { ...submission, execution },
    {
      compare: [...noSchedule, ...compare, ...[ofPlainRun, ...receiptsToCheck(submission)].map(isAbsent)],
      // A comparison does not see the writes of its own batch. Naming the key keeps that run's creation out of the batch.
      then: [put(ofKey, taken), { kind: 'get', key: ofPlainRun, keysOnly: true }],
    },
  );
}
