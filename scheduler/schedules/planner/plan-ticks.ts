import { assert } from '../../../runtime/assert.js';
import type { Calendar } from '../../../runtime/ports.js';
import { newRun } from '../../model/run/run.js';
import { hasStarted } from '../../model/run/attempt-effect.js';
import { withRanTicks } from '../../store/ran-ticks.js';
import { jitteredMs, withBackfills } from '../../store/tick-timing.js';
import { tickRunId } from '../../model/run/ids.js';
import type { CronSchedule } from '../../model/task.js';
import type { Cursor, RunRecord, Tick, TickOutcome } from '../../model/run/records.js';
import {
  rewoundSchedule,
  cronOf,
  isAheadOfClock,
  isEnded,
  isPaused,
  lastTickUpTo,
  nextTickOf,
} from '../../store/schedule.js';

/** The ticks up to `throughMs` that got their run too early. Later ticks must wait for another read. */
export type EarlyTicks = { readonly throughMs: number; readonly ranMs: readonly number[] };

export interface PlanInput {
  readonly cursor: Cursor;
  readonly nowMs: number;
  readonly calendar: Calendar;
  readonly plannerToken: number;
  /** Whether the schedule's latest run is still open. */
  readonly isLastOpen: boolean;
  /** The latest run, if a tick may replace it. */
  readonly toReplace?: RunRecord | undefined;
  /** The latest run has been cancelled, and the due tick waits or has waited for it to stop. */
  readonly isLastStopping?: boolean;
  /**
   * Some due ticks may already have a run, and do not get a second one. Maps each such run's id to true if it is
   * unfinished.
   */
  readonly existing: ReadonlyMap<string, boolean>;
  /** Set while the schedule passes through ticks that were planned before the clock went back. */
  readonly earlyTicks?: EarlyTicks | undefined;
  /** The maximum number of ticks and runs in one planner transaction. The rest go into the next one. */
  readonly maxTicks: number;
  readonly maxRuns: number;
  /**
   * When the last gap in planning ended. No planner checked this schedule during the gap, so ticks due before this time
   * count as missed.
   */
  readonly missedMs: number;
  /** Regular ticks older than this are not kept, so they are recorded only if they create a run. */
  readonly retentionMs: number;
}

/** A batch of ticks with their outcomes and new runs, plus the updated schedule. One transaction writes all of it. */
export interface Plan {
  readonly ticks: readonly Tick[];
  readonly runs: readonly RunRecord[];
  readonly cursor: Cursor;
  /** Set if this plan cancels the schedule's latest run and starts a new one in its place. */
  readonly replacesLast?: true;
}

/**
 * Assigns an outcome to every due tick, in chronological order. A plan has no gaps: it contains every tick after
 * `cursor.throughMs`, up to the new cursor's `throughMs`. A schedule whose cursor is ahead of the clock is restarted.
 * Returns undefined if nothing is due.
 */
export function planTicks(input: PlanInput): Plan | undefined {
  const { cursor, nowMs } = input;
  if (cursor.replaced !== null) return planReplaced(input, cursor.replaced);
  if (isAheadOfClock(cursor, nowMs)) return { ticks: [], runs: [], cursor: rewoundSchedule(cursor, nowMs) };
  // If runs must not overlap, backfill ticks and regular ticks take turns, so that a frequent schedule cannot starve
  // its backfill.
  const isTurnOfBackfill = cronOf(cursor).overlap !== 'allow' && !isLastOfBackfill(cursor);
  return isTurnOfBackfill ? (planBackfill(input) ?? planDue(input)) : (planDue(input) ?? planBackfill(input));
}

/** When the schedule next needs planning, or undefined if it never does. */
export function nextDueMs(cursor: Cursor, calendar: Calendar): number | undefined {
  // Due immediately, even if the clock has gone back since the schedule was replaced.
  if (cursor.replaced !== null || (cursor.backfill !== undefined && !isPaused(cursor))) return 0;
  const nominalMs = nextTickOf(calendar, cronOf(cursor), cursor.throughMs);
  return nominalMs === undefined ? undefined : jitteredMs(calendar, cursor, nominalMs);
}

