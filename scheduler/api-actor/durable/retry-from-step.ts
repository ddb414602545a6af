import type { KeyValue, Operation } from '../../../protocols/coordinator/index.js';
import { readStore, transact, type Completed, type Transaction } from '../../../protocols/recipes/client/client.js';
import { packedText } from '../../../protocols/store/index.js';
import { clusterMs } from '../../clock/cluster-time-user.js';
import { entriesIn } from '../../durable/unread-signals.js';
import { OLDEST_VERSION } from '../../model/cluster-versions.js';
import { firstRunIdOf, mayBeDurable } from '../../model/durable/durable-run.js';
import { DURABLE_LIMITS } from '../../model/durable/limits.js';
import { dedupedRunId } from '../../model/run/ids.js';
import type { RunRecord } from '../../model/run/records.js';
import { hasReusableKey } from '../../model/task.js';
import type { RequestOf } from '../../requests/messages.js';
import { reject, callerOf, respond, type Submitter } from '../../requests/responses.js';
import { isToBeRemembered, keyMsOf } from '../../retention/remembered-key.js';
import {
  isLaterWork,
  KEEP_OTHERS,
  rejectedSignalReason,
  signalledIdsOf,
  supersededReason,
} from '../../retries/index.js';
import { runIn } from '../../store/stored-run.js';
import { expiringKeyIn, type ExpiringKey } from '../../store/expiring-key.js';
import {
  doneKey,
  expiringKey,
  inboxKey,
  journalKey,
  openKey,
  rejectedKey,
  signalDedupeKey,
  signalKey,
  successorKey,
} from '../../store/keys.js';
import { foundIn, isAbsent, isUnchanged, put } from '../../store/operations.js';
import type { CopyContinuation, CopyKeysContinuation, RetryKeyContinuation } from '../continuations.js';
import type { ApiContext, ApiState } from '../state.js';
import { longKeyMs } from './signal-lines.js';
import { STORE_IS_FULL, createManualRun } from '../submit/capacity.js';
import { hasRoom, wouldOverfill } from '../../capacity/gate.js';

/*
 * A retry from a failed step is a new run whose journal is written before the run exists. The node's client builds that
 * journal, because only it can read the archive and interpret the records (`service/client/step-retry.ts`).
 */

/** A journal that was copied for a retry is kept at least this long, and until the retry has ended. */
const PREPARED_MS = 3_600_000;

export function copyJournal(
  context: ApiContext,
  state: ApiState,
  request: RequestOf<'copy-journal'>,
  caller = callerOf(context),
): void {
  const { executionId, retryId, at, records, messages, signalKeys = [], signalKeysOf } = request;
  if (wouldOverfill(state.store)) {
    const measuring = { kind: 'copy-journal', waiting: request, ...caller } as const;
    return transact(context, state.store, { compare: [], then: [], else: [] }, measuring);
  }
  if (signalKeysOf !== undefined)
    return copySignalKeys(
      context,
      state,
      { kind: 'copy-signal-keys', executionId, retryId, ...signalKeysOf, ...caller },
      [],
    );
  const untilMs = clusterMs(context, state) + PREPARED_MS;
  const cleanup: ExpiringKey = { executionId: retryId, untilMs, whileOpen: true, preparedFor: executionId };
  const then = [put(signalKey(executionId, 'journal'), cleanup), ...putSignalKeys(executionId, signalKeys, untilMs)];
  if (records.length > 0) {
    const key = journalKey(executionId, at);
    const write = put(key, packedText(records, DURABLE_LIMITS.appendLength) ?? records);
    // Concurrent requests can prepare different retries. The first to store the start of the journal wins.
    const isStart = executionId === retryId && at === 0;
    then.push(isStart ? { kind: 'txn', compare: [isAbsent(key)], then: [write], else: [] } : write);
  }
  for (const { id, atMs, body } of messages) then.push(put(inboxKey(executionId, id), { atMs, body }));
  transact(context, state.store, beforeRetry(retryId, then), { kind: 'copy-journal', ...caller });
}

