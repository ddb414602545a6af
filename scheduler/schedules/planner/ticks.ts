import type { KeyValue, OperationResult } from '../../../protocols/coordinator/index.js';
import { TRANSACTIONS_MAX, transactTogether } from '../../../protocols/recipes/client/lanes.js';
import { plainSizeBytes } from '../../../protocols/store/index.js';
import { assert } from '../../../runtime/assert.js';
import { estimatedBytes } from '../../../runtime/codec/message-pack-size.js';
import { freeBytesOf, hasRoom, measureIfIdle } from '../../capacity/gate.js';
import type { TaskDefinition } from '../../model/task.js';
import { observe } from '../../observations.js';
import { LARGE_BYTES } from '../../store/inputs.js';
import { decodeRun } from '../../store/stored-run.js';
import { forgetDue, nextDue, setDue, takeDue } from '../../../runtime/collections/timer-heap.js';
import {
  catchesUpSerially,
  isReady,
  MIRRORS,
  planningOf,
  recordCheck,
  type LeaderState,
  type PlanContinuation,
  type PlannerContext,
  type PlannerState,
  type Planning,
  type WaitingContinuation,
} from './state.js';
import { stopsFirst, watchRun } from './awaited-runs.js';
import { readsEarlyTicks } from './early-ticks.js';
import { isReplacing, nextChangeMs, nextDueMs, planTicks, type Plan } from './plan-ticks.js';
import { cronOf, validateTimetables, isAheadOfClock } from '../../store/schedule.js';
import {
  MAX_RUNS_PER_PLAN,
  MAX_TICKS_PER_PLAN,
  planTransaction,
  isEarly,
  lastInPlace,
  lastUnderId,
  replacing,
  withoutEarly,
} from './transaction.js';
import { readStore, transact, type Transaction } from '../../../protocols/recipes/client/client.js';
import { lastPartOf, openKey, scheduleKey, waitsUntilMs } from '../../store/keys.js';
import { hasMessage, readAnyMessage } from '../../store/inbox.js';
import { entriesOf, type Change } from '../../../protocols/recipes/client/mirror.js';
import { foundIn } from '../../store/operations.js';
import { decodePlaced, placeIn, type StoredPlaced } from '../../store/places.js';
import { placedIn, readPlace } from '../../store/workflow/updates.js';
import { decodeCursor, type Cursor, type RunRecord, type Stored } from '../../model/run/records.js';
import { clusterMs } from '../../clock/cluster-time-user.js';
import { withStableKeys } from '../../model/durable/durable-run.js';
import { withOpaqueInput } from '../../model/values/opaque.js';

/**
 * After this many consecutive rejections, the planner assumes that it has lost leadership, whatever the coordinator
 * says.
 */
const MAX_REFUSED = 20;
const PLAN_BYTES = 512 * 1024;
/** A run with a detached input takes three operations instead of two, so a plan may have only two thirds as many. */
const DETACH_FROM_BYTES = PLAN_BYTES / ((MAX_RUNS_PER_PLAN * 2) / 3);
/** Delay before planning a schedule's ticks again after the store has rejected the transaction. */
const REPLAN_MS = 100;
/**
 * The pause after a batch of ticks, per run created. It keeps a schedule with a large backlog from flooding the
 * cluster.
 */
const PAUSE_PER_RUN_MS = 40;
/**
 * A schedule can be ahead of the cluster time: it has processed ticks that are still in the future. The planner waits
 * this long before it resets such a schedule. On a node that has just started, the cluster time may be wrong instead.
 */
const SURE_AHEAD_MS = 5_000;
/**
 * The maximum number of planner transactions in flight. Thousands of schedules can be due in the same second, and their
 * transactions would fill the coordinator's bounded mailbox, which lease renewals also need.
 */
const PLANS_IN_FLIGHT_MAX = 128;
const CHECKS_PER_TURN = 512;
const LANE = 'plans';

