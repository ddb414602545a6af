import type { Calendar } from '../../runtime/ports.js';
import { randomStream } from '../../runtime/random.js';
import type { Cursor } from '../model/run/records.js';
import { idleReasonOf } from '../model/task.js';
import { cronOf, isEnded, validateTimetables, lastTickUpTo, nextTickOf, type Timetable } from './schedule.js';

/** Jitter always leaves at least this much time before the next tick, so that brief runs never overlap. */
const MARGIN_MS = 1_000;

/**
 * The due time of a tick's run: its scheduled time plus jitter. Every planner computes the same time. The result is
 * never later than the next tick, so runs stay in order, and never later than the end of the schedule.
 */
export function jitteredMs(calendar: Calendar, cursor: Cursor, nominalMs: number): number {
  const schedule = cronOf(cursor);
  const { jitterMs = 0, rules } = schedule;
  if (jitterMs === 0) return nominalMs;
  const gapMs = (nextTickOf(calendar, schedule, nominalMs) ?? Infinity) - nominalMs;
  const untilNextMs = Math.max(gapMs - MARGIN_MS, Math.floor(gapMs / 2));
  const longestMs = Math.min(jitterMs, untilNextMs, (rules?.endMs ?? Infinity) - nominalMs);
  return nominalMs + randomStream(`jitter ${cursor.task.id} ${nominalMs}`).between(0, longestMs);
}

/**
 * Call when a schedule's times change while some of its ticks are overdue. Normally those ticks are discarded as
 * superseded. If the old misfire policy would have run some of them, this returns `changed` with a backfill that runs
 * them. Returns undefined if none would have run, or if the schedule is now disabled or manual.
 */
export function withMissedTicks(calendar: Calendar, before: Cursor, changed: Cursor): Cursor | undefined {
  const { replaced } = changed;
  if (replaced === null || validateTimetables(before, calendar) !== undefined) return undefined;
  if (idleReasonOf(changed.task.schedule) !== undefined) return undefined;
  const afterMs = runsAfterMs(calendar, before, replaced.endMs);
  if (afterMs === undefined) return undefined;
  const missed = { ...replaced, throughMs: afterMs };
  return withBackfills({ ...changed, replaced: { ...replaced, endMs: afterMs } }, [...backfillsOf(changed), missed]);
}

type Backfill = NonNullable<Cursor['backfill']>;

/** The backfill in progress, and then the backfills that wait for it. */
export function backfillsOf({ backfill, laterBackfills = [] }: Cursor): readonly Backfill[] {
  return backfill === undefined ? [] : [backfill, ...laterBackfills];
}

/** Replaces all backfills of a schedule. */
export function withBackfills(cursor: Cursor, [backfill, ...laterBackfills]: readonly Backfill[]): Cursor {
  const { backfill: _first, laterBackfills: _later, ...rest } = cursor;
  return { ...rest, ...(backfill && { backfill }), ...(laterBackfills.length > 0 && { laterBackfills }) };
}

/**
 * Applies the misfire policy to overdue ticks. Ticks after the returned time should still run. Undefined if none
 * should.
 */
function runsAfterMs(calendar: Calendar, cursor: Cursor, nowMs: number): number | undefined {
  const schedule = cronOf(cursor);
  const { misfire, misfireGraceMs, misfireWindowMs = Infinity, overlap } = schedule;
  const firstMs = nextTickOf(calendar, schedule, cursor.throughMs);
  if (firstMs === undefined || firstMs > nowMs) return undefined;
  const lastMs = lastTickUpTo(calendar, schedule, firstMs, nowMs);
  const oldestMs = nowMs - (misfire === 'skip' ? misfireGraceMs : Math.max(misfireGraceMs, misfireWindowMs));
  if (jitteredMs(calendar, cursor, lastMs) < oldestMs) return undefined;
  const runsEach = misfire === 'run-all' && (overlap === 'allow' || overlap === 'skip');
  return Math.max(cursor.throughMs, (runsEach ? Math.min(oldestMs, lastMs) : lastMs) - 1);
}

/** An operator can backfill at most this many ticks at a time. */
export const BACKFILL_TICKS_MAX = 10_000;

type TickRange = Timetable & { readonly throughMs: number; readonly endMs: number };

/** Counts the ticks in `(throughMs, endMs]`, but stops at one more than `BACKFILL_TICKS_MAX`. */
export function countBackfillTicks(calendar: Calendar, range: TickRange): number {
  let ticks = 0;
  let atMs = nextTickOf(calendar, range, range.throughMs);
  for (; atMs !== undefined && atMs <= range.endMs && ticks <= BACKFILL_TICKS_MAX; ticks++) {
    atMs = nextTickOf(calendar, range, atMs);
  }
  return ticks;
}

/**
 * Drops the ticks before `oldestMs` from a range of superseded ticks. After a long outage, they could fill the store.
 * Keeps the newest expired tick, to mark the end of the gap.
 */
function fromLastExpiredTick<R extends TickRange>(calendar: Calendar, range: R, oldestMs: number): R {
  const expiredMs = Math.min(range.endMs, oldestMs - 1);
  const firstMs = nextTickOf(calendar, range, range.throughMs);
  if (firstMs === undefined || firstMs >= expiredMs) return range;
  return { ...range, throughMs: lastTickUpTo(calendar, range, firstMs, expiredMs) - 1 };
}

/**
 * Call with a schedule that has just been changed, paused or removed. Skips superseded ticks from before `oldestMs`.
 */
export function withoutExpiredTicks(calendar: Calendar, changed: Cursor, oldestMs: number): Cursor {
  if (validateTimetables(changed, calendar) !== undefined) return changed;
  const { replaced } = changed;
  const shortened = { ...changed, replaced: replaced && fromLastExpiredTick(calendar, replaced, oldestMs) };
  if (!isEnded(changed)) return shortened;
  const backfills = backfillsOf(changed).map((backfill) => {
    const rest = fromLastExpiredTick(calendar, backfill, oldestMs);
    // An operator's backfill records every tick. Only a backfill after an outage can exceed this limit.
    return rest === backfill || countBackfillTicks(calendar, backfill) <= BACKFILL_TICKS_MAX ? backfill : rest;
  });
  return withBackfills(shortened, backfills);
}
