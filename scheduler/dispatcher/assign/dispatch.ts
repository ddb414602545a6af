import type { KeyValue } from '../../../protocols/coordinator/index.js';
import { markedIfDurable } from '../../model/durable/durable-run.js';
import { MERGE, type Part, type Settled } from '../../../protocols/recipes/client/client.js';
import { isLaneFree, transactAll, TRANSACTIONS_MAX } from '../../../protocols/recipes/client/lanes.js';
import { clusterMs } from '../../clock/cluster-time-user.js';
import { claimed } from '../../model/run/run.js';
import { workTypeOf } from '../../model/routing/offer.js';
import type { TaskDefinition } from '../../model/task.js';
import { observe } from '../../observations.js';
import { learnRollbacks, withVersion } from '../../rollouts/choice.js';
import { isQueueOfClass } from '../../store/keys.js';
import { foundIn, isUnchanged } from '../../store/operations.js';
import { holdingOrderKey, takingOrderKey } from '../../store/order-keys.js';
import { isNotPaused, knownPausesOf } from '../../store/paused-tasks.js';
import {
  claimOf,
  isBaseCurrent,
  leaveOrderQueue,
  moveOn,
  moveToOwnQueue,
  positionOf,
  POSITIONS,
  setAside,
  type StoredPlaced,
} from '../../store/places.js';
import { isReady, mirrorRevision, MIRRORS } from '../base-state.js';
import { countStart, startSettled, unsettledStart } from '../limits/limits.js';
import { noteTaken, takingSettled } from '../limits/order-keys.js';
import { withRateRecords } from '../limits/stored-rates.js';
import type { AssignContinuation, Continuation, DispatcherContext } from '../messages.js';
import { addEntry, readQueue } from '../queues/queues.js';
import type { LeaderState } from '../state.js';
import { isLive, probeWorkers } from '../workers/liveness.js';
import {
  candidatesFor,
  matches,
  matchingWorkers,
  releaseAwaiting,
  releaseGates,
  acceptsUnrouted,
  type FreeWorker,
  type Roster,
} from '../workers/roster.js';
import { findFreeWorkers, hasSlot, suspendPrefetch, takeSlot } from '../workers/slots.js';
import { assignmentOf, forgetAssignments, isOutdated, noteAssignment } from './assignments.js';
import { startRound, extendRound, hasDueWork, nextCandidate, takeCandidate, untilNextMs } from './fair-order.js';
import { withRoom } from '../../capacity/runs.js';
import { admit, awaitRoom, withLoan, type Grant } from '../room/reserve.js';
import { grantSettled, pollRoomLater } from '../room/review.js';

const LANE = 'assign';
/** The maximum number of assignments in flight. */
const ASSIGNED_MAX = 4 * TRANSACTIONS_MAX;
/** The delay before retrying a rejected assignment. A rejection means that the dispatcher's caches are stale. */
const RETRY_MS = 100;

/** Assigns due runs to workers with free slots, and sets a timer for the next run that becomes due. */
export function dispatch(context: DispatcherContext, state: LeaderState): void {
  const { leadership } = state;
  if (!isReady(state)) return;
  const maySend = isLaneFree(state.store, LANE);
  const timeMs = clusterMs(context, state);
  const needsWorkers = (maySend && hasDueWork(state, timeMs)) || leadership.roster.awaited.size > 0;
  const free = needsWorkers ? findFreeWorkers(state) : [];
  // Some queues are waiting for a free worker. Unblock them even if nothing can be assigned right now. Otherwise a new
  // submission could take the free slot ahead of their older runs.
  releaseAwaiting(leadership, free);
  const holdMs = hasDueWork(state, timeMs) && free.length > 0 ? probeWorkers(context, state) : 0;
  const workers = maySend && holdMs === 0 ? free.filter((worker) => isLive(context, state, worker)) : [];
  const slotsFree = workers.reduce((sum, worker) => sum + worker.slotsFree, 0);
  const round = startRound(state, timeMs, workers, Math.min(slotsFree, ASSIGNED_MAX));
  const parts: Part<Continuation>[] = [];
  let candidate = nextCandidate(context, state, round);
  let isPrefetchSuspended = false;
  for (let taken = 1; candidate !== undefined && parts.length < ASSIGNED_MAX && workers.some(hasSlot); taken++) {
    if (taken === slotsFree + 1) extendRound(state, round, ASSIGNED_MAX);
    // A rate-limited run must not be prefetched. If disabling prefetch leaves fewer slots, pick the next run again.
    const hasFewerSlots = suspendPrefetch(state, workers, candidate.queue);
    isPrefetchSuspended ||= hasFewerSlots;
    const queueEntry = leadership.queues.byPrefix.get(candidate.queue)?.entries[0];
    const run = hasFewerSlots ? undefined : takeCandidate(context, state, round, candidate.queue);
    const part = run && assignOrQueue(context, state, run, candidate.queue, queueEntry, workers);
    if (part !== undefined) parts.push(part);
    candidate = nextCandidate(context, state, round);
  }
  leadership.assignments.isBehind = candidate !== undefined || isPrefetchSuspended;
  const wakeInMs = holdMs > 0 ? holdMs : untilNextMs(leadership.queues, round);
  if (wakeInMs === Infinity) context.cancelTimer('dispatch');
  else context.setTimer('dispatch', Math.max(1, Math.ceil(wakeInMs)), { type: 'dispatch-now' });
  pollRoomLater(context, state);
  if (parts.length === 0) return;
  transactAll(context, state.store, LANE, parts);
  // Lets the simulator depose the leader while the assignments are in flight.
  if (context.faultPoint('dispatcher.resign-early')) context.setTimer('resign', 1, { type: 'resign-now' });
}

