import type { Compare, KeyValue, Operation, OperationResult } from '../../../protocols/coordinator/index.js';
import { MERGE, transact, type Merging, type Transaction } from '../../../protocols/recipes/client/client.js';
import { addToLane, transactTogether } from '../../../protocols/recipes/client/lanes.js';
import { namespaceOf } from '../../model/namespaces/names.js';
import { observe } from '../../observations.js';
import { isToBeRemembered } from '../../retention/remembered-key.js';
import { expiringKeyIn } from '../../store/expiring-key.js';
import {
  doneKey,
  expiringKey,
  idKeys,
  KEYS,
  openKey,
  scheduleKey,
  successorKey,
  type IdKeys,
} from '../../store/keys.js';
import { createRun, foundIn, isAbsent, isUnchanged, readRun } from '../../store/operations.js';
import { endsBefore, holdingOrderKey, orderQueueOf, readLastFrom, takingOrderKey } from '../../store/order-keys.js';
import { placeNew } from '../../store/places.js';
import { decodeCursor, type Cursor, type RunRecord } from '../../model/run/records.js';
import { isEnded } from '../../store/schedule.js';
import { addsLongKey, signalWrites } from '../durable/signal-lines.js';
import { queueForAdmission } from './admission.js';
import { withoutExpiredTicks } from '../../store/tick-timing.js';
import { clusterMs } from '../../clock/cluster-time-user.js';
import type { ApiContext, ApiState } from '../state.js';
import { goFirst, joinLine } from './order-lines.js';
import type { CreateContinuation, FurtherWrites } from '../continuations.js';
import { isSubmissionKey, KEY_FORM } from '../../model/limits.js';
import { releaseLoad, respond } from '../../requests/responses.js';
import {
  awaitSlot,
  claimSlot,
  wouldBeSetAside,
  type Create,
  type Slot,
} from '../../dispatcher/reservation/api-side.js';
import { knownPausesOf } from '../../store/paused-tasks.js';
import { signalExisting } from '../durable/signals.js';

export function validateSubmissionId(submissionId: string): string | undefined {
  return isSubmissionKey(submissionId) ? undefined : `submissionId: use ${KEY_FORM}`;
}

/**
 * Creates a run that is due immediately. The run goes directly to a worker if the dispatcher can reserve a slot. See
 * `dispatcher/reservation/protocol.ts`.
 */
export function createWithSlotIfFree(context: ApiContext, state: ApiState, submission: CreateContinuation): void {
  const { task } = submission.execution;
  if (task.executor.kind !== 'workflow' && knownPausesOf(state.store, task).length > 0) {
    return createQueued(context, state, { ...submission, execution: { ...submission.execution, hasOwnQueue: true } });
  }
  const first = task.orderKey === undefined ? submission : goFirst(state, submission);
  if (first === undefined || first.signal !== undefined || !awaitSlot(context, state, first))
    createWithoutSlot(context, state, first ?? submission);
}

/**
 * Returns a callback that creates a submission's run. It is called when the submission stops waiting for a worker slot.
 */
export function runCreator(context: ApiContext, state: ApiState): Create<CreateContinuation> {
  return (submission, slot) =>
    slot ? createAssigned(context, state, submission, slot) : createWithoutSlot(context, state, submission);
}

function createWithoutSlot(context: ApiContext, state: ApiState, submission: CreateContinuation): void {
  if (!wouldBeSetAside(state, submission.execution.task)) return createQueued(context, state, submission);
  createQueued(context, state, { ...submission, execution: { ...submission.execution, isSetAside: true } });
}

/** Creates a run and assigns it directly to the worker that owns `slot`. */
function createAssigned(context: ApiContext, state: ApiState, submission: CreateContinuation, slot: Slot): void {
  const { execution: run } = submission;
  const keys = idKeys(run.executionId);
  const { compare, then } = claimSlot(context, state, holdingOrderKey(run, run.notBeforeMs), slot, keys);
  const transaction = withKeyGuards(submission, {
    compare: [...compare, ...scheduleGuards(submission)],
    then,
    else: keyOnlyReads(keys, scheduleKey(run.task.id)),
  });
  const slotFrom = { node: slot.node, token: slot.slots.token };
  transactTogether(
    context,
    state.store,
    'submissions',
    takingOrderKey(run, transaction, true),
    { ...submission, slotFrom },
    mergingOf(submission),
  );
}

/**
 * A submission with a dedupe key is often a duplicate, which would fail the runs that it is merged with. A failed merge
 * also delays its runs, which would let later runs with the same order key overtake them.
 */
function mergingOf({ execution, inOrder }: CreateContinuation): Merging | undefined {
  return execution.task.dedupeKey === '' && inOrder?.isAlone !== false ? MERGE : undefined;
}

/**
 * A new dedupe key needs room for its marker. And the retry of a durable run holds the key of the first run, also after
 * retention has forgotten that run. So may a run that was submitted with the same key and an option for it.
 */
function withKeyGuards(submission: CreateContinuation, creation: Transaction): Transaction {
  const { execution, row, isKeyFree, signal } = submission;
  const { executionId, task } = execution;
  if (!isToBeRemembered(executionId))
    return signal && addsLongKey({ signal, submission }) ? unlessAnyOf([KEYS.keysFull], creation) : creation;
  const keys = [successorKey(executionId), ...(task.dedupeKey === '' ? [] : [KEYS.keysFull])];
  // The id of an outbox row's run is final, so the row cannot join another run.
  if (task.dedupeKey !== '' && row === undefined && isKeyFree !== true) keys.push(expiringKey(executionId));
  return unlessAnyOf(keys, creation);
}

