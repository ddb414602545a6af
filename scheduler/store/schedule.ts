import { plainEqual } from '../../protocols/store/index.js';
import { assert } from '../../runtime/assert.js';
import type { Calendar } from '../../runtime/ports.js';
import { isDeclared } from '../model/run/ids.js';
import { idleReasonOf, type CronSchedule, type TaskDefinition } from '../model/task.js';
import type { Cursor } from '../model/run/records.js';

const SUBMISSIONS_REMEMBERED = 32;
/** The year 3000, used as the start time of a schedule that must not fire. */
export const NEVER_MS = 32_503_680_000_000;
/**
 * Markers for a removed or paused schedule. They are stored among its submission ids.
 * Real ids start with a letter or digit, so they cannot collide with a marker.
 */
const ENDED = '=ended';
const PAUSED = '=paused';
/** This marker comes just before `ENDED` or `PAUSED`. Its suffix says when the schedule stopped firing. */
const SINCE = '=since-';
/** Stored like a submission id. Its suffix is the last tick that was planned before the clock went back. */
const AHEAD = '=ahead-';
/** Stored like a submission id. Its suffix is `AFTER_END`, a period whose ticks have had runs. See `ran-ticks.ts`. */
export const RAN = '=ran-';
/** A schedule may be this far ahead of the clock because of latency or drift. It then just waits for the clock. */
const AHEAD_TOLERANCE_MS = 5_000;

/** The fields that determine a schedule's ticks. */
export type Timetable = Pick<CronSchedule, 'expression' | 'timeZone' | 'rules'>;

export function timetableOf({ expression, timeZone, rules }: Timetable): Timetable {
  return { expression, timeZone, ...(rules === undefined ? {} : { rules }) };
}

/** The first tick after `afterMs`, or undefined if there is none. */
export function nextTickOf(
  calendar: Calendar,
  { expression, timeZone, rules }: Timetable,
  afterMs: number,
): number | undefined {
  return calendar.nextTick(expression, timeZone, afterMs, rules);
}

/**
 * Finds the last tick between the tick `earlierMs` and `throughMs`. Uses binary search: the calendar only looks
 * forward.
 */
export function lastTickUpTo(calendar: Calendar, timetable: Timetable, earlierMs: number, throughMs: number): number {
  let lastMs = earlierMs;
  for (let aheadMs = throughMs - earlierMs; aheadMs >= 1; aheadMs = Math.floor(aheadMs / 2)) {
    let nextMs = nextTickOf(calendar, timetable, lastMs + aheadMs - 1);
    while (nextMs !== undefined && nextMs <= throughMs) {
      lastMs = nextMs;
      nextMs = nextTickOf(calendar, timetable, lastMs + aheadMs - 1);
    }
  }
  return lastMs;
}

export function cronOf({ task }: Cursor): CronSchedule {
  assert(task.schedule.kind === 'cron', `${task.id} has a cursor but no cron schedule`);
  return task.schedule;
}

/** The stored record of a new schedule, whose ticks start after `nowMs`. */
export function newSchedule(task: TaskDefinition, nowMs: number, submissionId: string): Cursor {
  assert(task.schedule.kind === 'cron', `${task.id} has no cron schedule`);
  const submissions = [submissionId];
  return { task, generation: 1, startMs: nowMs, throughMs: nowMs, lastExecutionId: '', submissions, replaced: null };
}

/** Whether a submission changes nothing, because the definition is the same or the submission was already applied. */
export function isKnown(cursor: Cursor, task: TaskDefinition, submissionId: string): boolean {
  if (!isDeclared(submissionId) && cursor.submissions.includes(submissionId)) return true;
  return !isEnded(cursor) && plainEqual(cursor.task, task);
}

/**
 * Returns the schedule's record with a new definition. Returns undefined while the planner is still processing the
 * previous change. The record can track only one old definition, whose ticks all need an outcome first.
 */
export function nextGeneration(
  cursor: Cursor,
  task: TaskDefinition,
  nowMs: number,
  submissionId: string,
): Cursor | undefined {
  // Wait until the planner has discarded a removed schedule's backfill. Re-adding the schedule earlier would resume it.
  if (cursor.replaced !== null || (isEnded(cursor) && cursor.backfill !== undefined)) return undefined;
  const submissions = submissionsWith(cursor, submissionId);
  if (isPaused(cursor)) return { ...cursor, task, generation: cursor.generation + 1, submissions };
  // If the tick times are unchanged, the new definition also applies to overdue ticks that are not planned yet.
  const startMs = keepsTimetable(cursor, task) ? cursor.throughMs : continuesFromMs(cursor, nowMs);
  if (isInFuture(cursor.throughMs, nowMs)) return { ...restartedSchedule(cursor, startMs), task, submissions };
  const generation = cursor.generation + 1;
  return {
    ...cursor,
    task,
    generation,
    startMs,
    throughMs: startMs,
    submissions,
    replaced: unrecordedTicks(cursor, startMs),
  };
}