/** When the next tick after `nowMs` becomes due, with or without its jitter. Infinity if there is none. */
export function nextChangeMs(cursor: Cursor, calendar: Calendar, nowMs: number): number {
  const firstMs = nextTickOf(calendar, cronOf(cursor), cursor.throughMs);
  const jittered = firstMs === undefined ? Infinity : jitteredMs(calendar, cursor, firstMs);
  return Math.min(jittered > nowMs ? jittered : Infinity, nextTickOf(calendar, cronOf(cursor), nowMs) ?? Infinity);
}

function planDue(input: PlanInput): Plan | undefined {
  const { nowMs, calendar, maxTicks, maxRuns, earlyTicks } = input;
  const cursor = withoutForgotten(input);
  const schedule = policiesOf(cursor);
  const ticks: Tick[] = [];
  const runs: RunRecord[] = [];
  let { throughMs, lastExecutionId } = cursor;
  let { isLastOpen } = input;
  let replacesLast = false;
  let nominalMs = nextTickOf(calendar, schedule, throughMs);
  while (nominalMs !== undefined && nominalMs <= nowMs && ticks.length < maxTicks) {
    if (runs.length === maxRuns || nominalMs > (earlyTicks?.throughMs ?? Infinity)) break;
    assert(nominalMs > throughMs, `the calendar went back from ${throughMs} to ${nominalMs}`);
    // A tick's run is created only after its jitter delay. Until then the tick overlaps no other run, and changing or
    // pausing the schedule still affects it.
    const dueMs = jitteredMs(calendar, cursor, nominalMs);
    if (dueMs > nowMs) break;
    const nextMs = nextTickOf(calendar, schedule, nominalMs);
    const isNextDue = nextMs !== undefined && nextMs <= nowMs;
    if (isLastOpen && mustWait(input, dueMs, isNextDue)) break;
    const hasRun = earlyTicks?.ranMs.includes(nominalMs) === true;
    const outcome = hasRun ? 'superseded' : outcomeOf(input, dueMs, isNextDue, isLastOpen);
    const tick = recordTick(input, cursor.generation, nominalMs, outcome);
    ticks.push(tick);
    if (outcome === 'ran') {
      const wasOpen = input.existing.get(tick.executionId);
      replacesLast ||= isLastOpen && isReplacing(schedule);
      if (wasOpen === undefined) runs.push(runOf(input, tick, dueMs, replacesLast));
      lastExecutionId = tick.executionId;
      isLastOpen = wasOpen ?? true;
    }
    throughMs = nominalMs;
    nominalMs = nextMs;
  }
  if (ticks.length === 0 && cursor === input.cursor) return undefined;
  const submissions = withRanTicks(input.cursor, cursor.throughMs, ticks);
  const plan = { ticks, runs, cursor: { ...cursor, throughMs, lastExecutionId, submissions } };
  return replacesLast ? { ...plan, replacesLast } : plan;
}

/**
 * Returns the schedule's policies. If the latest run belongs to a backfill, `overlap` becomes `queue-one`, unless it is
 * `allow`. A regular tick then waits for the backfill's run. It is not skipped, and it does not cancel that run.
 */
function policiesOf(cursor: Cursor): CronSchedule {
  const schedule = cronOf(cursor);
  return isLastOfBackfill(cursor) && schedule.overlap !== 'allow' ? { ...schedule, overlap: 'queue-one' } : schedule;
}

function isLastOfBackfill({ task, lastExecutionId, backfill }: Cursor): boolean {
  return backfill !== undefined && lastExecutionId === tickRunId(task.id, backfill.throughMs, backfill.generation);
}

/**
 * Fast-forwards a schedule that is behind by more than the retention period. Recording such old ticks is pointless,
 * because retention would delete them immediately. Ticks that must run are never skipped.
 */
