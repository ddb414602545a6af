import type { Compare, Operation, OperationResult } from '../../../protocols/coordinator/index.js';
import { batchLimit, transact, type Settled } from '../../../protocols/recipes/client/client.js';
import { BATCH_BYTES, transactTogether } from '../../../protocols/recipes/client/lanes.js';
import { plainSizeBytes } from '../../../protocols/store/index.js';
import { clusterMs } from '../../clock/cluster-time-user.js';
import { OLDEST_VERSION } from '../../model/cluster-versions.js';
import { DURABLE_LIMITS } from '../../model/durable/limits.js';
import { LONG_SIGNAL, REPEATABLE_SIGNAL, REQUIRED_SIGNAL } from '../../model/durable/protocol.js';
import { dedupedRunId, isResubmissionId, taskIdOf } from '../../model/run/ids.js';
import type { RunRecord } from '../../model/run/records.js';
import { LIMITS } from '../../model/limits.js';
import { hasReusableKey, type TaskDefinition } from '../../model/task.js';
import { hashOf } from '../../model/user-key.js';
import { jsonLength, storedValue } from '../../model/values/value-types.js';
import type { Signal } from '../../requests/durable.js';
import { askToRetry, fail, reject, respond } from '../../requests/responses.js';
import { REVERSED_KEY_FACTOR } from '../../retention/remembered-key.js';
import { expiringKeyIn, type ExpiringKey } from '../../store/expiring-key.js';
import { closeInbox, messageIdOf, putMessage } from '../../store/inbox.js';
import {
  expiringKey,
  inboxKey,
  openKey,
  rejectedKey,
  signalDedupeKey,
  signalKey,
  submissionsPrefix,
  successorKey,
} from '../../store/keys.js';
import { foundIn, isAbsent, isPresent, put } from '../../store/operations.js';
import type { SignalContinuation, SignalGroupContinuation } from '../continuations.js';
import type { ApiContext, ApiState, SignalLine } from '../state.js';
import { freeBytesOf, hasRoom, wouldOverfill } from '../../capacity/gate.js';
import { bytesOfValue } from '../../model/values/opaque.js';
import { LARGE_BYTES } from '../../store/inputs.js';

/*
 * Writes the signals for one run in groups, one group at a time. The store cannot compare a number of keys. So every
 * group also writes the run's signal record, and commits only if no other group has done so since the inbox was counted.
 */

const GROUP_MAX = 15;
/** A transaction in a batch may have 64 operations, and a group ends with two reads. */
const WRITES_MAX = 61;
/** A larger submission is not stored beside its signal, so it cannot be repeated if the run ends first. */
const SUBMISSION_BYTES = 512 * 1024;
/** A run may have this many unread messages however full the store is, because a signal may let it finish. */
const ALWAYS_BUFFERED = 4;
const TINY_BYTES = 512;

const NO_ROOM =
  "the cluster's store is full and accepts no large signals: retry when some runs have finished, or send a reference to the data";

const CLOSED = 'the run has failed or was cancelled, and is being compensated';

type Addressed = Pick<
  SignalContinuation,
  'executionId' | 'addressedTo' | 'familyId' | 'isContinued' | 'keyUntilMs' | 'signal' | 'submission'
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
function keyHashesOf({ name, key = '' }: Signal): readonly string[] {
  return key === '' ? [] : [hashOf(key), hashOf(JSON.stringify([name, key]))];
}

