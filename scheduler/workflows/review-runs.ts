import type { Compare, KeyValue, Operation } from '../../protocols/coordinator/index.js';
import { batchLimit, type Settled, type Transaction } from '../../protocols/recipes/client/client.js';
import { firstEntries } from '../../protocols/recipes/client/first-keys.js';
import { TRANSACTIONS_MAX } from '../../protocols/recipes/client/lanes.js';
import { closeMirror, entriesOf } from '../../protocols/recipes/client/mirror.js';
import { clusterMs } from '../clock/cluster-time-user.js';
import { nextDue, setDue, takeDue } from '../../runtime/collections/timer-heap.js';
import { lastPartOf, openKey, runKey, waitsUntilMs, workflowEventKey } from '../store/keys.js';
import { isUnchanged } from '../store/operations.js';
import { decodePlaced, moveOn, type StoredPlaced } from '../store/places.js';
import { decode } from '../model/run/records.js';
import { cancelOpenSteps, cleanUpRun } from './cleanup.js';
import { liveWorkersFor } from './fan-out/broadcasts.js';
import { withSchemaReports, workflowEventType } from '../store/workflow-events.js';
import {
  startWorkflowRun,
  isOverdue,
  moveRun,
  nextDeadlineMsOf,
  succeededInTime,
  withinCapacity,
  type EndedStep,
} from './progress.js';
import {
  decodeRun,
  isReady,
  MIRRORS,
  sendMove,
  WORKERS_MIRROR,
  type ConductorContext,
  type ConductorState,
  type LeaderState,
  type MoveContinuation,
} from './state.js';
import { Timeouts, type Progress } from './turn.js';
import { assert } from '../../runtime/assert.js';
import { OLDEST_VERSION } from '../model/cluster-versions.js';
import { isUndoId, rootRunIdOf, stepRunId } from '../model/run/ids.js';
import { graphIdOf, isSaga, stepsIn } from '../model/workflow/sub-workflows.js';
import { finishingMs } from '../model/executors/work.js';
import type { RunRecord } from '../model/run/records.js';
import { isTerminal } from '../model/run/run.js';
import { capacityOf } from '../capacity/gate.js';
import { awaitsSlot, withQueued } from './step-slots.js';
import { withinRecord } from './record-space.js';
import { StoreRoom } from './store-room.js';
import { listingEnd } from '../store/end-run.js';
import type { StepHint } from '../model/worker-messages.js';
import { putUpdate, type Updated } from '../store/workflow/updates.js';

/**
 * After a rejected transaction, wait this long before checking the workflow run again. The caches can then catch up.
 */
const RETRY_MS = 100;
/**
 * The conductor waits at most this long for a write to reach its watch caches. If they are still stale, the store
 * rejects the next transaction.
 */
const MIRROR_LAG_MS = 1_000;
/** The maximum number of events that one transaction processes. The rest go into the next one. */
const EVENTS_PER_UPDATE = 24;
/** After an update has overtaken its report, hints are ignored for this long. The coordinator may do that often. */
const HINT_PAUSE_MS = 1_000;

/**
 * Starts the workflow runs that are due, and advances those that may have changed. Then sets a timer for the next
 * deadline.
 */
export function reviewRuns(context: ConductorContext, state: ConductorState): void {
  const { deadlines, runsToCheck, options } = state;
  let wakeInMs = options.planEveryMs;
  if (isReady(state)) {
    if (state.store.maySleep === true) wakeInMs = Infinity;
    const nowMs = clusterMs(context, state);
    for (let runId = takeDue(deadlines, nowMs); runId !== undefined; runId = takeDue(deadlines, nowMs)) {
      runsToCheck.add(runId);
      // Keep checking the run until it is known to have ended.
      setDue(deadlines, runId, nowMs + options.planEveryMs);
    }
    const room = new StoreRoom(state);
    const runIds = [...runsToCheck];
    runsToCheck.clear();
    for (const runId of runIds) {
      if (isMoving(context, state, runId)) runsToCheck.add(runId);
      else checkRun(context, state, runId, nowMs, room);
    }
    for (const runId of state.narrowed) {
      if (room.isShort) break;
      if (!isMoving(context, state, runId)) checkRun(context, state, runId, nowMs, room);
    }
    if (state.broadcasting.size === 0) closeMirror(context, state.store, WORKERS_MIRROR);
    if (runsToCheck.size > 0) wakeInMs = Math.min(wakeInMs, RETRY_MS);
    const nextMs = Math.min(startDueRuns(context, state, nowMs, room), nextDue(deadlines) ?? Infinity);
    wakeInMs = Math.min(wakeInMs, nextMs - nowMs, room.poll(context));
  }
  if (wakeInMs === Infinity) context.cancelTimer('review');
  else context.setTimer('review', Math.max(1, Math.ceil(wakeInMs)), { type: 'review-runs' });
}

