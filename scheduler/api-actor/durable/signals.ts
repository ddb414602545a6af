import type { Operation, OperationResult } from '../../../protocols/coordinator/index.js';
import { readStore, type Completed, type Transaction } from '../../../protocols/recipes/client/client.js';
import { transactTogether } from '../../../protocols/recipes/client/lanes.js';
import { isPlain } from '../../../runtime/schema/data.js';
import { clusterMs } from '../../clock/cluster-time-user.js';
import { VERSION_12 } from '../../model/cluster-versions.js';
import { DURABLE_LIMITS } from '../../model/durable/limits.js';
import { dedupedExecutionId, taskIdOf } from '../../model/execution/ids.js';
import type { Execution } from '../../model/execution/records.js';
import { isSubmissionKey, KEY_FORM, LIMITS } from '../../model/limits.js';
import { hashOf, validateUserKey } from '../../model/user-key.js';
import { jsonLength, storedValue } from '../../model/values/value-types.js';
import type { Signal } from '../../requests/durable.js';
import type { RequestOf, SchedulerAnswer } from '../../requests/messages.js';
import {
  askToRetry,
  callerOf,
  reject,
  rejectSubmission,
  respond,
  type Caller,
  type Submitter,
} from '../../requests/responses.js';
import { expiringKeyIn, type ExpiringKey } from '../../store/expiring-key.js';
import { findExecution, LOOKUPS_MAX, lookupOperations } from '../../store/find-execution.js';
import { sendMessage } from '../../store/inbox.js';
import { expiringKey, inboxPrefix, openKey, signalKey } from '../../store/keys.js';
import { foundIn, isAbsent, isPresent, put } from '../../store/operations.js';
import type { CreateContinuation, SignalContinuation } from '../continuations.js';
import type { ApiContext, ApiState } from '../state.js';
import { isBlockedByVersion, needsDispatcher } from '../version-gate.js';

type NotSignalled = Extract<SchedulerAnswer, { type: 'not-signalled' }>;

export const NO_RUN_TO_SIGNAL = Object.freeze({
  type: 'not-signalled',
  code: 'unknown-run',
  reason: 'there is no such run; start it first, or submit it together with the signal',
} as const);

export function signalRun(context: ApiContext, state: ApiState, { executionId, signal }: RequestOf<'signal'>): void {
  const caller = callerOf(context);
  if (isSignalRefused(context, state, caller, signal)) return;
  lookUp(context, state, {
    kind: 'signal',
    executionId,
    addressedTo: executionId,
    signal,
    triesLeft: LOOKUPS_MAX,
    ...caller,
  });
}

/** Signals the existing run that a submission has turned out to duplicate. */
export function signalExisting(
  context: ApiContext,
  state: ApiState,
  { replyTo, submissionId }: CreateContinuation,
  executionId: string,
  signal: Signal,
): void {
  const request = { executionId, addressedTo: executionId, signal, triesLeft: LOOKUPS_MAX, replyTo, submissionId };
  lookUp(context, state, { kind: 'signal', ...request });
}

/** Returns true, and responds, if the signal is invalid or the cluster cannot store it. */
export function isSignalRefused(
  context: ApiContext,
  state: ApiState,
  caller: Caller | Submitter,
  signal: Signal,
): boolean {
  const reason = state.options.assigns ? validateSignal(signal) : needsDispatcher('a signal');
  if (reason === undefined) return isBlockedByVersion(context, state, caller, VERSION_12, 'a signal');
  if ('submissionId' in caller) rejectSubmission(context, caller, reason);
  else reject(context, caller, reason);
  return true;
}

function validateSignal({ id, name, value, types = null, key = '' }: Signal): string | undefined {
  const { signalNameLength, signalLength } = DURABLE_LIMITS;
  if (!isSubmissionKey(id)) return `signal.id: use ${KEY_FORM}`;
  if (name === '' || name.length > signalNameLength)
    return `the signal's name has ${name.length} characters; use 1 to ${signalNameLength}`;
  const keyError = validateUserKey(key);
  if (keyError !== undefined) return `the signal's key ${keyError}`;
  if (!isPlain(value, LIMITS.storedDepth) || !isPlain(types, LIMITS.storedDepth))
    return `the signal's value is nested more than ${LIMITS.storedDepth} levels deep; flatten it`;
  const length = Math.max(jsonLength(value), jsonLength(types));
  if (length <= signalLength) return undefined;
  return `the signal's value has ${length} characters of JSON, and the limit is ${signalLength}; send a reference to the data instead`;
}

/**
 * The key that shows that a signal was stored. A request id is remembered under the id that the client used, so that a
 * resent request is recognised even if another run holds the dedupe key by then.
 */