export function planAll(context: PlannerContext, state: PlannerState): void {
  if (state.leadership === null) return;
  // The schedules may have loaded before the planner's other caches, and nothing else would trigger another check.
  if (!isReady(state)) return wakeIn(context, REPLAN_MS);
  const nowMs = clusterMs(context, state);
  recordCheck(state, state.checkedMs, nowMs, state.options);
  for (let checks = 0; checks < CHECKS_PER_TURN; checks++) {
    // Too many transactions are in flight. Their responses trigger the next check.
    if (isBusy(state)) return wakeIn(context, REPLAN_MS);
    const taskId = takeDue(state.due, nowMs);
    if (taskId === undefined) break;
    planIfDue(context, state, taskId, nowMs);
  }
  const dueMs = nextDue(state.due) ?? Infinity;
  if (state.store.maySleep !== true) return wakeIn(context, Math.min(dueMs - nowMs, state.options.planEveryMs));
  // Sleeping until the next tick does not make the next check late.
  state.checkedMs = Math.max(nowMs, dueMs);
  if (dueMs < Infinity) wakeIn(context, dueMs - nowMs);
  else context.cancelTimer('plan');
}

function isBusy({ store }: PlannerState): boolean {
  return store.pending.size >= PLANS_IN_FLIGHT_MAX || (store.lanes.get(LANE)?.waiting.length ?? 0) >= TRANSACTIONS_MAX;
}

export function checkSoon(context: PlannerContext, state: PlannerState, taskId: string): void {
  setDue(state.due, taskId, 0);
  wakeIn(context, 1);
}

/** Checks all schedules, because cluster time has changed. */
export function checkAll(context: PlannerContext, state: PlannerState): void {
  for (const key of entriesOf(state.store, MIRRORS.schedules).keys()) setDue(state.due, lastPartOf(key), 0);
  planAll(context, state);
}

function planIfDue(context: PlannerContext, state: LeaderState, taskId: string, nowMs: number): void {
  const entry = entriesOf(state.store, MIRRORS.schedules).get(scheduleKey(taskId));
  const shown = entry === undefined ? undefined : decodeCursor(entry);
  if (shown === undefined) {
    if (entry !== undefined) observe(context, { type: 'record-damaged', key: entry.key });
    return;
  }
  const planning = planningOf(state, taskId);
  // Catching up on days of ticks takes many transactions, so continue from the last write without waiting for the
  // watch.
  const { written } = planning;
  const cursor = written !== undefined && written.revision > shown.revision ? written : shown;
  // Wait for the last transaction. Its response or its watch event triggers the next check.
  if (planning.inFlight || cursor.revision < planning.awaitedRevision) return;
  const dueAtMs = dueOf(context, state, planning, cursor, nowMs);
  if (dueAtMs === undefined) return;
  if (catchesUpSerially(cronOf(cursor.value)))
    recordCheck(planning, Math.max(planning.checkedMs, dueAtMs), nowMs, state.options);
  const dueMs = Math.max(dueAtMs, nowMs + Math.ceil(planning.pausedUntilMs - context.nowMs()));
  if (dueMs > nowMs) return setDue(state.due, taskId, dueMs);
  if (readsEarlyTicks(context, state, planning, cursor, nowMs)) return;
  const outcome = planOne(context, state, planning, cursor);
  // The next check may find more ticks due.
  planning.earlyTicks = undefined;
  if (planning.inFlight) return;
  if (outcome !== 'watches-last') return setDue(state.due, taskId, nowMs + state.options.planEveryMs);
  // Until the run ends, only another tick can change the plan. Sleeping until then does not make the next check late.
  planning.checkedMs = nextChangeMs(cursor.value, context.calendar, nowMs);
  if (planning.checkedMs < Infinity) setDue(state.due, taskId, planning.checkedMs);
}

function wakeIn(context: PlannerContext, delayMs: number): void {
  context.setTimer('plan', Math.max(1, delayMs), { type: 'plan-now' });
}

function dueOf(
  context: PlannerContext,
  { unsupported }: PlannerState,
  planning: Planning,
  { value, revision }: Stored<Cursor>,
  nowMs: number,
): number | undefined {
  const { id } = value.task;
  if (planning.dueRevision !== revision) {
    if (validateTimetables(value, context.calendar) === undefined) unsupported.delete(id);
    else unsupported.set(id, revision);
    planning.dueMs = unsupported.has(id) ? undefined : nextDueMs(value, context.calendar);
    planning.dueRevision = revision;
    planning.existing.clear();
  }
  if (unsupported.has(id) || value.replaced !== null || !isAheadOfClock(value, nowMs)) {
    planning.aheadSinceMs = null;
    return planning.dueMs;
  }
  planning.aheadSinceMs ??= context.nowMs();
  return nowMs + Math.ceil(planning.aheadSinceMs + SURE_AHEAD_MS - context.nowMs());
}