/** Whether the workflow run has an update that is in flight or has not reached the watch cache yet. */
function isMoving(context: ConductorContext, { moves, store }: ConductorState, runId: string): boolean {
  const move = moves.get(runId);
  if (move === undefined) return false;
  const isShown = (store.mirrors.get(MIRRORS.runs)?.revision ?? 0) >= move.revision;
  if (!isShown && context.nowMs() < move.untilMs) return true;
  moves.delete(runId);
  return false;
}

/** Starts every workflow run that is due. Returns the time when the next one is due. */
function startDueRuns(context: ConductorContext, state: LeaderState, nowMs: number, room: StoreRoom): number {
  for (const entry of firstEntries(state.store, MIRRORS.due, state.moves.size + TRANSACTIONS_MAX)) {
    const dueMs = waitsUntilMs(entry.key);
    if (dueMs > nowMs) return dueMs;
    if (isMoving(context, state, lastPartOf(entry.key))) continue;
    const before = decodePlaced(entry);
    // A run that this build cannot decode is left for another conductor.
    if (before === undefined) continue;
    if (!room.mayStartRun(() => [...state.moves.keys()].some((runId) => isMoving(context, state, runId)))) break;
    const [random, timeouts] = [context.random('retry-jitter'), timeoutsOf(context, state, nowMs)];
    const progress = startWorkflowRun(before.value.execution, nowMs, random, room.isShort, timeouts);
    const move = withQueued(moveTransaction(state, before, progress, []), stepsToStore(state, progress));
    sendMove(context, state, progress.run.executionId, room.counted(move));
  }
  return Infinity;
}

/**
 * Processes a step's event before it is stored. The update commits only if the store has exactly that event by then.
 * Otherwise the event arrives through the watch cache as usual, or never.
 */
export function stepEnding(context: ConductorContext, state: ConductorState, { executionId, event }: StepHint): void {
  const runId = rootRunIdOf(executionId);
  if (!isReady(state) || context.nowMs() < state.hintsFromMs) return;
  const isOpen = entriesOf(state.store, MIRRORS.runs).has(runKey(runId));
  if (!isOpen || state.events.has(runId) || isMoving(context, state, runId)) return;
  const key = workflowEventKey(executionId);
  const hinted = { key, value: event, createRevision: 0, modRevision: 0, version: 0, leaseId: '' };
  checkRun(context, state, runId, clusterMs(context, state), new StoreRoom(state), hinted);
}

/** With a `hinted` event, the watch cache must have no event of the run. */
function checkRun(
  context: ConductorContext,
  state: LeaderState,
  runId: string,
  nowMs: number,
  room: StoreRoom,
  hinted?: KeyValue,
): void {
  const entry = entriesOf(state.store, MIRRORS.runs).get(runKey(runId));
  const allEvents = hinted ? [hinted] : [...(state.events.get(runId)?.values() ?? [])];
  const events = allEvents.slice(0, batchLimit(context, EVENTS_PER_UPDATE));
  state.broadcasting.delete(runId);
  state.narrowed.delete(runId);
  if (entry === undefined) return cleanUpRun(context, state, runId, events);
  const stored = decodeRun(state, runId);
  if (stored === undefined) return;
  const { placed: before } = stored;
  const run = withSchemaReports(before.value.execution, allEvents);
  cancelOpenSteps(context, state, run);
  const workers = liveWorkersFor(context, state, runId);
  const timeouts = timeoutsOf(context, state, nowMs);
  const inTime = isOverdue(run, timeouts) ? succeededInTime(run, endsIn(allEvents), nowMs) : undefined;
  if (room.isShort) state.narrowed.add(runId);
  const startsMax = batchLimit(context, Infinity);
  const [ends, random] = [endsIn(events), context.random('retry-jitter')];
  const moved = inTime ?? moveRun(run, ends, nowMs, random, workers, timeouts, startsMax, room.isShort);
  if (timeouts.nextEndMs < Infinity) {
    setDue(state.deadlines, runId, Math.min(timeouts.nextEndMs, Math.max(nextDeadlineMsOf(run), nowMs + RETRY_MS)));
  }
  if (moved === undefined) return;
  const progress = withinCapacity(run, ends, moved, capacityOf(state.store), nowMs, random);
  const update = moveTransaction(state, before, progress, events, stored);
  const isLate = run.undo === undefined && nowMs >= nextDeadlineMsOf(run);
  const guards = [...(isLate ? [hasSeenEvents(state, runId)] : []), ...(hinted ? [isStored(hinted)] : [])];
  const move = { ...update, compare: [...update.compare, ...guards] };
  const steps = stepsToStore(state, progress);
  const isAtRest = progress.isAtRest === true && timeouts.nextEndMs === Infinity;
  state.unsettled.set(runId, { isHinted: hinted !== undefined, isAtRest });
  if (awaitsSlot(context, state, runId, move, steps)) room.countLater(() => withQueued(move, steps));
  else sendMove(context, state, runId, room.counted(withQueued(move, steps)));
}

