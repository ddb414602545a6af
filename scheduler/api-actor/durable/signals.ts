import type { KeyValue, Operation } from '../../../protocols/coordinator/index.js';
import {
  readStore,
  transact,
  type Completed,
  type Settled,
  type Transaction,
} from '../../../protocols/recipes/client/client.js';
import { transactTogether } from '../../../protocols/recipes/client/lanes.js';
import { isPlain } from '../../../runtime/schema/data.js';
import { ancestryOf, ownerOf, withRoom } from '../../capacity/runs.js';
import { clusterMs } from '../../clock/cluster-time-user.js';
import { familyIdOf, isChildRunId, markedAsDurable } from '../../model/durable/durable-run.js';
import { DURABLE_LIMITS } from '../../model/durable/limits.js';
import { dedupedRunId, rootRunIdOf, taskIdOf } from '../../model/run/ids.js';
import { isSubmissionKey, KEY_FORM, LIMITS } from '../../model/limits.js';
import { mayHaveKeptEffects } from '../../model/run/run.js';
import type { RunRecord } from '../../model/run/records.js';
import { validateUserKey } from '../../model/user-key.js';
import { bytesOfValue } from '../../model/values/opaque.js';
import { storedValue } from '../../model/values/value-types.js';
import type { Signal } from '../../requests/durable.js';
import type { RequestOf } from '../../requests/messages.js';
import {
  askToRetry,
  callerOf,
  reject,
  rejectSubmission,
  releaseLoad,
  respond,
  type Caller,
  type Submitter,
} from '../../requests/responses.js';
import { keysAreFull } from '../../retention/key-space.js';
import { hasStarted } from '../../model/run/attempt-effect.js';
import { runIn } from '../../store/stored-run.js';
import { expiringKeyIn, readSuccessor } from '../../store/expiring-key.js';
import { findRun, LOOKUPS_MAX, lookupOperations } from '../../store/find-run.js';
import { LARGE_BYTES } from '../../store/inputs.js';
import { doneKey, expiringKey, KEYS, signalKey, successorKey } from '../../store/keys.js';
import { foundIn, isUnchanged } from '../../store/operations.js';
import { decodePlaced, rewriteWaiting } from '../../store/places.js';
import type { CreateContinuation, SignalContinuation, SignalGroupContinuation } from '../continuations.js';
import {
  confirm,
  countInbox,
  countsIn,
  settleGroup,
  storeSignal,
  addsLongKey,
  familyKeysOf,
  receiptsOf,
  rejectAsLate,
  rejectionsOf,
  respondAsLate,
  undecidedReason,
} from './signal-lines.js';
import type { ApiContext, ApiState } from '../state.js';
import { needsDispatcher } from '../needs-dispatcher.js';
import { knowsHandlers, mayHaveReader } from '../workers.js';

export const NO_RUN_TO_SIGNAL = Object.freeze({
  type: 'not-signalled',
  code: 'unknown-run',
  reason:
    'there is no such run: it has not started, or has ended and given up its key; send a signal that may come first with submitWithSignal',
} as const);

const FORGOTTEN =
  'the run has already ended, but the store no longer knows whether its work was done; check that by hand';

const WAS_REJECTED =
  'a signal with this key came after the run had ended, and its sender may have refunded it; if it still applies, send it with another key';

const WAS_TAKEN =
  'an earlier run for the same work has had a signal with this key, and may have refunded it; if it still applies, send it with another key';

export function signalRun(context: ApiContext, state: ApiState, { executionId, signal }: RequestOf<'signal'>): void {
  const caller = callerOf(context);
  if (isSignalRefused(context, state, caller, signal)) return;
  const request = {
    kind: 'signal',
    executionId,
    addressedTo: executionId,
    signal,
    triesLeft: LOOKUPS_MAX,
    ...caller,
  } as const;
  // A small signal may let its run finish, so `signal-lines.ts` refuses it only if the run has a backlog.
  if (!state.store.isFull || bytesOfValue(signal) < LARGE_BYTES) return lookUp(context, state, request);
  const then: Operation[] = [{ kind: 'get', key: KEYS.reserveHolders }];
  transact(context, state.store, { compare: [], then, else: [] }, { ...request, isMeasuring: true });
}

