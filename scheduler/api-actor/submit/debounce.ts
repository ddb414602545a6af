import type { KeyValue, Operation } from '../../../protocols/coordinator/index.js';
import { batchLimit, readStore, type Completed, type Settled } from '../../../protocols/recipes/client/client.js';
import { transactTogether } from '../../../protocols/recipes/client/lanes.js';
import { clusterMs } from '../../clock/cluster-time-user.js';
import { OLDEST_VERSION } from '../../model/cluster-versions.js';
import { debounceOrderKey } from '../../model/task.js';
import type { RunRecord } from '../../model/run/records.js';
import { askToRetry, rejectSubmission, fail } from '../../requests/responses.js';
import { expiringKeyIn, RETRY_WINDOW_MS, type ExpiringKey } from '../../store/expiring-key.js';
import { findRun, LOOKUPS_MAX, lookupOperations } from '../../store/find-run.js';
import { doneKey, openKey, scheduleKey } from '../../store/keys.js';
import { foundIn, isAbsent, isUnchanged, put } from '../../store/operations.js';
import { awaitsOrderKey } from '../../store/order-keys.js';
import { decodePlaced, rewriteWaiting, type StoredPlaced } from '../../store/places.js';
import type { CreateContinuation, DebounceContinuation } from '../continuations.js';
import type { ApiContext, ApiState } from '../state.js';
import { accept, createQueued, scheduleAllowing } from './create.js';
import { acceptIfRepeated, keysOf, receiptsToCheck } from './reusable-keys.js';

/*
 * A debounced submission replaces the definition of the waiting run that holds its key, and postpones that run. If
 * there is no such run, it creates one. As for other reusable keys, a record per submission makes a resent request
 * harmless: it cannot bring back an older input. The runs of one key share an order key, so that the retry of an older
 * run cannot bring it back either.
 *
 * The submissions with one key wait in a line and are handled a group at a time. This keeps their order, and a group
 * writes only its last input.
 */

/** Each submission takes three reads, or six with a signal, and a request allows 128 operations. */
const GROUP_MAX = 40;
const READS_EACH = 3;

type Group = readonly CreateContinuation[];

export function debounce(context: ApiContext, state: ApiState, given: CreateContinuation): void {
  // An older member would start such a run before it is due, or replace it and never free its order key.
  const submission = state.clusterVersion > OLDEST_VERSION ? withOrderKey(given) : given;
  const [key] = keysOf(submission.execution);
  const line = state.debounceLines.get(key);
  if (line !== undefined) return void line.push(submission);
  state.debounceLines.set(key, [submission]);
  nextGroup(context, state, key);
}

function withOrderKey(submission: CreateContinuation): CreateContinuation {
  const { execution: run } = submission;
  return { ...submission, execution: { ...run, task: { ...run.task, orderKey: debounceOrderKey(run.task) } } };
}

/** Starts on the next submissions in a line. Those in `conflicted` go first, unless they have conflicted too often. */
function nextGroup(context: ApiContext, state: ApiState, key: string, conflicted: Group = []): void {
  const line = state.debounceLines.get(key)!;
  for (const submission of conflicted.toReversed()) {
    if (submission.triesLeft === 0) askToRetry(context, submission);
    else line.unshift({ ...submission, triesLeft: submission.triesLeft - 1 });
  }
  if (line.length === 0) return void state.debounceLines.delete(key);
  // A resent request waits for the next group, because a transaction cannot write its record twice.
  const size = line.slice(0, GROUP_MAX).some(({ signal }) => signal !== undefined) ? GROUP_MAX / 2 : GROUP_MAX;
  const ids = line.slice(0, batchLimit(context, size)).map(({ submissionId }) => submissionId);
  const repeatedAt = ids.findIndex((id, index) => ids.indexOf(id) < index);
  const group = line.splice(0, repeatedAt < 0 ? ids.length : repeatedAt);
  read(context, state, { kind: 'debounce', step: 'read', key, group, lookupsLeft: LOOKUPS_MAX });
}

function read(context: ApiContext, { store }: ApiState, request: DebounceContinuation, place?: string): void {
  const { key, group, holderId } = request;
  const reads: Operation[] = [
    ...group.flatMap(receiptsToCheck).map((receipt): Operation => ({ kind: 'get', key: receipt })),
    ...group.flatMap(({ execution: run }): Operation[] => [
      { kind: 'get', key: keysOf(run)[1] },
      { kind: 'get', key: openKey(run.executionId), keysOnly: true },
      { kind: 'get', key: doneKey(run.executionId), keysOnly: true },
    ]),
    { kind: 'get', key },
    { kind: 'get', key: scheduleKey(group[0]!.execution.task.id) },
    ...(holderId === undefined ? [] : lookupOperations(holderId, place)),
  ];
  readStore(context, store, reads, request);
}

export function debounceSettled(context: ApiContext, state: ApiState, settled: Settled<DebounceContinuation>): void {
  const { step, key, group, holderId } = settled.continuation;
  if (settled.kind === 'lost') return nextGroup(context, state, key, group);
  if (settled.kind === 'done' && step === 'read') return groupRead(context, state, settled);
  for (const submission of group) {
    if (settled.kind === 'failed') fail(context, submission, settled);
    else accept(context, state, submission, holderId!, true);
  }
  nextGroup(context, state, key);
}