function timeoutsOf(context: ConductorContext, state: ConductorState, nowMs: number): Timeouts {
  const steadyForMs = Math.floor(context.nowMs() - state.steadySinceMs);
  return new Timeouts(nowMs, steadyForMs, finishingMs(state.options.abortGraceMs ?? 0));
}

/** Steps may have succeeded in time although the watch cache lacks their events. A deadline must not fail those. */
function hasSeenEvents({ store }: ConductorState, runId: string): Compare {
  const operand = store.mirrors.get(MIRRORS.events)!.revision + 1;
  return { key: workflowEventKey(stepRunId(runId, '')), prefix: true, target: 'mod', operator: '<', operand };
}

function isStored({ key, value }: KeyValue): Compare {
  return { key, target: 'value', operator: '=', operand: value };
}

function endsIn(events: readonly KeyValue[]): ReadonlyMap<string, EndedStep> {
  const ends = new Map<string, EndedStep>();
  for (const entry of events) {
    const found = decode(workflowEventType, entry)?.value;
    if (found?.kind === 'step-ended') ends.set(lastPartOf(entry.key), found);
  }
  return ends;
}

/**
 * Builds the transaction that updates the workflow run and deletes the processed events. The caller adds the new steps.
 * It commits only if the conductor is still the leader and the workflow run is unchanged.
 */
function moveTransaction(
  state: LeaderState,
  before: StoredPlaced,
  { run, started }: Progress,
  events: readonly KeyValue[],
  running?: Updated,
): Transaction {
  assert(run.executionId === before.value.execution.executionId, 'an update must not change the id of its run');
  assert(started.length === 0 || !isTerminal(run.state), 'a run that has ended must not start steps');
  const { guard } = state.leadership;
  const update = isUpgraded(state) ? running && putUpdate(running, run) : undefined;
  return {
    compare: [guard, isUnchanged(openKey(run.executionId), before.revision)],
    then: [
      ...(update ?? putRecord(before, withinRecord(run))),
      ...events.map(({ key }): Operation => ({ kind: 'delete', key })),
    ],
    else: [],
  };
}

function putRecord(before: StoredPlaced, run: RunRecord): readonly Operation[] {
  return listingEnd(run, moveOn(before, run)).then;
}

/** An older member can read neither an update nor the fields that a step gets from its graph. */
function isUpgraded({ clusterVersion = OLDEST_VERSION }: ConductorState): boolean {
  return clusterVersion > OLDEST_VERSION;
}

/** Marks the steps of a saga, and gives a library's steps the id of their graph. */
function stepsToStore(state: ConductorState, { run, started }: Progress): readonly RunRecord[] {
  if (started.length === 0 || !isUpgraded(state)) return started;
  const definitions = stepsIn(run.task);
  const isInSaga = isSaga(definitions);
  const known: { graphId?: string } = state.decoded.runs.get(run.executionId) ?? {};
  return started.map((step) => {
    const { executor } = step.task;
    const path = step.executionId.slice(run.executionId.length + 1);
    // Only the library names its functions `workflow+step`, and only its workers know the graph.
    const hasGraph = executor.kind === 'function' && executor.name.includes('+') && !isUndoId(path);
    return {
      ...step,
      ...(hasGraph && { graphId: (known.graphId ??= graphIdOf(definitions)) }),
      ...(isInSaga && { isInSaga }),
    };
  });
}

/** Handles the outcome of a run's transaction, whether or not it committed. */
export function moveSettled(
  context: ConductorContext,
  state: ConductorState,
  { runId }: MoveContinuation,
  settled: Settled,
): void {
  const isDone = settled.kind === 'done';
  const { isHinted = false, isAtRest = false } = state.unsettled.get(runId) ?? {};
  state.unsettled.delete(runId);
  // Such an update has probably overtaken its report, so the watch caches need no time to catch up.
  const wasEarly = isHinted && settled.kind === 'lost';
  if (wasEarly) state.hintsFromMs = context.nowMs() + HINT_PAUSE_MS;
  state.moves.set(runId, {
    revision: isDone ? settled.revision : Infinity,
    untilMs: context.nowMs() + (isDone ? MIRROR_LAG_MS : wasEarly ? 0 : RETRY_MS),
  });
  if (!isDone || !isAtRest || state.events.has(runId) || isMoving(context, state, runId)) state.runsToCheck.add(runId);
  if (settled.left === 0) reviewRuns(context, state);
}