/** Signals the existing run that a submission has turned out to duplicate. */
export function signalExisting(
  context: ApiContext,
  state: ApiState,
  submission: CreateContinuation,
  executionId: string,
  signal: Signal,
): void {
  const request = {
    executionId,
    addressedTo: executionId,
    familyId: familyIdOf(submission.execution),
    signal,
    triesLeft: LOOKUPS_MAX,
    replyTo: submission.replyTo,
    submission,
    ...(submission.hasSignalled === true && { duplicateOf: executionId }),
  };
  releaseLoad(submission);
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
  if (reason !== undefined) refuse(context, caller, reason);
  return reason !== undefined;
}

/** Marks a run whose producer did not know its function, and then looks it up again. */
function markAsDurable(context: ApiContext, state: ApiState, request: SignalContinuation, placed?: KeyValue): void {
  const before = placed && decodePlaced(placed);
  // The worker of a running attempt marks the run itself, or calls a plain handler.
  if (before?.value.execution.state !== 'PENDING' || !knowsHandlers(state)) return askToRetry(context, request);
  // A run that waits for room must leave the account of the plain tasks.
  const transaction = rewriteWaiting(before, withRoom(markedAsDurable(before.value.execution)));
  transact(context, state.store, transaction, { ...request, isMarking: true });
}

function refuse(context: ApiContext, caller: Caller | Submitter, reason: string): void {
  if ('submissionId' in caller) rejectSubmission(context, caller, reason);
  else reject(context, caller, reason);
}

function validateSignal({ id, name, value, types = null, key = '' }: Signal): string | undefined {
  const { signalNameLength } = DURABLE_LIMITS;
  if (!isSubmissionKey(id)) return `signal.id: use ${KEY_FORM}`;
  if (name === '' || name.length > signalNameLength)
    return `the signal's name has ${name.length} characters; use 1 to ${signalNameLength}`;
  const keyError = validateUserKey(key);
  if (keyError !== undefined) return `the signal's key ${keyError}`;
  if (!isPlain(value, LIMITS.storedDepth) || !isPlain(types, LIMITS.storedDepth))
    return `the signal's value is nested more than ${LIMITS.storedDepth} levels deep; flatten it`;
  const bytes = bytesOfValue(storedValue(value, types ?? undefined));
  if (bytes <= LIMITS.valueBytes) return undefined;
  return `the signal's value has ${bytes} bytes, and the limit is ${LIMITS.valueBytes}; send a reference to the data instead`;
}

/** The signal's receipts. If it has a key, `keysFull`, its rejections and its family's receipts follow. */
function keysToRead(request: SignalContinuation): readonly string[] {
  const receipts = receiptsOf(request);
  if (receipts.length === 1) return receipts;
  return [...receipts, KEYS.keysFull, ...rejectionsOf(request), ...familyKeysOf(request)];
}

/** Goes on with a signal whose durable function a worker has turned out to offer. */
export function signalOffered(context: ApiContext, state: ApiState, request: SignalContinuation): void {
  lookUp(context, state, { ...request, isOffered: true });
}

function lookUp(context: ApiContext, { store }: ApiState, request: SignalContinuation, place?: string): void {
  const { executionId, submission, triesLeft } = request;
  if (triesLeft === 0) return askToRetry(context, request);
  const reads: Operation[] = [
    ...keysToRead(request).map((key): Operation => ({ kind: 'get', key })),
    { kind: 'get', key: expiringKey(submission?.execution.executionId ?? executionId) },
    { kind: 'get', key: successorKey(executionId) },
    { kind: 'get', key: signalKey(executionId, '') },
    ...countInbox(executionId),
    ...lookupOperations(executionId, place),
  ];
  readStore(context, store, reads, { ...request, triesLeft: triesLeft - 1 });
}