/** The index of the hash that this cluster stores. Both are read. */
function formatOf({ clusterVersion }: ApiState): number {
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
function receiptsToWrite(state: ApiState, request: Addressed): readonly string[] {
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

/** The receipts that the next retry, or the next run with the same dedupe key, finds for any other signal. */
function familyReceiptsOf(state: ApiState, request: Addressed): string[] {
  const { signal, submission, executionId, addressedTo, familyId = addressedTo } = request;
  const hash = keyHashesOf(signal)[formatOf(state)];
  if (hash === undefined || (submission && hasReusableKey(submission.execution.task))) return [];
  return [...new Set([addressedTo, familyId])].flatMap((id) => (id === executionId ? [] : signalDedupeKey(id, hash)));
}

function sharedReceiptWrites(state: ApiState, request: Addressed, task: TaskDefinition, atMs: number): Operation[] {
  const { executionId, signal } = request;
  const key = sharedReceiptsOf(task, signal)[formatOf(state)];
  if (key === undefined || receiptsOf(request).includes(key)) return [];
  const lifetime = {
    untilMs: atMs + longKeyMs(state),
    ...(request.isContinued !== true && { whileOpen: true }),
  };
  return [put(key, { executionId, ...lifetime } satisfies ExpiringKey)];
}

/** The keys beyond `receiptsOf` that show that another run of the family has got the signal. */
export function familyKeysOf({ signal, submission, addressedTo, familyId = addressedTo }: Addressed): string[] {
  // The conductor repeats a submission because that other run has not read its signal.
  if (familyId === addressedTo || (submission && isResubmissionId(submission.submissionId))) return [];
  return keyHashesOf(signal).map((hash) => signalDedupeKey(familyId, hash));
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

/**
 * Rejects a signal whose run was over at `revision`. Its sender may then refund a payment, so a retry of the run needs
 * a confirmation, and must reject the signal too. The rejection is therefore recorded first.
 */
export function rejectAsLate(
  context: ApiContext,
  state: ApiState,
  request: SignalContinuation,
  reason: string,
  revision: number,
): void {
  const { executionId, familyId = executionId, topId = executionId, areKeysFull } = request;
  const lasting = (ms: number): ExpiringKey => ({ executionId, untilMs: clusterMs(context, state) + ms });
  // A run that has taken this one's place since then may have accepted a repetition.
  const compare = [successorKey(topId), expiringKey(familyId)].map((key): Compare => ({
    key,
    target: 'mod',
    operator: '<',
    operand: revision + 1,
  }));
  // Another member may have stored a copy just before the run stopped.
  compare.push(...[...receiptsOf(request), ...familyKeysOf(request)].map(isAbsent));
  const keyMs = areKeysFull ? DURABLE_LIMITS.signalKeyMs : longKeyMs(state);
  const then = rejectionsOf(request).map((key) => put(key, lasting(keyMs)));
  // The archive lets a run be retried long after its key has expired.
  then.push(put(rejectedKey(topId), lasting(REVERSED_KEY_FACTOR * longKeyMs(state))));
  // In a batch, the comparisons would not see a copy of the signal that the same batch stores.
  transact(context, state.store, { compare, then, else: [] }, { ...request, lateReason: reason });
}

/** For a child or a step that is being compensated, only the end of its top run says whether a payment is unwanted. */
function rejectAsClosed(context: ApiContext, state: ApiState, request: SignalContinuation, revision: number): void {
  const { executionId, topId = executionId } = request;
  if (topId === executionId) return rejectAsLate(context, state, request, CLOSED, revision);
  respond(context, request, {
    type: 'not-signalled',
    executionId,
    code: 'unknown-run',
    reason: undecidedReason(topId),
  });
}

export function undecidedReason(topId: string): string {
  return `the run has failed or was cancelled, but ${topId} may still do its work; send the signal again later`;
}

export function respondAsLate(context: ApiContext, request: SignalContinuation, reason: string): void {
  respond(context, request, { type: 'not-signalled', executionId: request.executionId, code: 'ended', reason });
}

export function isLongSignal({ value, types = null }: Signal): boolean {
  return Math.max(jsonLength(value), jsonLength(types)) > LIMITS.shortValueLength;
}

export function countInbox(runId: string): readonly Operation[] {
  return ['', LONG_SIGNAL].map((start) => ({
    kind: 'range',
    prefix: inboxKey(runId, start),
    limit: 0,
    countOnly: true,
  }));
}

export function countsIn(results: readonly OperationResult[]): Pick<SignalLine, 'count' | 'longCount'> {
  const [count = 0, longCount = 0] = results.map((result) => (result.kind === 'range' ? result.count : 0));
  return { count, longCount };
}

/** The writes that add a signal to a run that is being created. That run must read it, because no other would. */
export function signalWrites(
  state: ApiState,
  { executionId, task }: RunRecord,
  signal: Signal,
  atMs: number,
): readonly Operation[] {
  // Without a run key, nothing refuses the submission when the space for keys is full.
  const keyUntilMs = task.dedupeKey === '' ? 0 : atMs + state.options.dedupeKeyMs;
  const request = { executionId, addressedTo: executionId, signal, keyUntilMs };
  return [
    ...messageWrites(state, request, atMs, 0, REQUIRED_SIGNAL),
    ...sharedReceiptWrites(state, request, task, atMs),
  ];
}

/** The messages of one transaction are ordered by their ids, so an id includes the index in the group. */
function idOf(state: ApiState, request: Addressed, atMs: number, index: number, mark = markOf(request)): string {
  const { signal } = request;
  const start = (isLongSignal(signal) ? LONG_SIGNAL : '') + mark;
  return start + messageIdOf(atMs, index.toString(36) + (keyHashesOf(signal)[formatOf(state)] ?? signal.id));
}

function messageWrites(
  state: ApiState,
  request: Addressed,
  atMs: number,
  index: number,
  mark?: string,
): readonly Operation[] {
  const { executionId, signal } = request;
  const { name, value, types } = signal;
  const [ofRequest] = receiptsOf(request);
  const leastMs = request.isContinued === true ? longKeyMs(state) : DURABLE_LIMITS.signalKeyMs;
  // A duplicate that an ended run rejects looks like a payment that nothing has handled.
  const keyMs = Math.max(leastMs, (request.keyUntilMs ?? 0) - atMs);
  const receipts = [...receiptsToWrite(state, request), ...familyReceiptsOf(state, request)].map((key) => {
    const keptMs = key === ofRequest ? DURABLE_LIMITS.signalRetryMs : keyMs;
    // The journal's limit bounds the keys of an open run, unless the run continues as new.
    const whileOpen = key !== ofRequest && request.isContinued !== true;
    return put(key, { executionId, untilMs: atMs + keptMs, ...(whileOpen && { whileOpen }) } satisfies ExpiringKey);
  });
  const body = { kind: 'signal', name, ...storedValue(value, types) } as const;
  return [...putMessage(executionId, idOf(state, request, atMs, index, mark), { atMs, body }), ...receipts];
}

function putSignalRecord(executionId: string, untilMs: number): Operation {
  return put(signalKey(executionId, ''), { executionId, untilMs } satisfies ExpiringKey);
}

/** Whether the signal came with a submission that can start the next run if this one ends first. */
function isRepeatable({ signal, submission }: Addressed): boolean {
  const task = submission?.execution.task;
  return task?.dedupeWhileOpen === true && plainSizeBytes({ task, signal }) <= SUBMISSION_BYTES;
}

/** A submission promises that a run gets its signal. If no other run can, this one must read it or fail. */
function markOf(request: Addressed): string {
  if (request.submission === undefined) return '';
  return isRepeatable(request) ? REPEATABLE_SIGNAL : REQUIRED_SIGNAL;
}

/** Stores the submission that a signal came with. See `durable/unread-signals.ts`. */
function submissionWrites(
  state: ApiState,
  request: SignalContinuation,
  atMs: number,
  index: number,
): readonly Operation[] {
  const { executionId, signal, submission } = request;
  if (submission === undefined) return [];
  const { task } = submission.execution;
  const writes = sharedReceiptWrites(state, request, task, atMs);
  if (!isRepeatable(request)) return writes;
  return [...writes, put(submissionsPrefix(executionId) + idOf(state, request, atMs, index), { task, signal })];
}

/** Adds a signal to a run that was found open. */
export function storeSignal(
  context: ApiContext,
  state: ApiState,
  request: SignalContinuation,
  found: Omit<SignalLine, 'waiting'>,
): void {
  const line = state.signalLines.get(request.executionId);
  if (line !== undefined) return void line.waiting.push(request);
  state.signalLines.set(request.executionId, { ...found, waiting: [request] });
  writeGroup(context, state, request.executionId);
}

function whyNoRoom({ store }: ApiState, { count, longCount }: SignalLine, signal: Signal): string | undefined {
  const { bufferedMessages, bufferedLongSignals } = DURABLE_LIMITS;
  if (count >= bufferedMessages) return `${count} unread messages, and the limit is ${bufferedMessages}`;
  if (count >= ALWAYS_BUFFERED && !hasRoom(store, bytesOfValue(signal) < TINY_BYTES ? 'tinySignal' : 'signal'))
    return `${count} unread messages, and the cluster's store is full`;
  if (longCount < bufferedLongSignals || !isLongSignal(signal)) return undefined;
  return `${longCount} unread signals of more than ${LIMITS.shortValueLength} characters, which is the limit`;
}

/** Other runs wait until a holder of the reserve ends. If it needs a large signal, a refusal would keep the store full. */
function mayUseReserve({ store }: ApiState, line: SignalLine, request: SignalContinuation): boolean {
  const { executionId, reserveHolders = [] } = request;
  if (line.count >= ALWAYS_BUFFERED) return false;
  if (reserveHolders.includes(executionId)) return true;
  // A holder can have any number of descendants, so their signals need a limit on the total size.
  return line.ancestors.some((id) => reserveHolders.includes(id)) && freeBytesOf(store, 'signal') > 0;
}

/** Responds and returns true if the signal cannot be added to the inbox now. */
function refuseIfNeeded(context: ApiContext, state: ApiState, line: SignalLine, request: SignalContinuation): boolean {
  const { executionId, signal, reserveHolders } = request;
  const usesReserve = mayUseReserve(state, line, request);
  const why = whyNoRoom(state, line, signal);
  if (line.isClosed && !isRepeatable(request)) rejectAsClosed(context, state, request, line.revision);
  else if (reserveHolders !== undefined && !usesReserve) reject(context, request, NO_ROOM);
  else if (why !== undefined) {
    const reason = `the run has ${why}; retry when it has received some`;
    respond(context, request, { type: 'not-signalled', executionId, code: 'inbox-full', reason });
  }
  // Signals to many runs can arrive together, before any response shows that the store is full.
  else if (!usesReserve && bytesOfValue(signal) >= LARGE_BYTES && wouldOverfill(state.store))
    askToRetry(context, request);
  else return false;
  return true;
}

function writeGroup(context: ApiContext, state: ApiState, executionId: string): void {
  const line = state.signalLines.get(executionId)!;
  const { waiting, count, revision, isClosed, createdMs } = line;
  while (waiting[0] !== undefined && refuseIfNeeded(context, state, line, waiting[0])) waiting.shift();
  if (waiting.length === 0) return void state.signalLines.delete(executionId);
  const room = DURABLE_LIMITS.bufferedMessages - count;
  const atMs = clusterMs(context, state);
  const receipts: string[] = [];
  const then = [isClosed ? closeInbox({ executionId, createdMs }) : putSignalRecord(executionId, atMs)];
  let bytes = 0;
  let size = 0;
  for (const [index, request] of waiting.slice(0, Math.min(room, batchLimit(context, GROUP_MAX))).entries()) {
    // An earlier run of the family may reject a repetition of the signal at the same time.
    const own = [...receiptsToWrite(state, request), ...rejectionsOf(request).slice(-1)];
    const writes = [...messageWrites(state, request, atMs, index), ...submissionWrites(state, request, atMs, index)];
    for (const write of writes) if (write.kind === 'put') bytes += plainSizeBytes(write.value);
    if (own.some((key) => receipts.includes(key)) || then.length + writes.length > WRITES_MAX) break;
    // Only the first signal was checked against the limits for long signals and for a full store.
    const isAlone = isLongSignal(request.signal) || request.reserveHolders !== undefined;
    if (index > 0 && (bytes > BATCH_BYTES || isAlone)) break;
    // Ids that start differently would not keep the order of the group.
    if (waiting[0] !== undefined && markOf(request) !== markOf(waiting[0])) break;
    size++;
    receipts.push(...own);
    then.push(...writes);
    if (isAlone) break;
  }
  const open = openKey(executionId);
  const isCounted: Compare = { key: signalKey(executionId, ''), target: 'mod', operator: '<', operand: revision + 1 };
  const reads = [open, isCounted.key, ...receipts].map((key): Operation => ({
    kind: 'get',
    key,
    keysOnly: key === open,
  }));
  const transaction = {
    compare: [isPresent(open), isCounted, ...receipts.map(isAbsent)],
    then: [...then, ...countInbox(executionId)],
    else: [...reads, ...countInbox(executionId)],
  };
  const group = waiting.splice(0, size);
  transactTogether(context, state.store, 'signals', transaction, { kind: 'signal-group', executionId, group });
}

/** Responds to the group, and writes the next one. Returns the signals that were rejected, or whose run has ended, meanwhile. */
export function settleGroup(
  context: ApiContext,
  state: ApiState,
  settled: Settled<SignalGroupContinuation>,
): readonly SignalContinuation[] {
  const { executionId, group } = settled.continuation;
  const line = state.signalLines.get(executionId)!;
  const late: SignalContinuation[] = [];
  if (settled.kind === 'failed') {
    for (const request of group) fail(context, request.submission ?? request, settled);
    for (const request of line.waiting.splice(0)) askToRetry(context, request);
  } else {
    const { kind, results, revision } = settled;
    Object.assign(line, { ...countsIn(results.slice(-2)), revision });
    const found = kind === 'lost' ? results.slice(1, -2).flatMap((result) => foundIn(result) ?? []) : [];
    line.isClosed ||= found.some((entry) => expiringKeyIn(entry)?.closedRunMs === line.createdMs);
    const again: SignalContinuation[] = [];
    for (const request of group) {
      const receipt = found.find(({ key }) => receiptsOf(request).includes(key));
      if (found.some(({ key }) => rejectionsOf(request).includes(key))) late.push(request);
      else if (kind === 'lost' && receipt === undefined) again.push(request);
      else confirm(context, request, expiringKeyIn(receipt)?.executionId ?? executionId, kind === 'lost');
    }
    line.waiting.unshift(...again);
    if (kind === 'lost' && foundIn(results[0]!) === undefined) late.push(...line.waiting.splice(0));
  }
  writeGroup(context, state, executionId);
  return late;
}

export function confirm(
  context: ApiContext,
  request: SignalContinuation,
  executionId: string,
  isDuplicate: boolean,
): void {
  const submissionId = request.submission?.submissionId;
  if (submissionId === undefined) return respond(context, request, { type: 'signalled', executionId, isDuplicate });
  const taskId = taskIdOf(executionId);
  respond(context, request, { type: 'accepted', submissionId, taskId, executionId, generation: 0, isDuplicate: true });
}