function receiptOf({ id, key = '' }: Signal, executionId: string, addressedTo: string): string {
  return key === '' ? signalKey(addressedTo, `=${id}`) : signalKey(executionId, `~${hashOf(key)}`);
}

/** The writes that add a signal to a run. */
export function signalWrites(
  { executionId, task }: Execution,
  signal: Signal,
  atMs: number,
  addressedTo = executionId,
): readonly Operation[] {
  const { id, name, value, types, key = '' } = signal;
  const keptMs = key === '' ? DURABLE_LIMITS.signalRetryMs : DURABLE_LIMITS.signalKeyMs;
  const receipt: ExpiringKey = { executionId, untilMs: atMs + keptMs };
  const writes = [
    ...sendMessage(executionId, key === '' ? id : hashOf(key), {
      atMs,
      body: { kind: 'signal', name, ...storedValue(value, types) },
    }),
    put(receiptOf(signal, executionId, addressedTo), receipt),
  ];
  if (task.durable === true) return writes;
  // The run may never turn out to be durable. This key then makes retention delete its inbox.
  const cleanup: ExpiringKey = { executionId, untilMs: atMs, whileOpen: true, hasInbox: true };
  return [...writes, put(signalKey(executionId, ''), cleanup)];
}

function lookUp(context: ApiContext, { store }: ApiState, request: SignalContinuation, place?: string): void {
  const { isWriting: _isWriting, ...lookup } = request;
  const { executionId, addressedTo, signal, triesLeft } = lookup;
  if (triesLeft === 0) return askToRetry(context, request);
  const reads: Operation[] = [
    { kind: 'get', key: receiptOf(signal, executionId, addressedTo) },
    { kind: 'get', key: expiringKey(executionId) },
    { kind: 'range', prefix: inboxPrefix(executionId), limit: 0, countOnly: true },
    ...lookupOperations(executionId, place),
  ];
  readStore(context, store, reads, { ...lookup, triesLeft: triesLeft - 1 });
}

export function signalSettled(context: ApiContext, state: ApiState, settled: Completed<SignalContinuation>): void {
  const { continuation: request, results } = settled;
  const { executionId, addressedTo, signal } = request;
  if (request.isWriting === true)
    return settled.kind === 'done' ? confirm(context, request, executionId, false) : lookUp(context, state, request);
  const [receipt, holder] = results.slice(0, 2).map((result) => expiringKeyIn(foundIn(result)));
  if (receipt !== undefined) return confirm(context, request, receipt.executionId, true);
  const { open, done, execution, movedTo } = findExecution(results.slice(3));
  if (movedTo !== undefined) return lookUp(context, state, request, movedTo);
  const isKey = executionId.startsWith(dedupedExecutionId(taskIdOf(executionId), ''));
  if (open === undefined && isKey && holder !== undefined)
    return lookUp(context, state, { ...request, executionId: holder.executionId });
  const refusal = done === undefined ? whyNoRoom(results[2]) : hasEnded(execution);
  if (refusal !== undefined || execution === undefined)
    return respond(context, request, { ...NO_RUN_TO_SIGNAL, executionId, ...refusal });
  const transaction: Transaction = {
    compare: [isPresent(openKey(executionId)), isAbsent(receiptOf(signal, executionId, addressedTo))],
    then: signalWrites(execution, signal, clusterMs(context, state), addressedTo),
    else: [],
  };
  transactTogether(context, state.store, 'signals', transaction, { ...request, isWriting: true });
}

function hasEnded(execution: Execution | undefined): Pick<NotSignalled, 'code' | 'reason'> {
  return { code: 'ended', reason: `the run has already ended${execution === undefined ? '' : `: ${execution.state}`}` };
}

function whyNoRoom(inbox: OperationResult | undefined): Pick<NotSignalled, 'code' | 'reason'> | undefined {
  const count = inbox?.kind === 'range' ? (inbox.count ?? 0) : 0;
  if (count < DURABLE_LIMITS.bufferedMessages) return undefined;
  const reason = `the run has ${count} unread messages, and the limit is ${DURABLE_LIMITS.bufferedMessages}; retry when it has received some`;
  return { code: 'inbox-full', reason };
}

function confirm(context: ApiContext, request: SignalContinuation, executionId: string, isDuplicate: boolean): void {
  const { submissionId } = request;
  if (submissionId === undefined) return respond(context, request, { type: 'signalled', executionId, isDuplicate });
  const taskId = taskIdOf(executionId);
  respond(context, request, { type: 'accepted', submissionId, taskId, executionId, generation: 0, isDuplicate: true });
}