export function signalSettled(context: ApiContext, state: ApiState, settled: Completed<SignalContinuation>): void {
  const { isMeasuring, isMarking, lateReason, readsTop, ...request } = settled.continuation;
  if (isMarking) lookUp(context, state, request);
  else if (readsTop) topRead(context, state, request, readsTop === 'retried', settled);
  else if (isMeasuring) {
    const holders = foundIn(settled.results[0]!)?.value;
    const reserveHolders = Array.isArray(holders) ? (holders as readonly string[]) : [];
    lookUp(context, state, state.store.isFull ? { ...request, reserveHolders } : request);
  } else if (lateReason === undefined) lookedUp(context, state, request, settled);
  else if (settled.kind === 'done') respondAsLate(context, request, lateReason);
  else lookUp(context, state, request);
}

function lookedUp(
  context: ApiContext,
  state: ApiState,
  given: SignalContinuation,
  { results: all, revision }: Completed<SignalContinuation>,
): void {
  const { executionId, submission } = given;
  const entries = all.slice(0, keysToRead(given).length).map(foundIn);
  const results = all.slice(entries.length);
  const [requestReceipt, anyNameReceipt, keyReceipt, keysFull, ...ofFamily] = entries;
  const rejections = ofFamily.splice(0, rejectionsOf(given).length);
  const [ofRequest, ofKey] = [requestReceipt, anyNameReceipt ?? keyReceipt].map(expiringKeyIn);
  const [holder, successor, signalRecord] = results.slice(0, 3).map((result) => expiringKeyIn(foundIn(result)));
  const { open, done, placed, execution: run, movedTo } = findRun(results.slice(5));
  const receipt = ofRequest ?? (open && ofKey);
  if (receipt !== undefined) return confirm(context, given, receipt.executionId, true);
  if (rejections.some(Boolean)) return respondAsLate(context, given, WAS_REJECTED);
  if (movedTo !== undefined) return lookUp(context, state, given, movedTo);
  const familyId = given.familyId ?? (run && familyIdOf(run));
  const request = {
    ...given,
    ...(familyId !== undefined && { familyId }),
    ...(run && { topId: rootRunIdOf(ancestryOf(run).root) }),
    ...(keysFull && { areKeysFull: true as const }),
  };
  if (keysToRead(request).length > entries.length) return lookUp(context, state, request);
  const duplicateOf = ofKey?.executionId ?? request.duplicateOf ?? expiringKeyIn(ofFamily.find(Boolean))?.executionId;
  if (done === undefined && run !== undefined) {
    if (duplicateOf !== undefined)
      return respond(context, request, { type: 'not-signalled', executionId, code: 'taken', reason: WAS_TAKEN });
    if (!mayHaveReader(context, state, request, run)) return;
    if (run.task.durable !== true) return markAsDurable(context, state, request, placed);
    const addressed = addressedTo(run, request, clusterMs(context, state) + state.options.dedupeKeyMs);
    if (keysFull !== undefined && addsLongKey(addressed))
      return refuse(context, submission ?? request, keysAreFull(keysFull));
    return storeSignal(context, state, addressed, {
      ancestors: [ownerOf(run) ?? executionId, ancestryOf(run).root],
      createdMs: run.createdMs,
      isClosed: signalRecord?.closedRunMs === run.createdMs,
      ...countsIn(results.slice(3, 5)),
      revision,
    });
  }
  const own = submission?.execution;
  if ((open ?? duplicateOf) === undefined && own?.task.dedupeWhileOpen === true && own.executionId !== executionId)
    return detach(context, state, request, holder?.executionId === executionId ? foundIn(results[0]!) : undefined);
  // A reusable key leads to the run that has got this signal, and otherwise to its holder.
  const isKey = executionId.startsWith(dedupedRunId(taskIdOf(executionId), ''));
  const next = (isKey ? [ofKey, holder] : []).find((one) => one && one.executionId !== executionId) ?? successor;
  const { isContinued: _isContinued, keyUntilMs: _keyUntilMs, ...anyRun } = request;
  // Each hop leads to a newer run, so it does not count as a try.
  if (open === undefined && next !== undefined) {
    const hop = { executionId: next.executionId, triesLeft: LOOKUPS_MAX };
    return lookUp(context, state, { ...anyRun, ...hop, ...(duplicateOf !== undefined && { duplicateOf }) });
  }
  // A submission gets the latest retry, because the earlier runs have failed.
  if (duplicateOf !== undefined) return confirm(context, request, submission ? executionId : duplicateOf, true);
  const reason = `the run has already ended: ${run?.state}`;
  const code = done === undefined ? 'unknown-run' : codeOfEnded(run);
  if (code === 'ended' && (request.topId ?? executionId) !== executionId)
    return readTop(context, state, request, 'first');
  if (code === 'ended') return rejectAsLate(context, state, request, reason, revision);
  // A run that holds a key, or retries another, may have left the history. It may have succeeded.
  const isForgotten = done !== undefined || submission !== undefined || executionId !== request.addressedTo;
  const why = code !== 'unknown-run' ? reason : isForgotten ? FORGOTTEN : NO_RUN_TO_SIGNAL.reason;
  respond(context, request, { type: 'not-signalled', executionId, code, reason: why });
}