function workerFilter(roster: Roster, task: TaskDefinition, queue: string): (worker: FreeWorker) => boolean {
  if (isQueueOfClass(queue)) {
    // Listing all candidates for each run would be slow with many workers.
    if (task.route?.shard === undefined && roster.workers.some((worker) => matches(worker, task)))
      return (worker) => matches(worker, task);
    const candidates = candidatesFor(roster, task);
    return ({ name }) => candidates.includes(name);
  }
  const type = workTypeOf(task.executor);
  return (worker) => acceptsUnrouted(worker, type);
}

/**
 * Builds the transaction that assigns a run. If no free worker matches, the run goes to a separate queue instead, where
 * it cannot block other runs. It waits there until a matching worker is free.
 */
function assignOrQueue(
  context: DispatcherContext,
  state: LeaderState,
  before: StoredPlaced,
  queue: string,
  queueEntry: KeyValue | undefined,
  workers: readonly FreeWorker[],
): Part<Continuation> | undefined {
  const { assignments, roster, guard, orderKeys } = state.leadership;
  const { executionId, task } = before.value.execution;
  noteTaken(orderKeys, queue);
  const earlier = assignmentOf(assignments, executionId);
  // A run that moved to another queue may briefly appear in the caches of both the old and the new queue.
  if (earlier !== undefined && (earlier.revision === 0 || earlier.fromRevision > before.revision)) {
    scheduleReread(context, queue);
    return undefined;
  }
  // A workflow comes here only to take its order key. The conductor then starts it.
  const isWorkflow = task.executor.kind === 'workflow';
  const isPaused = knownPausesOf(state.store, task).length > 0;
  const room = admit(state, before.value.execution);
  const lacksRoom = typeof room === 'string';
  const needsWorker = !isPaused && !isWorkflow && !lacksRoom;
  const worker = needsWorker ? takeSlot(workers, workerFilter(roster, task, queue)) : undefined;
  noteAssignment(assignments, executionId, {
    worker: worker?.name ?? '',
    queue,
    fromRevision: before.revision,
    revision: 0,
    untilMs: Infinity,
    hasReturned: false,
    registration: worker?.entry,
    queueEntry,
    setAsideType: needsWorker && worker === undefined ? workTypeOf(task.executor) : undefined,
  });
  const continuation: AssignContinuation = { kind: worker === undefined ? 'set-aside' : 'assign', executionId, queue };
  if (isWorkflow) return { transaction: leaveOrderQueue(before, guard, clusterMs(context, state)), continuation };
  if (isPaused) return { transaction: moveToOwnQueue(before, guard), continuation };
  if (lacksRoom) return { transaction: awaitRoom(before, guard), continuation };
  if (worker === undefined) return { transaction: setAside(before, guard), continuation };
  return assignmentPart(context, state, before, worker, continuation, room);
}

