import type { Compare, KeyValue, Operation } from '../../../protocols/coordinator/index.js';
import type { Transaction } from '../../../protocols/recipes/client/client.js';
import { doneKey, openKey, scheduleKey, stoppingKey, tickKey } from '../../store/keys.js';
import { hasStarted } from '../../model/run/attempt-effect.js';
import { cancelled } from '../../model/run/run.js';
import { cancelRun, isAbsent, isPresent, isUnchanged, put, readRun } from '../../store/operations.js';
import { putInPlace, type StoredPlaced } from '../../store/places.js';
import type { Cursor, RunRecord, Stored } from '../../model/run/records.js';
import { cronOf, isInFuture } from '../../store/schedule.js';
import { decodeRun } from '../../store/stored-run.js';
import type { Plan } from './plan-ticks.js';
import type { Planning } from './state.js';
import { assert } from '../../../runtime/assert.js';
import { cancelWithSignals, type Cancellation, type Canceller } from '../../store/end-run.js';

/**
 * The maximum number of ticks and runs in one plan. A run takes two operations, and the total stays below the
 * coordinator's limit of 128 operations per transaction.
 */
export const MAX_TICKS_PER_PLAN = 72;
export const MAX_RUNS_PER_PLAN = 24;

/** A `stopping` run has been cancelled, but its attempt has not stopped. */
export type LastState = 'open' | 'stopping' | 'ended';

/**
 * Builds the transaction for a plan. Ticks, runs and cursor are written atomically, so neither a crash nor a leader
 * change can lose or duplicate a tick. It commits only if the planner is still the leader (`guard`), the cursor is
 * unchanged, and the latest run is in the state that the plan assumed. `else` reads the cursor, the latest run and its
 * marker, and then each run in the plan.
 */
export function planTransaction(
  before: Stored<Cursor>,
  plan: Plan,
  guard: Compare,
  lastState: LastState,
  hasDispatcher: boolean,
): Transaction {
  assertAdvances(before.value, plan);
  const key = scheduleKey(before.value.task.id);
  const last = before.value.lastExecutionId;
  const restsOnLast = last !== '' && cronOf(before.value).overlap !== 'allow' && before.value.replaced === null;
  const compare: Compare[] = [guard, isUnchanged(key, before.revision)];
  const [open, stopping] = [openKey(last), stoppingKey(last)];
  if (restsOnLast && lastState === 'ended') compare.push(isAbsent(open), isAbsent(stopping));
  else if (restsOnLast) compare.push(isPresent(lastState === 'open' ? open : stopping));
  for (const { executionId } of plan.runs) {
    compare.push(isAbsent(openKey(executionId)), isAbsent(doneKey(executionId)));
  }
  const then: Operation[] = [];
  for (const tick of plan.ticks) then.push(put(tickKey(tick.taskId, tick.nominalMs, tick.generation), tick));
  for (const run of plan.runs) {
    if (hasDispatcher) then.push(...putInPlace(run, 1, 0));
    else then.push(put(openKey(run.executionId), run));
  }
  then.push(put(key, plan.cursor));
  const gets = plan.runs.flatMap(({ executionId }) => readRun(executionId));
  // Only the existence of these keys matters.
  const reads = hasDispatcher ? gets.map((get) => ({ ...get, keysOnly: true })) : gets;
  const assumed = [key, open, stopping].map((one): Operation => ({ kind: 'get', key: one }));
  return { compare, then, else: [...assumed, ...reads] };
}

function assertAdvances(before: Cursor, { cursor, ticks, runs }: Plan): void {
  const isForward = cursor.generation === before.generation && cursor.throughMs >= before.throughMs;
  assert(isForward || cursor.generation > before.generation, 'a cursor must not move back within its generation');
  const recorded = new Set(ticks.map(({ executionId }) => executionId));
  for (const { executionId } of runs) assert(recorded.has(executionId), 'a planned run must have its tick');
}

/** A schedule's latest run, and a function that builds the transaction to cancel it. */
export interface LastRun {
  readonly execution: RunRecord;
  readonly moveOn: (after: RunRecord) => Transaction;
}

/** Builds a `LastRun` for clusters with a dispatcher. */
export function lastInPlace(state: Canceller, planning: Planning, last: StoredPlaced): LastRun {
  return { execution: last.value.execution, moveOn: (after) => cancelLast(state, planning, last, after).transaction };
}

export function cancelLast(state: Canceller, planning: Planning, last: StoredPlaced, after: RunRecord): Cancellation {
  return cancelWithSignals(state, last, after, 'cancelled by its schedule', planning.isSignalled === true);
}

/** Builds a `LastRun` for clusters in which workers claim runs. */
export function lastUnderId(entry: KeyValue | undefined): LastRun | undefined {
  const last = entry === undefined ? undefined : decodeRun(entry);
  return last && { execution: last.value, moveOn: (after) => cancelRun(last, after) };
}

/**
 * Whether a pending run belongs to a future tick, because the planner's clock was ahead. A run that has started is
 * never early.
 */
export function isEarly(placed: StoredPlaced | undefined, nowMs: number): boolean {
  const run = placed?.value.execution;
  return run?.state === 'PENDING' && !hasStarted(run) && isInFuture(run.nominalMs, nowMs);
}

/**
 * Call this when the clock has gone back and a schedule is reset. The latest run may now belong to a future tick, and
 * would block the schedule until then. If so, this adds the run's cancellation to the transaction.
 */
export function withoutEarly(transaction: Transaction, last: LastRun | undefined, { startMs }: Cursor): Transaction {
  if (last?.execution.state !== 'PENDING' || last.execution.nominalMs <= startMs || hasStarted(last.execution))
    return transaction;
  return withoutLast(transaction, last, startMs, 'it was scheduled by a clock that was ahead');
}

export const REPLACED = 'replaced by the next tick of its schedule';

/** Extends the transaction so that it also cancels `last`, the run being replaced. */
export function replacing(transaction: Transaction, last: LastRun, nowMs: number): Transaction {
  return withoutLast(transaction, last, nowMs, REPLACED);
}

function withoutLast(transaction: Transaction, last: LastRun, atMs: number, reason: string): Transaction {
  const { compare, then } = last.moveOn(cancelled(last.execution, atMs, reason));
  return { ...transaction, compare: [...transaction.compare, ...compare], then: [...transaction.then, ...then] };
}