/** Once the retry exists, only its worker may write. */
function beforeRetry(retryId: string, then: readonly Operation[]): Transaction {
  return { compare: [isAbsent(openKey(retryId)), isAbsent(doneKey(retryId))], then, else: [] };
}

function putSignalKeys(executionId: string, hashes: readonly string[], untilMs: number): Operation[] {
  const record: ExpiringKey = { executionId, untilMs, whileOpen: true };
  return hashes.map((hash) => put(signalDedupeKey(executionId, hash), record));
}

/** Copies the keys with these hashes, and reads the ones that follow. */
function copySignalKeys(
  context: ApiContext,
  state: ApiState,
  request: CopyKeysContinuation,
  hashes: readonly string[],
): void {
  const { executionId, retryId, runId, except } = request;
  const { signalKeyMs, copiedSignalKeys: limit } = DURABLE_LIMITS;
  const wanted = hashes.filter((hash) => !except.includes(hash));
  const then = putSignalKeys(executionId, wanted, clusterMs(context, state) + signalKeyMs);
  const from = `${signalDedupeKey(runId, hashes.at(-1) ?? '')}\u0000`;
  then.push({ kind: 'range', prefix: signalDedupeKey(runId, ''), from, limit, keysOnly: true });
  transact(context, state.store, beforeRetry(retryId, then), request);
}

export function signalKeysRead(context: ApiContext, state: ApiState, settled: Completed<CopyKeysContinuation>): void {
  const { continuation: request, results } = settled;
  const hashes = entriesIn(results.at(-1)).map(({ key }) => key.slice(signalDedupeKey(request.runId, '').length));
  if (hashes.length === 0) respond(context, request, { type: 'journal-copied' });
  else copySignalKeys(context, state, request, hashes);
}

export function journalCopied(context: ApiContext, state: ApiState, settled: Completed<CopyContinuation>): void {
  const { waiting, replyTo } = settled.continuation;
  if (waiting === undefined) respond(context, { replyTo }, { type: 'journal-copied' });
  else if (hasRoom(state.store, 'intake')) copyJournal(context, state, waiting, { replyTo });
  else reject(context, { replyTo }, STORE_IS_FULL);
}

/**
 * Creates a retry that takes the failed run's place. It holds that run's dedupe key, and gets the signals and
 * cancellations for that run's id or key.
 */
export function createSuccessor(
  context: ApiContext,
  state: ApiState,
  {
    submissionId,
    replyTo,
    rivalId,
    isConfirmed,
  }: Submitter & { readonly rivalId: string; readonly isConfirmed: boolean },
  failed: RunRecord,
  execution: RunRecord,
): void {
  const firstId = firstRunIdOf(failed);
  const ids = {
    failedId: failed.executionId,
    firstId,
    holderId: firstId,
    rivalId,
    signalledIds: signalledIdsOf(failed),
  };
  const doubts = !isConfirmed && { doubted: { createdMs: failed.createdMs } };
  readKey(context, state, { kind: 'retry-key', execution, ...ids, ...doubts, submissionId, replyTo });
}

function keyIdOf({ task }: RunRecord): string {
  return dedupedRunId(task.id, task.dedupeKey);
}

function readKey(context: ApiContext, { store }: ApiState, request: RetryKeyContinuation): void {
  const { execution: run, holderId } = request;
  const keys = [openKey(holderId), openKey(run.executionId), doneKey(run.executionId), openKey(keyIdOf(run))];
  const runs = keys.map((key): Operation => ({ kind: 'get', key, keysOnly: true }));
  const doubts = doubtKeysOf(request).map((key): Operation => ({ kind: 'get', key }));
  readStore(context, store, [{ kind: 'get', key: expiringKey(keyIdOf(run)) }, ...runs, ...doubts], request);
}

/** The records that can appear after the client has planned the retry: a rejected signal, and a later run with its key. */
function doubtKeysOf({ execution: run, holderId, rivalId, signalledIds, doubted }: RetryKeyContinuation): string[] {
  if (doubted === undefined) return [];
  const holderIds = run.task.dedupeKey === '' ? [] : [...new Set([holderId, keyIdOf(run)])];
  return [...signalledIds.map(rejectedKey), ...holderIds.filter((id) => id !== rivalId).map(doneKey)];
}