function withoutForgotten({ cursor, nowMs, calendar, retentionMs, isLastOpen }: PlanInput): Cursor {
  const { misfire, misfireGraceMs, misfireWindowMs, overlap, jitterMs = 0 } = cronOf(cursor);
  const runsAll = misfire === 'run-all' && misfireWindowMs === undefined;
  // With `skip`, each missed tick waits for the open run, even if that run belongs to a backfill.
  if (runsAll && (overlap === 'skip' || !coalescesTicks(policiesOf(cursor), isLastOpen))) return cursor;
  const lastLateMs = nowMs - jitterMs - Math.max(retentionMs, misfireGraceMs, misfireWindowMs ?? 0) - 1;
  const firstMs = nextTickOf(calendar, cronOf(cursor), cursor.throughMs);
  if (firstMs === undefined || firstMs > lastLateMs) return cursor;
  const isRunOnce = runsAll || (misfire === 'run-once' && misfireWindowMs === undefined) || overlap === 'queue-one';
  const startMs = isRunOnce
    ? Math.min(lastLateMs, lastTickUpTo(calendar, cronOf(cursor), firstMs, nowMs) - 1)
    : lastLateMs;
  return startMs < firstMs ? cursor : { ...cursor, startMs, throughMs: startMs };
}

/**
 * Whether a tick must wait for the latest run to end. A queued tick waits. A missed tick also waits if it must run and
 * the overlap policy would skip it.
 */
function mustWait(input: PlanInput, dueMs: number, isNextDue: boolean): boolean {
  const { misfire, overlap } = cronOf(input.cursor);
  if (isDropped(input, dueMs)) return false;
  if (!isNextDue && isQueued(input)) return true;
  const isMissed = dueMs <= input.missedMs && isLate(input, dueMs);
  const isToRun = misfire === 'run-all' || (misfire === 'run-once' && !isNextDue);
  return overlap === 'skip' && isMissed && isToRun;
}

/** Whether the planner noticed a tick too late. A tick is not late just because it waited for the previous run. */
function isLate(input: PlanInput, dueMs: number): boolean {
  return input.nowMs - dueMs > cronOf(input.cursor).misfireGraceMs && (!isQueued(input) || dueMs <= input.missedMs);
}

function isQueued({ cursor, isLastStopping }: PlanInput): boolean {
  return isLastStopping === true || policiesOf(cursor).overlap === 'queue-one';
}

function isDropped(input: PlanInput, dueMs: number): boolean {
  const { misfire, misfireWindowMs = Infinity } = cronOf(input.cursor);
  return isLate(input, dueMs) && (misfire === 'skip' || input.nowMs - dueMs > misfireWindowMs);
}

/** Whether a tick replaces a run that is still open. */
export function isReplacing({ overlap }: CronSchedule): boolean {
  return overlap === 'replace' || overlap === 'cancel-running';
}

/** Whether only the last of several due ticks runs. The earlier ones are recorded as `coalesced`. */
function coalescesTicks(schedule: CronSchedule, isLastOpen: boolean): boolean {
  return isReplacing(schedule) || (schedule.overlap === 'queue-one' && isLastOpen);
}

/**
 * Decides a tick's outcome. The misfire policy comes before the overlap policy, as only a tick that runs can overlap.
 */
function outcomeOf(input: PlanInput, dueMs: number, isNextDue: boolean, isLastOpen: boolean): TickOutcome {
  const schedule = policiesOf(input.cursor);
  const { misfire, overlap } = schedule;
  if (isDropped(input, dueMs)) return 'skipped-misfire';
  const isOneOfMany = coalescesTicks(schedule, isLastOpen);
  if (isNextDue && (isOneOfMany || (misfire === 'run-once' && isLate(input, dueMs)))) return 'coalesced';
  return overlap === 'skip' && isLastOpen ? 'skipped-overlap' : 'ran';
}

function recordTick(input: PlanInput, generation: number, nominalMs: number, outcome: TickOutcome): Tick {
  const { cursor, nowMs, plannerToken } = input;
  const taskId = cursor.task.id;
  const executionId = outcome === 'ran' ? tickRunId(taskId, nominalMs, generation) : '';
  return { taskId, nominalMs, generation, outcome, executionId, plannerToken, recordedMs: nowMs };
}