/** Returns `watches-last` if the due ticks wait for the latest run, and a watch will report its end. */
function planOne(
  context: PlannerContext,
  state: LeaderState,
  planning: Planning,
  cursor: Stored<Cursor>,
): 'watches-last' | void {
  const { task, lastExecutionId } = cursor.value;
  const isPlaced = state.options.assigns;
  const last = isPlaced ? undefined : entriesOf(state.store, MIRRORS.open).get(openKey(lastExecutionId));
  // The latest run was created ahead of its tick, and that tick is now due. Assume that the run has finished; the store
  // rejects the write if it has not.
  if (planning.early !== undefined && !isEarly(planning.early, clusterMs(context, state))) assumeEnded(planning);
  const early = isPlaced ? earlyOf(planning, cursor.value) : undefined;
  const isLastOpen = isPlaced ? isAssumedOpen(planning, lastExecutionId) : last !== undefined;
  const lastState = isLastOpen ? (planning.isHeld === true ? 'stopping' : 'open') : 'ended';
  const maxTicks =
    context.faultPoint('planner.plan-of-one') || planning.plansSingleTicks === true ? 1 : MAX_TICKS_PER_PLAN;
  // The next tick must cancel the latest run, but that run's record has not been read yet or cannot be decoded.
  if (
    isPlaced &&
    lastState === 'open' &&
    isReplacing(cronOf(cursor.value)) &&
    (early ?? planning.toReplace) === undefined
  )
    return;
  const hasCancelled = planning.stoppingId === lastExecutionId;
  const plan = planTicks({
    cursor: cursor.value,
    nowMs: clusterMs(context, state),
    calendar: context.calendar,
    plannerToken: state.leadership.token,
    isLastOpen: isLastOpen && early === undefined,
    toReplace: openRun(last, planning),
    isLastStopping: (hasCancelled || lastState === 'stopping') && isReplacing(cronOf(cursor.value)),
    existing: planning.existing,
    earlyTicks: planning.earlyTicks,
    maxTicks,
    maxRuns: mostRuns(task),
    retentionMs: state.options.retentionMs,
    missedMs: Math.max(state.missedMs, planning.missedMs),
  });
  if (plan === undefined) {
    if (!isLastOpen) return;
    awaitLast(state, planning, cursor.value, isPlaced);
    return isPlaced && lastState === 'open' && watchRun(context, state, task.id, lastExecutionId)
      ? 'watches-last'
      : undefined;
  }
  if (mustAwaitRoom(context, state, plan)) return;
  planning.inFlight = true;
  if (plan.replacesLast === true && stopsFirst(context, state, planning, cursor)) return;
  const { guard, sinceMs } = state.leadership;
  const continuation: PlanContinuation = {
    kind: 'plan',
    taskId: task.id,
    tickCount: plan.ticks.length,
    caughtUp: plan.ticks.filter(({ nominalMs }) => nominalMs < sinceMs).length,
    executionIds: plan.runs.map(({ executionId }) => executionId),
    ...(plan.ticks.length === MAX_TICKS_PER_PLAN && plan.runs.length === 0 && { goesOnFrom: plan.cursor }),
  };
  // Gossip has no durable runs, and keeps each input in its run.
  const runs = isPlaced ? plan.runs.map((run) => withDetachableInput(withStableKeys(run))) : plan.runs;
  const planned = planTransaction(cursor, { ...plan, runs }, guard, lastState, isPlaced);
  const transaction = withoutLast(planned, plan, cursor.value, last, planning, state);
  // A plan with many ticks fills a transaction on its own, so only single ticks are batched.
  if (isPlaced && plan.ticks.length === 1) transactTogether(context, state.store, LANE, transaction, continuation);
  else transact(context, state.store, transaction, continuation);
}

/** The schedule's latest run, if it was found open and this build can decode it. */
function openRun(last: KeyValue | undefined, { toReplace }: Planning): RunRecord | undefined {
  return last === undefined ? toReplace?.value.execution : decodeRun(last)?.value;
}

/** Adds the cancellation of the latest run to the transaction, if the plan requires it. */
function withoutLast(
  transaction: Transaction,
  plan: Plan,
  before: Cursor,
  last: KeyValue | undefined,
  planning: Planning,
  state: PlannerState,
): Transaction {
  const early = earlyOf(planning, before);
  if (early !== undefined) return withoutEarly(transaction, lastInPlace(state, planning, early), plan.cursor);
  if (plan.cursor.generation > before.generation) return withoutEarly(transaction, lastUnderId(last), plan.cursor);
  if (plan.replacesLast !== true) return transaction;
  const nowMs = plan.ticks.at(-1)!.recordedMs;
  const replaced =
    planning.toReplace === undefined ? lastUnderId(last) : lastInPlace(state, planning, planning.toReplace);
  return replaced === undefined ? transaction : replacing(transaction, replaced, nowMs);
}