/** @param entries The entries under `doubtKeysOf`. */
function whyDoubted(
  { signalledIds, doubted }: RetryKeyContinuation,
  entries: readonly (KeyValue | undefined)[],
): string | undefined {
  if (doubted === undefined) return undefined;
  const rejectingId = signalledIds.find((_id, index) => entries[index] !== undefined);
  if (rejectingId !== undefined) return rejectedSignalReason(rejectingId);
  const runs = entries.flatMap((entry) => (entry && runIn(entry)?.value) ?? []);
  const later = runs.find((other) => isLaterWork(other, doubted));
  return later && `${supersededReason(later.executionId)}. If that was other work, ${KEEP_OTHERS}`;
}

export function retryKeyRead(context: ApiContext, state: ApiState, settled: Completed<RetryKeyContinuation>): void {
  const { continuation: request, results } = settled;
  const { execution: run, failedId, firstId } = request;
  const { executionId, task, createdMs } = run;
  const [entry, openHolder, open, done, openPlainRun, ...doubts] = results.map(foundIn);
  const holderId = expiringKeyIn(entry)?.executionId;
  const isNew = (open ?? done) === undefined;
  const takesKey = task.dedupeWhileOpen === true && isNew;
  const needsHolder = takesKey || (isNew && task.dedupeKey !== '' && request.doubted !== undefined);
  if (needsHolder && holderId !== undefined && holderId !== request.holderId)
    return readKey(context, state, { ...request, holderId });
  // Once a plain key has expired, a new run can have the id of the first run.
  const keyId = keyIdOf(run);
  const isHeld = openHolder !== undefined && (takesKey || request.holderId === firstId);
  const ownerId = isHeld ? request.holderId : takesKey && openPlainRun && keyId;
  const reason = ownerId
    ? `its key now belongs to ${ownerId}; retry when that run has ended`
    : whyDoubted(request, doubts);
  if (isNew && reason !== undefined)
    return respond(context, request, { type: 'not-retried', executionId: failedId, reason });
  const record: ExpiringKey = { executionId, untilMs: createdMs, whileOpen: true };
  const ids = new Set([...request.signalledIds, firstId, ...(task.dedupeKey === '' ? [] : [keyId])]);
  // A plain dedupe key lasts as long again. A reusable one does not, but its duplicates must find the retry while it
  // lasts. A signal's key then still leads to the run that got the signal, and from there to this retry.
  const [keyMs, markerMs] = hasReusableKey(task)
    ? [task.dedupeForMs ?? 0, longKeyMs(state)]
    : [
        keyMsOf(run, state.options),
        isToBeRemembered(firstId) || task.dedupeKey !== '' ? keyMsOf(run, state.options) : 0,
      ];
  // A link must outlast the failed run, which would otherwise ask the sender of a signal for a refund.
  const takesSignals = mayBeDurable(run) || task.executor.kind === 'workflow';
  const idMs = Math.max(markerMs, takesSignals ? 2 * state.options.retentionMs : 0);
  const isAddress = takesSignals && state.clusterVersion !== OLDEST_VERSION;
  const ofId = { ...record, untilMs: createdMs + idMs, ...(isAddress && { isAddress }) };
  const successors = [...ids].map((id) =>
    put(successorKey(id), id === keyId ? { ...record, untilMs: createdMs + keyMs } : ofId),
  );
  createManualRun(context, state, request, run, {
    compare: [
      ...(takesKey
        ? [isUnchanged(expiringKey(keyId), entry?.modRevision ?? 0), isAbsent(openKey(keyId))]
        : [isAbsent(openKey(firstId))]),
      ...doubtKeysOf(request).map((key, index) => isUnchanged(key, doubts[index]?.modRevision ?? 0)),
    ],
    then: takesKey ? [...successors, put(expiringKey(keyId), record)] : successors,
  });
}
