import type { KeyValue, Operation, OperationResult } from '../../protocols/coordinator/index.js';
import { readStore, type Transaction } from '../../protocols/recipes/client/client.js';
import { transactTogether } from '../../protocols/recipes/client/lanes.js';
import { clusterMs } from '../clock/cluster-time-user.js';
import { expiringKeyIn, type ExpiringKey } from '../store/expiring-key.js';
import { dedupedExecutionId, expiringKey } from '../store/keys.js';
import { foundIn, isAbsent, isUnchanged, put } from '../store/operations.js';
import type { Execution } from '../store/records.js';
import { accept, endingOfSchedule } from './accepting.js';
import { answerFailure, type Asked } from './answers.js';
import { create, readingsFor } from './creating.js';
import type { ApiContext, ApiState, SubmissionPurpose } from './messages.js';

/*
 * A dedupe key with a time to live makes one execution after the other. They cannot share an id, or guards would take the
 * effect of the second for a repetition. So each is named after its submission, and the key is a record that points to it.
 */

export type KeyPurpose = Asked & {
  readonly kind: 'dedupe';
  readonly submission: SubmissionPurpose;
  /** The execution of which it is being noted as a duplicate; absent while the key is read. */
  readonly duplicateOf?: string;
};

/** So long a duplicate stays one when it is sent again for want of an answer, even if its key has expired meanwhile. */
const REPEATED_WITHIN_MS = 120_000;

/** Creates the execution of a submission, unless its key still stands for another. */
export function createUnlessHeld(context: ApiContext, { store }: ApiState, submission: SubmissionPurpose): void {
  const { execution, replyTo, triesLeft } = submission;
  if (triesLeft === 0) return answerFailure(context, submission, 'unavailable', false);
  const records = keysOf(execution).map((key): Operation => ({ kind: 'get', key }));
  const purpose: KeyPurpose = { kind: 'dedupe', replyTo, submission: { ...submission, triesLeft: triesLeft - 1 } };
  readStore(context, store, [...records, ...readingsFor(execution)], purpose);
}

function keysOf({ executionId, task }: Execution): readonly [ofKey: string, ofSubmission: string] {
  return [expiringKey(dedupedExecutionId(task.id, task.dedupeKey)), expiringKey(executionId)];
}

export function keySettled(
  context: ApiContext,
  state: ApiState,
  purpose: KeyPurpose,
  isDone: boolean,
  results: readonly OperationResult[],
): void {
  const { submission, duplicateOf } = purpose;
  if (!isDone) return createUnlessHeld(context, state, submission);
  const [key, noted, open, done, schedule] = results.map(foundIn);
  const own = (open ?? done) && submission.execution.executionId;
  const known = duplicateOf ?? own ?? expiringKeyIn(noted)?.executionId;
  if (known !== undefined) accept(context, submission, known, true);
  else takeOrJoin(context, state, purpose, key, schedule);
}

function takeOrJoin(
  context: ApiContext,
  state: ApiState,
  purpose: KeyPurpose,
  key: KeyValue | undefined,
  schedule: KeyValue | undefined,
): void {
  const { submission } = purpose;
  const { executionId, task, createdMs } = submission.execution;
  const [ofKey, ofSubmission] = keysOf(submission.execution);
  const compare = [isUnchanged(ofKey, key?.modRevision ?? 0), isAbsent(ofSubmission)];
  const holder = expiringKeyIn(key);
  if (holder !== undefined && createdMs < holder.untilMs) {
    const note: ExpiringKey = { ...holder, untilMs: clusterMs(context, state) + REPEATED_WITHIN_MS };
    const transaction: Transaction = { compare, then: [put(ofSubmission, note)], else: [] };
    return transactTogether(context, state.store, 'duplicates', transaction, {
      ...purpose,
      duplicateOf: holder.executionId,
    });
  }
  const ending = endingOfSchedule(submission, schedule, clusterMs(context, state));
  if (ending === undefined) return answerFailure(context, submission, 'unavailable', false);
  const taken: ExpiringKey = { executionId, untilMs: createdMs + (task.dedupeForMs ?? 0) };
  create(context, state, submission, {
    compare: [...ending.compare, ...compare],
    then: [...ending.then, put(ofKey, taken)],
  });
}