/** A large input gets its own key, which leaves the run's record to the result. */
function withDetachableInput(run: RunRecord): RunRecord {
  return plainSizeBytes(run.task) < DETACH_FROM_BYTES ? run : { ...run, task: withOpaqueInput(run.task) };
}

/** The maximum number of runs to create in one transaction, so that it fits in one message. */
function mostRuns(task: TaskDefinition): number {
  return Math.max(1, Math.min(MAX_RUNS_PER_PLAN, Math.floor(PLAN_BYTES / plainSizeBytes(task))));
}

/**
 * Call when due ticks must wait for the schedule's latest run to end. Without a dispatcher, a watch reports the end.
 * With one, the planner assumes that the run has ended and tries again, and the store rejects the write if it has not.
 */
function awaitLast(
  state: PlannerState,
  planning: Planning,
  { task, lastExecutionId }: Cursor,
  isPlaced: boolean,
): void {
  if (!isPlaced) state.awaited.set(lastExecutionId, task.id);
  planning.openRunId = '';
  planning.refused = 0;
}

/**
 * Whether the planner assumes that a run is unfinished. With a dispatcher, the planner does not watch runs. It assumes
 * that the run has finished, as most have by the next tick. If that is wrong, the store rejects the transaction and
 * returns the run.
 */
function isAssumedOpen({ openRunId }: Planning, runId: string): boolean {
  return runId !== '' && openRunId === runId;
}

function assumeEnded(planning: Planning): void {
  planning.openRunId = '';
  planning.early = undefined;
}

/** The schedule's latest run, if it was planned by a clock that was ahead and is not due yet. */
function earlyOf({ early }: Planning, { lastExecutionId }: Cursor): StoredPlaced | undefined {
  return early?.value.execution.executionId === lastExecutionId ? early : undefined;
}

export function planDone(context: PlannerContext, state: LeaderState, plan: PlanContinuation, revision: number): void {
  const planning = planningOf(state, plan.taskId);
  planning.inFlight = false;
  planning.refused = 0;
  planning.awaitedRevision = revision;
  planning.written = plan.goesOnFrom && { value: plan.goesOnFrom, revision };
  planning.pausedUntilMs = context.nowMs() + PAUSE_PER_RUN_MS * plan.executionIds.length;
  const { taskId, tickCount, caughtUp } = plan;
  observe(context, { type: 'plan-committed', token: state.leadership.token, revision, taskId, tickCount, caughtUp });
  checkSoon(context, state, plan.taskId);
}

/**
 * Handles a transaction that the store rejected because the schedule had changed, a run already existed, or leadership
 * was lost. Returns true if the planner must assume that it is no longer the leader.
 */
export function planLost(
  context: PlannerContext,
  state: LeaderState,
  plan: PlanContinuation,
  results: readonly OperationResult[],
): boolean {
  const planning = planningOf(state, plan.taskId);
  planning.inFlight = false;
  planning.refused++;
  observe(context, { type: 'plan-refused', token: state.leadership.token, taskId: plan.taskId });
  const [cursor, last, stopping, ...runs] = results.map(foundIn);
  const unfinished = last ?? stopping;
  planning.openRunId = unfinished === undefined ? '' : lastPartOf(unfinished.key);
  planning.isHeld = unfinished !== last;
  if (planning.isHeld) planning.stoppingId = planning.openRunId;
  planning.early = undefined;
  planning.toReplace = undefined;
  const at = last === undefined ? undefined : placeIn(last);
  const isWaiting = at !== undefined && waitsUntilMs(at) > clusterMs(context, state);
  const schedule = cursor === undefined ? undefined : decodeCursor(cursor)?.value;
  const replaces = schedule !== undefined && isReplacing(cronOf(schedule));
  if (at !== undefined && (isWaiting || replaces)) {
    const wait: WaitingContinuation = { kind: 'last-waits', taskId: plan.taskId, ...(replaces && { replaces }) };
    readStore(context, state.store, [readPlace(at), readAnyMessage(planning.openRunId)], wait);
  }
  if (cursor !== undefined) planning.awaitedRevision = Math.max(planning.awaitedRevision, cursor.modRevision);
  assert(runs.length === 2 * plan.executionIds.length, 'a rejected plan must read two keys per run');
  plan.executionIds.forEach((runId, index) => {
    const isOpen = runs[2 * index] !== undefined;
    if (isOpen || runs[2 * index + 1] !== undefined) planning.existing.set(runId, isOpen);
  });
  planning.pausedUntilMs = context.nowMs() + REPLAN_MS;
  checkSoon(context, state, plan.taskId);
  return planning.refused >= MAX_REFUSED;
}