function runOf(
  { cursor, nowMs, toReplace, isLastStopping }: PlanInput,
  { executionId, nominalMs, generation }: Tick,
  dueMs: number,
  replacesLast: boolean,
): RunRecord {
  const { task } = cursor;
  const { overlap } = cronOf(cursor);
  const notBeforeMs = replacesLast
    ? replacementStartMs(toReplace, dueMs, overlap === 'cancel-running' ? nowMs + task.leaseMs : 0)
    : dueMs + (isLastStopping === true && overlap === 'cancel-running' ? task.leaseMs : 0);
  return newRun({ executionId, task, generation, nominalMs, createdMs: nowMs, notBeforeMs });
}

/**
 * Returns the earliest start time of a replacement run. If the old run has not started, the new run inherits its start
 * time. Otherwise frequent ticks would postpone the work forever.
 * @param stoppedMs When the old attempt is certain to have stopped, through cancellation or lease expiry. 0 if the new
 * run need not wait.
 */
function replacementStartMs(last: RunRecord | undefined, dueMs: number, stoppedMs: number): number {
  if (last?.state === 'PENDING') return hasStarted(last) ? dueMs : last.notBeforeMs;
  return Math.max(dueMs, stoppedMs);
}

/**
 * Plans the ticks of a past time range as soon as possible, one after another if they must not overlap. If the schedule
 * has been removed, the remaining ticks are recorded as superseded.
 */
function planBackfill(input: PlanInput): Plan | undefined {
  const { cursor, calendar, nowMs, maxTicks, maxRuns, existing } = input;
  const { task, backfill } = cursor;
  if (backfill === undefined || isPaused(cursor)) return undefined;
  const { generation, endMs } = backfill;
  const mayOverlap = cronOf(cursor).overlap === 'allow';
  const outcome = isEnded(cursor) ? 'superseded' : 'ran';
  const ticks: Tick[] = [];
  const runs: RunRecord[] = [];
  let { isLastOpen } = input;
  let { lastExecutionId } = cursor;
  let { throughMs } = backfill;
  let nominalMs = nextTickOf(calendar, backfill, throughMs);
  while (nominalMs !== undefined && nominalMs <= endMs) {
    const mustWait = isLastOpen && !mayOverlap && outcome === 'ran';
    if (mustWait || ticks.length === maxTicks || runs.length === maxRuns) break;
    const tick = recordTick(input, generation, nominalMs, outcome);
    ticks.push(tick);
    if (outcome === 'ran') {
      const { executionId } = tick;
      const wasOpen = existing.get(executionId);
      const times = { nominalMs, createdMs: nowMs, notBeforeMs: nowMs };
      if (wasOpen === undefined) runs.push(newRun({ executionId, task, generation, ...times }));
      isLastOpen = wasOpen ?? true;
      lastExecutionId = executionId;
    }
    throughMs = nominalMs;
    nominalMs = nextTickOf(calendar, backfill, throughMs);
  }
  const submissions = withRanTicks(cursor, backfill.throughMs, ticks);
  const after = { ...cursor, lastExecutionId, submissions, backfill: { ...backfill, throughMs } };
  const isWaitedFor = isLastOpen && !mayOverlap && outcome === 'ran' && isLastOfBackfill(after);
  const isDone = (nominalMs === undefined || nominalMs > endMs) && !isWaitedFor;
  if (ticks.length === 0 && !isDone) return undefined;
  return { ticks, runs, cursor: isDone ? withBackfills(after, after.laterBackfills ?? []) : after };
}

/** Records the unprocessed ticks of the schedule's previous definition as superseded. */
function planReplaced(input: PlanInput, replaced: NonNullable<Cursor['replaced']>): Plan {
  const { cursor, calendar, maxTicks } = input;
  const { generation, endMs } = replaced;
  const ticks: Tick[] = [];
  let { throughMs } = replaced;
  let nominalMs = nextTickOf(calendar, replaced, throughMs);
  while (nominalMs !== undefined && nominalMs <= endMs && ticks.length < maxTicks) {
    ticks.push(recordTick(input, generation, nominalMs, 'superseded'));
    throughMs = nominalMs;
    nominalMs = nextTickOf(calendar, replaced, nominalMs);
  }
  const isDone = nominalMs === undefined || nominalMs > endMs;
  return { ticks, runs: [], cursor: { ...cursor, replaced: isDone ? null : { ...replaced, throughMs } } };
}