function assignmentPart(
  context: DispatcherContext,
  state: LeaderState,
  before: StoredPlaced,
  worker: FreeWorker,
  continuation: AssignContinuation,
  loan: Grant | undefined,
): Part<Continuation> {
  const { guard, token, roster, ledger } = state.leadership;
  const { name, entry: workerEntry, announcement } = worker;
  const marked = markedIfDurable(before.value.execution, announcement.offer?.types);
  const run = withRoom(marked, loan && { loan, hasBorrowed: true });
  const { executionId, task } = run;
  if (loan !== undefined) ledger.granted = { executionId, revision: Infinity };
  const timeMs = clusterMs(context, state);
  const claim = claimOf({ worker: name, session: announcement.session, token }, timeMs);
  const isWorkerUnchanged = isUnchanged(workerEntry.key, workerEntry.modRevision);
  const guards = [guard, isWorkerUnchanged].concat(isNotPaused(task), isBaseCurrent(state));
  // Assignments in one batch share a revision, so consecutive positions keep their fencing tokens distinct.
  state.position = (state.position + 1) % POSITIONS;
  const part: Part<Continuation> = {
    transaction: withVersion(state.rollbacks, claimed(holdingOrderKey(run, timeMs), claim), announcement, (after) =>
      withRateRecords(
        state,
        task,
        timeMs,
        takingOrderKey(run, withLoan(after, moveOn(before, after, positionOf(state), guards))),
      ),
    ),
    continuation,
    // A failed merge delays its runs, which would let later runs of the same limit overtake them.
    merging: task.limit === undefined ? MERGE : undefined,
  };
  const isPaced = countStart(state, run, name, part, context.nowMs());
  if (isPaced)
    observe(context, { type: 'paced-start-sent', executionId, attempt: run.attempt + 1, sentMs: context.nowMs() });
  const shard = task.route?.shard;
  if (shard !== undefined)
    observe(context, { type: 'shard-routed', shard, owner: name, among: matchingWorkers(roster, task) });
  return part;
}

function scheduleReread(context: DispatcherContext, queue: string): void {
  if (queue !== '') context.setTimer(`again/${queue}`, RETRY_MS, { type: 'read-queue', queue });
}

export function assignmentSettled(
  context: DispatcherContext,
  state: LeaderState,
  { kind, executionId, queue }: AssignContinuation,
  settled: Settled,
): void {
  const { leadership } = state;
  const { assignments } = leadership;
  learnRollbacks(state.rollbacks, settled);
  const isStart = kind === 'assign';
  const unsettled = isStart ? unsettledStart(leadership.counts, executionId, settled) : undefined;
  if (unsettled !== undefined) return transactAll(context, state.store, LANE, [unsettled]);
  if (isStart) releaseGates(leadership, startSettled(state, executionId, settled, context.nowMs()));
  if (isStart) grantSettled(state, executionId, settled);
  if (settled.kind === 'done') takingSettled(state, queue, settled.revision);
  const assignment = assignmentOf(assignments, executionId);
  if (assignment !== undefined && settled.kind === 'done') {
    assignment.revision = settled.revision;
    assignment.queueEntry = undefined;
    // The run went to a queue, so it will never appear in the watch cache of assigned runs.
    if (!isStart) assignment.untilMs = context.nowMs() + RETRY_MS;
    if (assignment.hasReturned) readQueue(context, state, queue);
  } else if (assignment !== undefined) {
    // Round to whole microseconds, like the clock. If the delay ended after the reread, the run would never be retried.
    const untilMs = Math.round(1000 * (context.nowMs() + RETRY_MS)) / 1000;
    const [indexEntry] = settled.kind === 'lost' ? settled.results.map(foundIn) : [];
    noteAssignment(assignments, executionId, {
      ...assignment,
      worker: '',
      revision: Number.MAX_SAFE_INTEGER,
      untilMs,
      isStillWaiting: indexEntry?.modRevision === assignment.fromRevision,
    });
    scheduleReread(context, queue);
  }
  if (isStart && settled.kind === 'done') assignments.assignedInBatch++;
  if (settled.left > 0) return;
  const count = assignments.assignedInBatch;
  if (settled.kind !== 'failed' && count > 0)
    observe(context, { type: 'executions-assigned', token: leadership.token, revision: settled.revision, count });
  assignments.assignedInBatch = 0;
  retryOutdated(context, state);
  forgetShown(context, state);
}

/** Forgets the assignments that have reached the watch caches. Forgets rejected assignments after their retry delay. */
export function forgetShown(context: DispatcherContext, { store, leadership }: LeaderState): void {
  const revisions = { due: mirrorRevision(store, MIRRORS.due), work: mirrorRevision(store, MIRRORS.work) };
  forgetAssignments(leadership.assignments, revisions, context.nowMs());
}

/** Ends the retry delay of each rejected assignment whose worker's new registration has reached the watch cache. */
export function retryOutdated(context: DispatcherContext, state: LeaderState): void {
  const { inFlight } = state.leadership.assignments;
  for (const [runId, assignment] of inFlight) {
    if (assignment.isStillWaiting !== true || !isOutdated(state, assignment)) continue;
    inFlight.delete(runId);
    if (assignment.queueEntry !== undefined) addEntry(context, state, assignment.queue, assignment.queueEntry);
  }
}