/**
 * Handles the record of a schedule's latest run. The planner reads it when a rejected transaction shows that the run is
 * unfinished. The record is kept if the next transaction must cancel the run. That is the case if the overlap policy
 * replaces the run, or if its tick is still in the future.
 */
export function lastWaits(
  context: PlannerContext,
  state: PlannerState,
  { taskId, replaces }: WaitingContinuation,
  results: readonly OperationResult[],
): void {
  const found = results[0] && placedIn(results[0]);
  const placed = found === undefined ? undefined : decodePlaced(found);
  const planning = planningOf(state, taskId);
  planning.isSignalled = placed !== undefined && hasMessage(placed.value.execution.executionId, results);
  if (isEarly(placed, clusterMs(context, state))) planning.early = placed;
  else if (replaces !== true) return;
  // The run has moved to another key, so the next transaction tests whether it has finished.
  else if (placed === undefined) planning.openRunId = '';
  else planning.toReplace = placed;
  checkSoon(context, state, taskId);
}

/** Handles the result of `stopsFirst`. The next transaction finds out whether the run is still open. */
export function stopRequested(
  context: PlannerContext,
  state: PlannerState,
  stop: WaitingContinuation,
  isStored: boolean,
): void {
  const planning = planningOf(state, stop.taskId);
  if (isStored) planning.stoppingId = stop.stoppingId!;
  assumeEnded(planning);
  planUnknown(context, state, stop);
}

/** Handles a batch of ticks that the store rejected as too large. The next batch will be as small as possible. */
export function planInvalid(context: PlannerContext, state: PlannerState, plan: PlanContinuation): void {
  const planning = planningOf(state, plan.taskId);
  planning.plansSingleTicks = true;
  // A transaction that also cancels the latest run is about twice as large, so try without the cancellation first.
  assumeEnded(planning);
  planning.toReplace = undefined;
  planUnknown(context, state, plan);
}

/** Handles a transaction whose outcome is unknown. The watch on the schedule will show whether it committed. */
export function planUnknown(context: PlannerContext, state: PlannerState, plan: { readonly taskId: string }): void {
  const planning = planningOf(state, plan.taskId);
  planning.inFlight = false;
  planning.pausedUntilMs = context.nowMs() + REPLAN_MS;
  checkSoon(context, state, plan.taskId);
}

export function schedulesChanged(context: PlannerContext, state: PlannerState, changes: readonly Change[]): void {
  for (const { key, after } of changes) {
    const taskId = lastPartOf(key);
    if (after === undefined) forget(state, taskId);
    else setDue(state.due, taskId, 0);
  }
  if (changes.some(({ after }) => after !== undefined)) wakeIn(context, 1);
}

function forget({ plannings, unsupported, due }: PlannerState, taskId: string): void {
  plannings.delete(taskId);
  unsupported.delete(taskId);
  forgetDue(due, taskId);
}

/** Called when a run ends. Missed ticks may have been waiting for it. */
export function runGone(context: PlannerContext, state: PlannerState, runId: string): void {
  const taskId = state.awaited.get(runId);
  if (state.awaited.delete(runId) && taskId !== undefined) checkSoon(context, state, taskId);
}

/** A tick that adds a run waits while the store is full. It is then late, so its schedule's misfire policy applies. */
function mustAwaitRoom(context: PlannerContext, { store }: PlannerState, plan: Plan): boolean {
  if (plan.runs.length === 0 || plan.replacesLast === true) return false;
  // The number of plans in flight is limited, so only large ones have to be added up.
  const fits = estimatedBytes(plan.runs) < LARGE_BYTES ? hasRoom(store, 'intake') : freeBytesOf(store, 'intake') > 0;
  if (!fits) measureIfIdle(context, store, { kind: 'measure' });
  return !fits;
}