function keepsTimetable(cursor: Cursor, { schedule }: TaskDefinition): boolean {
  const isLive = cursor.throughMs < NEVER_MS;
  return isLive && schedule.kind === 'cron' && plainEqual(timetableOf(cronOf(cursor)), timetableOf(schedule));
}

/** Removes a schedule: it has no ticks until its task is submitted again. Undefined while a change is in progress. */
export function endedSchedule(cursor: Cursor, nowMs: number): Cursor | undefined {
  return stopped(cursor, nowMs, ENDED);
}

/** Pauses a schedule. Its definition can still be changed. Undefined while a change is in progress. */
export function pausedSchedule(cursor: Cursor, nowMs: number): Cursor | undefined {
  return stopped(cursor, nowMs, PAUSED);
}

/**
 * Pauses a schedule in a backup, where no planner can finish a change in progress. Undefined if the schedule has no
 * ticks to pause.
 */
export function pausedInBackup(cursor: Cursor): Cursor | undefined {
  if (isEnded(cursor) || isPaused(cursor) || idleReasonOf(cursor.task.schedule) !== undefined) return undefined;
  // The pause starts at the last planned tick, so only the earlier change can have ticks that still need an outcome.
  const paused = pausedSchedule({ ...cursor, replaced: null }, cursor.throughMs)!;
  return { ...paused, replaced: cursor.replaced ?? paused.replaced };
}

/** Resumes a paused schedule. Ticks that fell within the pause are not run. */
export function resumedSchedule(cursor: Cursor, nowMs: number): Cursor | undefined {
  if (cursor.replaced !== null) return undefined;
  return { ...restartedSchedule(cursor, continuesFromMs(cursor, nowMs)), submissions: submissionIdsOf(cursor) };
}

/**
 * Returns the start time for a changed schedule. This is `nowMs` or the last processed tick, whichever is later. This
 * node's clock may be behind, and ticks must not fire twice. If the clock really was set back, the planner corrects
 * that later.
 */
export function continuesFromMs(cursor: Cursor, nowMs: number): number {
  const reachedMs = stoppedSinceMs(cursor) ?? cursor.throughMs;
  return reachedMs >= NEVER_MS ? nowMs : Math.max(nowMs, reachedMs);
}

function stoppedSinceMs({ submissions }: Cursor): number | undefined {
  const since = submissions.at(-2);
  return since?.startsWith(SINCE) === true ? Number(since.slice(SINCE.length)) : undefined;
}

/**
 * Starts a backfill of the ticks in `(afterMs, endMs]`. Undefined while a change or another backfill is in progress.
 */
export function backfilledSchedule(cursor: Cursor, afterMs: number, endMs: number): Cursor | undefined {
  if (cursor.replaced !== null || cursor.backfill !== undefined) return undefined;
  const backfill = { ...timetableOf(cronOf(cursor)), generation: cursor.generation + 1, throughMs: afterMs, endMs };
  // Uses two generation numbers: +1 identifies the backfill's ticks, and +2 the regular ticks from now on.
  return { ...cursor, generation: cursor.generation + 2, startMs: cursor.throughMs, backfill };
}

function stopped(cursor: Cursor, nowMs: number, mark: string): Cursor | undefined {
  if (cursor.replaced !== null) return undefined;
  const submissions = [...submissionIdsOf(cursor), `${SINCE}${continuesFromMs(cursor, nowMs)}`, mark];
  const replaced = unrecordedTicks(cursor, Math.max(nowMs, cursor.throughMs));
  // Skip one generation number. Otherwise auditors would expect the old generation to have ticks up to `NEVER_MS`.
  return {
    ...cursor,
    generation: cursor.generation + 2,
    startMs: NEVER_MS,
    throughMs: NEVER_MS,
    submissions,
    replaced,
  };
}

/** An inclusive range of schedule generations. Runs from these generations must not start any more. */
export type StoppedGenerations = { readonly taskId: string; readonly from: number; readonly to: number };

/**
 * Call after a schedule was removed or paused. Returns the generations whose runs must not start. A pause stops only
 * the current generation. Backfills continue, because resuming could not restore their cancelled runs.
 */
export function stoppedGenerations(cursor: Cursor): StoppedGenerations {
  const { task, generation } = cursor;
  const live = generation - 2;
  return { taskId: task.id, from: isEnded(cursor) ? 1 : live, to: live };
}

/**
 * Whether the schedule was removed. A stored schedule that was added again can have an id after the marker.
 */
export function isEnded({ submissions }: Cursor): boolean {
  return submissions.at(-1) === ENDED;
}