function groupRead(context: ApiContext, state: ApiState, settled: Completed<DebounceContinuation>): void {
  const [request, results] = [settled.continuation, [...settled.results]];
  const { key, group, lookupsLeft } = request;
  const receipts = group.map((one) => results.splice(0, receiptsToCheck(one).length).map(foundIn));
  const ofKey = results.slice(READS_EACH * group.length);
  const [record, schedule] = ofKey.map(foundIn);
  const holderId = expiringKeyIn(record)?.executionId;
  const { placed, movedTo } = findRun(ofKey.slice(2));
  if (holderId !== undefined && (holderId !== request.holderId || movedTo !== undefined)) {
    if (lookupsLeft === 0) return nextGroup(context, state, key, group);
    const place = holderId === request.holderId ? movedTo : undefined;
    return read(context, state, { ...request, holderId, lookupsLeft: lookupsLeft - 1 }, place);
  }
  const fresh = group.filter((submission, index) => {
    const [noted, open, done] = results.slice(READS_EACH * index, READS_EACH * (index + 1)).map(foundIn);
    const known = (open ?? done) ? submission.execution.executionId : expiringKeyIn(noted)?.executionId;
    return !acceptIfRepeated(context, state, submission, known, receipts[index]!);
  });
  const [first, ...others] = fresh;
  if (first === undefined) return nextGroup(context, state, key);
  const holder = holderId === undefined ? undefined : placed && decodePlaced(placed);
  const after = holder && postponed(holder, fresh.at(-1)!.execution, clusterMs(context, state));
  if (holder && after) return replace(context, state, { ...request, group: fresh }, record!, holder, after);
  state.debounceLines.get(key)!.unshift(...others);
  create(context, state, holder ? behind(holder, first) : first, record, schedule);
}

/** An order queue is sorted by due time, and an earlier run may have had a longer debounce period. */
function behind({ value }: StoredPlaced, submission: CreateContinuation): CreateContinuation {
  const { execution: run } = submission;
  if (!awaitsOrderKey(value.execution)) return submission;
  const notBeforeMs = Math.max(run.notBeforeMs, value.execution.notBeforeMs + 1);
  return { ...submission, execution: { ...run, notBeforeMs } };
}

/** The waiting run with the definition of `latest`. Undefined if the run has started, was cancelled or has reached its maximum wait. */
function postponed({ value }: StoredPlaced, { task: latest, trace }: RunRecord, nowMs: number): RunRecord | undefined {
  const { trace: _replaced, ...run } = value.execution;
  // The run may hold a signal, which a plain handler would not read.
  const task = run.task.durable === true ? { ...latest, durable: true } : latest;
  // Replacing stops at the maximum wait. Otherwise a stream of submissions could fail every assignment of the run.
  const latestMs = run.createdMs + (task.debounceMaxWaitMs ?? Infinity);
  const hasStarted = value.writes > 1 || run.holdsOrderKey === true || run.owesUndo === true;
  if (hasStarted || run.task.debounceMs === undefined || nowMs >= latestMs) return undefined;
  return { ...run, task, notBeforeMs: Math.min(nowMs + task.debounceMs!, latestMs), ...(trace && { trace }) };
}

function replace(
  context: ApiContext,
  state: ApiState,
  request: DebounceContinuation,
  record: KeyValue,
  holder: StoredPlaced,
  after: RunRecord,
): void {
  const note: ExpiringKey = { executionId: after.executionId, untilMs: clusterMs(context, state) + RETRY_WINDOW_MS };
  const noteKeys = request.group.map(({ execution }) => keysOf(execution)[1]);
  const { compare, then } = rewriteWaiting(holder, after, isUnchanged(record.key, record.modRevision));
  const transaction = {
    compare: [...compare, ...noteKeys.map(isAbsent)],
    then: [...then, ...noteKeys.map((key) => put(key, note))],
    else: [],
  };
  transactTogether(context, state.store, 'duplicates', transaction, { ...request, step: 'replace' });
}

function create(
  context: ApiContext,
  state: ApiState,
  submission: CreateContinuation,
  record: KeyValue | undefined,
  schedule: KeyValue | undefined,
): void {
  const { executionId, notBeforeMs } = submission.execution;
  const [key, noteKey] = keysOf(submission.execution);
  const noSchedule = scheduleAllowing(submission, schedule);
  if (typeof noSchedule === 'string') {
    rejectSubmission(context, submission, noSchedule);
    return nextGroup(context, state, key);
  }
  const taken: ExpiringKey = { executionId, untilMs: notBeforeMs, whileOpen: true };
  createQueued(
    context,
    state,
    { ...submission, isDebounced: true },
    {
      compare: [...noSchedule, isUnchanged(key, record?.modRevision ?? 0), isAbsent(noteKey)],
      then: [put(key, taken)],
    },
  );
}

/** Call with the result of creating a debounced run. Returns false if the submission went back into its line. */
export function debouncedRunSettled(
  context: ApiContext,
  state: ApiState,
  { kind, continuation: submission }: Settled<CreateContinuation>,
): boolean {
  const hasConflict = kind === 'lost' && submission.refusal === undefined;
  nextGroup(context, state, keysOf(submission.execution)[0], hasConflict ? [submission] : []);
  return !hasConflict;
}
