import type { Compare, Operation } from '../../../protocols/coordinator/index.js';
import { transactTogether } from '../../../protocols/recipes/client/lanes.js';
import { clusterMs } from '../../clock/cluster-time-user.js';
import { OLDEST_VERSION } from '../../model/cluster-versions.js';
import { firstRunIdOf } from '../../model/durable/durable-run.js';
import { DURABLE_LIMITS } from '../../model/durable/limits.js';
import { dedupedRunId, isResubmissionId } from '../../model/run/ids.js';
import type { RunRecord } from '../../model/run/records.js';
import { hasReusableKey, type TaskDefinition } from '../../model/task.js';
import { hashOf } from '../../model/user-key.js';
import type { Signal } from '../../requests/durable.js';
import { respond } from '../../requests/responses.js';
import type { ExpiringKey } from '../../store/expiring-key.js';
import { expiringKey, signalDedupeKey, signalKey, successorKey } from '../../store/keys.js';
import { put } from '../../store/operations.js';
import type { SignalContinuation } from '../continuations.js';
import type { ApiContext, ApiState } from '../state.js';

/*
 * The records that give a repeated signal the same response as its first copy. A sender refunds a payment whose signal
 * came too late. So a retry of the run must reject that signal too, and no run may reject one that was accepted.
 */

export type Addressed = Pick<
  SignalContinuation,
  'executionId' | 'addressedTo' | 'familyId' | 'sharesKey' | 'isContinued' | 'runKeyUntilMs' | 'signal' | 'submission'
>;

/**
 * The keys that can show that a signal was stored. A request id is remembered under the id that the client used, so
 * that a resent request is recognised even if another run holds the dedupe key by then. A signal's own key is stored under
 * its run. A retry gets a copy of the keys whose signals it has.
 */
export function receiptsOf({ signal, executionId, addressedTo }: Addressed): readonly string[] {
  return [
    signalKey(addressedTo, `=${signal.id}`),
    ...keyHashesOf(signal).map((hash) => signalDedupeKey(executionId, hash)),
  ];
}

/** A key belongs to one signal name. A member of version 14 knows only the first hash, which covers all names. */
export function keyHashesOf({ name, key = '' }: Signal): readonly string[] {
  return key === '' ? [] : [hashOf(key), hashOf(JSON.stringify([name, key]))];
}

/** The index of the hash that this cluster stores. Both are read. */
export function formatOf({ clusterVersion }: ApiState): number {
  return clusterVersion === OLDEST_VERSION ? 0 : 1;
}

/** How long a signal's key is remembered if a duplicate would otherwise be taken for a new signal. */
export function longKeyMs({ options }: ApiState): number {
  return Math.max(options.dedupeKeyMs, DURABLE_LIMITS.signalKeyMs);
}

/** Whether the signal adds a key that lasts `longKeyMs`. A submission that the conductor repeats has its key already. */
export function addsLongKey({
  signal,
  submission,
  isContinued,
}: Pick<Addressed, 'signal' | 'submission' | 'isContinued'>): boolean {
  if (submission !== undefined && isResubmissionId(submission.submissionId)) return false;
  const isShared = submission !== undefined && sharedReceiptsOf(submission.execution.task, signal).length > 0;
  return isShared || (isContinued === true && keyHashesOf(signal).length > 0);
}

/** One receipt is enough if a resent request reaches the same run again, as a submission does. */
export function receiptsToWrite(state: ApiState, request: Addressed): readonly string[] {
  const { executionId, addressedTo, signal, submission } = request;
  const hash = keyHashesOf(signal)[formatOf(state)];
  const ofRequest = signalKey(addressedTo, `=${signal.id}`);
  if (hash === undefined) return [ofRequest];
  const isRedirected = addressedTo !== executionId && submission === undefined;
  return [...(isRedirected ? [ofRequest] : []), signalDedupeKey(executionId, hash)];
}

/** Where a submission's signal key is remembered beyond its run, because the dedupe key can pass to another run. */
export function sharedReceiptsOf(task: TaskDefinition, signal: Signal | undefined): readonly string[] {
  if (signal === undefined || task.dedupeKey === '' || !hasReusableKey(task)) return [];
  return keyHashesOf(signal).map((hash) => signalDedupeKey(dedupedRunId(task.id, task.dedupeKey), hash));
}

/** The same for a signal that came without a submission. */
export function familyReceiptsOf(state: ApiState, { signal, submission, familyId, sharesKey }: Addressed): string[] {
  const hash = keyHashesOf(signal)[formatOf(state)];
  const isNeeded = sharesKey === true && submission === undefined;
  return isNeeded && familyId !== undefined && hash !== undefined ? [signalDedupeKey(familyId, hash)] : [];
}

export function sharedReceiptWrites(
  state: ApiState,
  request: Addressed,
  task: TaskDefinition,
  atMs: number,
): Operation[] {
  const { executionId, signal } = request;
  const key = sharedReceiptsOf(task, signal)[formatOf(state)];
  if (key === undefined || receiptsOf(request).includes(key)) return [];
  const lifetime = {
    untilMs: atMs + longKeyMs(state),
    ...(request.isContinued !== true && { whileOpen: true }),
  };
  return [put(key, { executionId, ...lifetime } satisfies ExpiringKey)];
}

/** The id that a run shares with its retries, and with the other runs that have its key. */
export function familyIdOf(run: RunRecord): string {
  return run.task.dedupeKey === '' ? firstRunIdOf(run) : dedupedRunId(run.task.id, run.task.dedupeKey);
}

/** The keys that show that the signal was rejected because it came too late. */
export function rejectionsOf({
  signal,
  addressedTo,
  familyId = addressedTo,
}: Pick<Addressed, 'signal' | 'addressedTo' | 'familyId'>): readonly string[] {
  const hash = keyHashesOf(signal).at(-1);
  return hash === undefined
    ? []
    : [...new Set([addressedTo, familyId])].map((id) => signalDedupeKey(id, `late-${hash}`));
}

/** Rejects a signal whose run was over at `revision`. A signal with a key is first recorded as rejected. */
export function rejectAsLate(
  context: ApiContext,
  state: ApiState,
  request: SignalContinuation,
  reason: string,
  revision: number,
): void {
  const { executionId, familyId = executionId, areKeysFull } = request;
  const keys = rejectionsOf(request);
  if (keys.length === 0) return respondAsLate(context, request, reason);
  const untilMs = clusterMs(context, state) + (areKeysFull ? DURABLE_LIMITS.signalKeyMs : longKeyMs(state));
  // A run that has taken this one's place since then may have accepted a repetition.
  const compare = [successorKey(executionId), expiringKey(familyId)].map((key): Compare => ({
    key,
    target: 'mod',
    operator: '<',
    operand: revision + 1,
  }));
  const then = keys.map((key) => put(key, { executionId, untilMs } satisfies ExpiringKey));
  transactTogether(context, state.store, 'signals', { compare, then, else: [] }, { ...request, lateReason: reason });
}

export function respondAsLate(context: ApiContext, request: SignalContinuation, reason: string): void {
  respond(context, request, { type: 'not-signalled', executionId: request.executionId, code: 'ended', reason });
}
