import type { KeyValue, Operation } from '../../../protocols/coordinator/index.js';
import { readStore, type Completed, type Transaction } from '../../../protocols/recipes/client/client.js';
import { transactTogether } from '../../../protocols/recipes/client/lanes.js';
import { clusterMs } from '../../clock/cluster-time-user.js';
import { expiringKeyIn, RETRY_WINDOW_MS, type ExpiringKey } from '../../store/expiring-key.js';
import { dedupedRunId } from '../../model/run/ids.js';
import { expiringKey, openKey } from '../../store/keys.js';
import { foundIn, isAbsent, isUnchanged, put } from '../../store/operations.js';
import type { RunRecord } from '../../model/run/records.js';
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
  const { inOrder: _formerPlace, ...again } = submission;
  if (triesLeft === 0) return askToRetry(context, submission);
  const records = keysOf(execution).map((key): Operation => ({ kind: 'get', key }));
  const lookup: KeyContinuation = { kind: 'dedupe', replyTo, submission: { ...again, triesLeft: triesLeft - 1 } };
  const reads = [...records, ...conflictReads(execution)];
  if (holderId === undefined) return readStore(context, store, reads, lookup);
  reads.push({ kind: 'get', key: openKey(holderId), keysOnly: true });
  readStore(context, store, reads, { ...lookup, holderId });
}

export function keysOf({ executionId, task }: RunRecord): readonly [ofKey: string, ofSubmission: string] {
  return [expiringKey(dedupedRunId(task.id, task.dedupeKey)), expiringKey(executionId)];
}

export function keySettled(context: ApiContext, state: ApiState, settled: Completed<KeyContinuation>): void {
  const { continuation, results } = settled;
  const { submission, duplicateOf } = continuation;
  if (settled.kind !== 'done') return createUnlessKeyIsHeld(context, state, submission);
  const [key, noted, open, done, schedule, openHolder] = results.map(foundIn);
  const own = (open ?? done) && submission.execution.executionId;
  const known = duplicateOf ?? own ?? expiringKeyIn(noted)?.executionId;
  if (known !== undefined) return accept(context, state, submission, known, true);
  const holder = expiringKeyIn(key);
  if (holder?.whileOpen === true && holder.executionId !== continuation.holderId) {
    return createUnlessKeyIsHeld(context, state, submission, holder.executionId);
  }
  const { createdMs } = submission.execution;
  const isHeld =
    holder?.whileOpen === true ? openHolder !== undefined : holder !== undefined && createdMs < holder.untilMs;
  takeOrJoin(context, state, continuation, { key, schedule, holder: isHeld ? holder : undefined });
}

interface Found {
  readonly key: KeyValue | undefined;
  readonly schedule: KeyValue | undefined;
  /** The run that owns the dedupe key, or undefined if the key is free. */
  readonly holder: ExpiringKey | undefined;
}

function takeOrJoin(context: ApiContext, state: ApiState, lookup: KeyContinuation, found: Found): void {
  const { key, schedule, holder } = found;
  const { submission } = lookup;
  const { executionId, task, createdMs, notBeforeMs } = submission.execution;
  const [ofKey, ofSubmission] = keysOf(submission.execution);
  const compare = [isUnchanged(ofKey, key?.modRevision ?? 0), isAbsent(ofSubmission)];
  if (holder !== undefined) {
    const duplicateOf = holder.executionId;
    const note: ExpiringKey = { executionId: duplicateOf, untilMs: clusterMs(context, state) + RETRY_WINDOW_MS };
    const transaction: Transaction = { compare, then: [put(ofSubmission, note)], else: [] };
    return transactTogether(context, state.store, 'duplicates', transaction, { ...lookup, duplicateOf });
  }
  const noSchedule = scheduleAllowing(submission, schedule);
  if (typeof noSchedule === 'string') return rejectSubmission(context, submission, noSchedule);
  const taken: ExpiringKey =
    task.dedupeForMs === undefined
      ? { executionId, untilMs: notBeforeMs, whileOpen: true }
      : { executionId, untilMs: createdMs + task.dedupeForMs };
  createQueued(context, state, submission, {
    compare: [...noSchedule, ...compare],
    then: [put(ofKey, taken)],
  });
}