function readTop(
  context: ApiContext,
  { store }: ApiState,
  request: SignalContinuation,
  readsTop: 'first' | 'retried',
): void {
  const { topId = '' } = request;
  readStore(context, store, [readSuccessor(topId), { kind: 'get', key: doneKey(topId) }], { ...request, readsTop });
}

/**
 * The top run may do the work of a failed child or step in another way, and its retry may do it again. So the latest of
 * these decides the code.
 */
function topRead(
  context: ApiContext,
  state: ApiState,
  request: SignalContinuation,
  isRetried: boolean,
  { results, revision }: Completed<SignalContinuation>,
): void {
  const { executionId, topId = '' } = request;
  const [successor, done] = results.map(foundIn);
  const nextId = expiringKeyIn(successor)?.executionId;
  if (nextId !== undefined) return readTop(context, state, { ...request, topId: nextId }, 'retried');
  const top = done && runIn(done)?.value;
  // A descendant that has ended on release 0.5.0 names only its parent.
  if (top?.parent !== undefined && !isRetried)
    return readTop(context, state, { ...request, topId: rootRunIdOf(ancestryOf(top).root) }, 'first');
  const code = codeOfEnded(top);
  const reason =
    top === undefined ? undecidedReason(topId) : `the run has already ended, and so has ${topId}: ${top.state}`;
  if (code === 'ended') rejectAsLate(context, state, request, reason, revision);
  else respond(context, request, { type: 'not-signalled', executionId, code, reason });
}

/** Senders refund a payment when they get `ended`. A run whose steps stay in effect may still be retried, so it gets another code. */
function codeOfEnded(run: RunRecord | undefined): 'ended' | 'succeeded' | 'uncompensated' | 'unknown-run' {
  if (run === undefined) return 'unknown-run';
  if (run.state === 'SUCCEEDED') return 'succeeded';
  // A child learns only when it starts whether the one that it continues has shipped.
  const isUnaware = run.parent !== undefined && run.retryOf !== undefined && !hasStarted(run);
  if (isUnaware || mayHaveKeptEffects(run)) return 'uncompensated';
  // The receipt of a child does not name its parent, which may have been retried.
  return run.parent === undefined && isChildRunId(run.executionId) ? 'unknown-run' : 'ended';
}

/** Adds the facts about an open run that decide how long the signal's key is remembered. */
function addressedTo(run: RunRecord, request: SignalContinuation, keyUntilMs: number): SignalContinuation {
  return {
    ...request,
    ...(run.continued !== undefined && { isContinued: true }),
    ...(request.areKeysFull !== true && { keyUntilMs }),
  };
}

/** The run that held the submission's key has just ended. Deletes the `note` that makes the submission its duplicate. */
function detach(context: ApiContext, state: ApiState, request: SignalContinuation, note: KeyValue | undefined): void {
  if (note === undefined) return askToRetry(context, request);
  const { key, modRevision } = note;
  const transaction: Transaction = {
    compare: [isUnchanged(key, modRevision)],
    then: [{ kind: 'delete', key }],
    else: [],
  };
  transactTogether(context, state.store, 'signals', transaction, { ...request, isDetaching: true });
}

export function signalGroupSettled(
  context: ApiContext,
  state: ApiState,
  settled: Settled<SignalGroupContinuation>,
): void {
  for (const request of settleGroup(context, state, settled)) lookUp(context, state, request);
}