/** When the schedule was removed. Infinity if it still exists or has ticks left to record. */
export function endedMsOf(cursor: Cursor): number {
  const isSettled = isEnded(cursor) && cursor.replaced === null && cursor.backfill === undefined;
  return isSettled ? (stoppedSinceMs(cursor) ?? Infinity) : Infinity;
}

export function isPaused({ submissions }: Cursor): boolean {
  return submissions.findLast((id) => id === PAUSED || id === ENDED) === PAUSED;
}

/**
 * Whether the schedule came from a definitions file. Later changes do not reset this, but removing the schedule does.
 */
export function isFromFile(cursor: Cursor): boolean {
  return submissionIdsOf(cursor).some(isDeclared);
}

/**
 * Call when a definitions file declares a schedule that already exists with the same definition. Marks the record as
 * coming from a file and returns it. Returns undefined if the record needs no change.
 */
export function adoptedSchedule(cursor: Cursor, task: TaskDefinition, submissionId: string): Cursor | undefined {
  if (!isDeclared(submissionId) || isFromFile(cursor) || !isKnown(cursor, task, submissionId)) return undefined;
  return { ...cursor, submissions: submissionsWith(cursor, submissionId) };
}

/** Appends a submission id. Keeps the most recent ids, the last id from a file, and the markers. */
function submissionsWith(cursor: Cursor, submissionId: string): readonly string[] {
  const all = [...submissionIdsOf(cursor), submissionId];
  const latest = all.slice(-SUBMISSIONS_REMEMBERED);
  const declared = latest.some(isDeclared) ? [] : all.filter(isDeclared).slice(-1);
  const lasting = all.slice(0, -SUBMISSIONS_REMEMBERED).filter((id) => id.startsWith(AHEAD) || id.startsWith(RAN));
  return [...declared, ...lasting, ...latest, ...(isPaused(cursor) ? cursor.submissions.filter(isMarker) : [])];
}

/**
 * Returns the submission ids, without markers. If the schedule was once removed, older ids from files are left out too.
 */
function submissionIdsOf({ submissions }: Cursor): readonly string[] {
  const endedAt = submissions.lastIndexOf(ENDED);
  return submissions.filter((id, n) => !isMarker(id) && (n > endedAt || !isDeclared(id)));
}

function isMarker(id: string): boolean {
  return id === PAUSED || id === ENDED || id.startsWith(SINCE);
}

/** Call when a schedule's definition is replaced. Returns the range of old ticks that still need an outcome. */
function unrecordedTicks(cursor: Cursor, endMs: number): Cursor['replaced'] {
  const { generation, throughMs } = cursor;
  return { ...timetableOf(cronOf(cursor)), generation, throughMs, endMs };
}

/**
 * Whether the schedule has already been planned past `nowMs`. This happens when the clock is set back, and stalls
 * ticks.
 */
export function isAheadOfClock(cursor: Cursor, nowMs: number): boolean {
  return isInFuture(cursor.throughMs, nowMs) && !isEnded(cursor) && !isPaused(cursor);
}

/** Whether a time is further in the future than normal clock corrections can explain. */
export function isInFuture(timeMs: number, nowMs: number): boolean {
  return timeMs - nowMs > AHEAD_TOLERANCE_MS;
}

/** Moves a schedule that is ahead of the clock back to `nowMs`, and notes how far it had been planned. */
export function rewoundSchedule(cursor: Cursor, nowMs: number): Cursor {
  const mark = `${AHEAD}${Math.max(plannedAheadMs(cursor), cursor.throughMs)}`;
  const submissions = [...cursor.submissions.filter((id) => !id.startsWith(AHEAD)), mark];
  return { ...restartedSchedule(cursor, nowMs), submissions };
}

/** Ticks up to this time may have run while the clock was ahead. 0 if the schedule was never rewound. */
export function plannedAheadMs({ submissions }: Cursor): number {
  return Number(submissions.find((id) => id.startsWith(AHEAD))?.slice(AHEAD.length) ?? 0);
}

/** Restarts a schedule at `nowMs` as a new generation with the same definition. The old one keeps its recorded ticks. */
function restartedSchedule(cursor: Cursor, nowMs: number): Cursor {
  return { ...cursor, generation: cursor.generation + 1, startMs: nowMs, throughMs: nowMs, replaced: null };
}

/**
 * Returns an error if this member cannot compute a schedule's ticks. The member that accepted the schedule may have
 * newer time zone data or a newer JavaScript engine.
 */
export function validateTimetables(cursor: Cursor, calendar: Calendar): string | undefined {
  const { replaced, backfill, laterBackfills = [] } = cursor;
  const find = ({ expression, timeZone, rules }: Timetable): string | undefined =>
    calendar.findFault(expression, timeZone, rules);
  const timetables = [cronOf(cursor), replaced, backfill, ...laterBackfills];
  return timetables.map((timetable) => timetable && find(timetable)).find((error) => typeof error === 'string');
}