function unlessAnyOf(keys: readonly string[], creation: Transaction): Transaction {
  return {
    compare: [...creation.compare, ...keys.map(isAbsent)],
    then: creation.then,
    else: [...creation.else, ...keys.map((key): Operation => ({ kind: 'get', key }))],
  };
}

/** The id of the retry that made a creation fail, if there is one. */
export function retryAmong({ executionId }: RunRecord, results: readonly OperationResult[]): string | undefined {
  return expiringKeyIn(results.map(foundIn).find((entry) => entry?.key === successorKey(executionId)))?.executionId;
}

/** The task must have no schedule, unless the submission leaves the schedule alone. */
function scheduleGuards({ execution, keepsSchedule }: CreateContinuation): readonly Compare[] {
  return keepsSchedule === true ? [] : [isAbsent(scheduleKey(execution.task.id))];
}

/**
 * Creates a pending run, which waits in the store for a worker. `schedule` adds conditions and operations to
 * the transaction. The default is `scheduleGuards`.
 */
export function createQueued(
  context: ApiContext,
  state: ApiState,
  submission: CreateContinuation,
  schedule: FurtherWrites = { compare: scheduleGuards(submission), then: [] },
): void {
  const { options, store } = state;
  const { inOrder } = submission;
  const queue = orderQueueOf(submission.execution.task);
  // A debounced submission has come through the line of its key, and its position is its due time.
  if (queue !== undefined && inOrder === undefined && submission.isDebounced !== true)
    return createInOrder(context, state, joinLine(context, state, submission, schedule));
  const { execution: run, signal } = submission;
  const isPlaced = options.assigns;
  const { compare, then } = isPlaced ? placeNew(run) : createRun(run);
  const rival = rivalKeys(submission);
  const creation: Transaction = {
    compare: [
      ...compare,
      ...schedule.compare,
      ...rival.map(isAbsent),
      ...(inOrder ? [endsBefore(queue!, inOrder.fromMs)] : []),
    ],
    then: [...then, ...schedule.then, ...(signal ? signalWrites(state, run, signal, run.createdMs) : [])],
    else: [
      ...conflictReads(run, isPlaced),
      ...rival.map((key): Operation => ({ kind: 'get', key })),
      ...(inOrder ? [readLastFrom(queue!, inOrder.fromMs)] : []),
    ],
  };
  const transaction = isPlaced ? withKeyGuards(submission, creation) : creation;
  const followsPrevious = inOrder !== undefined && run.notBeforeMs > inOrder.fromMs;
  const part = { transaction, continuation: submission, followsPrevious };
  if (namespaceOf(run.task.id) !== '') queueForAdmission(context, state, part);
  else if (isPlaced && followsPrevious) addToLane(context, store, 'submissions', part);
  else if (isPlaced) transactTogether(context, store, 'submissions', transaction, submission, mergingOf(submission));
  else transact(context, store, transaction, submission);
}

/** Writes a group of submissions from the line of an order key. */
export function createInOrder(context: ApiContext, state: ApiState, group: readonly CreateContinuation[]): void {
  for (const submission of group) createQueued(context, state, submission, submission.inOrder?.further);
}

/**
 * Returns the store reads that explain a failed create. They fetch any open or finished run with the same id, and the
 * task's schedule.
 */
export function conflictReads(run: RunRecord, isPlaced = true): readonly Operation[] {
  const { executionId, task } = run;
  const schedule = scheduleKey(task.id);
  if (isPlaced) return keyOnlyReads(idKeys(executionId), schedule);
  return [...readRun(executionId), { kind: 'get', key: schedule }];
}

export function rivalKeys({ rivalId }: CreateContinuation): readonly string[] {
  return rivalId === undefined ? [] : [openKey(rivalId), doneKey(rivalId)];
}

/** Like `conflictReads`, but omits the run's record and returns only its key. This keeps batch responses small. */
function keyOnlyReads({ open, done }: IdKeys, schedule: string): readonly Operation[] {
  return [
    { kind: 'get', key: open, keysOnly: true },
    { kind: 'get', key: done, keysOnly: true },
    { kind: 'get', key: schedule },
  ];
}

/**
 * Responds with `accepted` and the id of the new run, or of the existing run for a duplicate.
 * The existing run first gets the submission's signal, if there is one.
 */
export function accept(
  context: ApiContext,
  state: ApiState,
  submission: CreateContinuation,
  executionId: string,
  isDuplicate: boolean,
): void {
  const { submissionId, signal } = submission;
  const taskId = submission.execution.task.id;
  releaseLoad(submission);
  observe(context, { type: 'task-accepted', submissionId, taskId, executionId, isDuplicate });
  if (signal !== undefined && isDuplicate) return signalExisting(context, state, submission, executionId, signal);
  respond(context, submission, { type: 'accepted', submissionId, taskId, executionId, generation: 0, isDuplicate });
}

/** The condition for creating the run of a one-off task, or the reason to reject it: a schedule has its id. */
export function scheduleAllowing(
  { execution, keepsSchedule }: CreateContinuation,
  schedule: KeyValue | undefined,
): readonly Compare[] | string {
  if (keepsSchedule === true) return [];
  const taskId = execution.task.id;
  const key = scheduleKey(taskId);
  if (schedule === undefined) return [isAbsent(key)];
  const cursor = decodeCursor(schedule)?.value;
  if (cursor === undefined || isEnded(cursor)) return [isUnchanged(key, schedule.modRevision)];
  return `a schedule has the id ${taskId}; use another id, run it once with "orrery schedule run ${taskId}", or remove it first`;
}

/** Returns a changed, paused or removed schedule without the superseded ticks that are too old to keep. */
export function scheduleToStore(context: ApiContext, state: ApiState, changed: Cursor): Cursor {
  const oldestMs = clusterMs(context, state) - state.options.retentionMs;
  return withoutExpiredTicks(context.calendar, changed, oldestMs);
}
