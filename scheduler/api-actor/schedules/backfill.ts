import { readStore, transact, type Completed } from '../../../protocols/recipes/client/client.js';
import { clusterMs } from '../../clock/cluster-time-user.js';
import type { Cursor } from '../../model/run/records.js';
import { backfilledSchedule, cronOf, validateTimetables, isEnded, isPaused } from '../../store/schedule.js';
import { findRepeatedTick } from '../../store/ran-ticks.js';
import { BACKFILL_TICKS_MAX, countBackfillTicks } from '../../store/tick-timing.js';
import type { ApiContext, ApiState } from '../state.js';
import type { Calendar } from '../../../runtime/ports.js';
import { askToRetry, callerOf, reject, respond } from '../../requests/responses.js';
import type { RequestOf } from '../../requests/messages.js';
import { readSchedule, replaceSchedule, scheduleIn } from './schedule-changes.js';
import type { BackfillContinuation } from '../continuations.js';

type Span = RequestOf<'backfill-schedule'>;

const INSTEAD =
  'choose another time range, retry the runs that failed, or pass `fresh` to run ticks again with new idempotency keys';

/** Runs the ticks of a past time range. */
export function backfill(context: ApiContext, state: ApiState, { taskId, afterMs, endMs, fresh }: Span): void {
  const span = { afterMs, endMs, ...(fresh && { fresh }) };
  const request = { kind: 'backfill-read', taskId, ...span, ticks: 0, generation: 0, ...callerOf(context) } as const;
  readStore(context, state.store, readSchedule(taskId), request);
}

/** Continues a backfill after the schedule was read or written. A conflicting write returns the current schedule. */
export function backfillSettled(context: ApiContext, state: ApiState, settled: Completed<BackfillContinuation>): void {
  const { continuation: request } = settled;
  const { taskId, afterMs, endMs, generation, ticks } = request;
  if (request.kind === 'backfill' && settled.kind === 'done') {
    return respond(context, request, { type: 'backfill-begun', taskId, generation, ticks });
  }
  const found = scheduleIn(settled.results);
  if (found === undefined || isEnded(found.value)) return respond(context, request, { type: 'no-schedule', taskId });
  const counted = countTicks(context.calendar, found.value, request, clusterMs(context, state));
  if (typeof counted === 'string') return reject(context, request, counted);
  if (found.value.backfill !== undefined) {
    return reject(context, request, 'another backfill of this schedule is in progress; wait for it to finish');
  }
  if (isPaused(found.value))
    return reject(context, request, 'the schedule is paused, so nothing would run; resume it first');
  const repeated = request.fresh ? undefined : findRepeatedTick(context.calendar, found.value, request);
  if (repeated !== undefined) return reject(context, request, `${repeated}; ${INSTEAD}`);
  const after = backfilledSchedule(found.value, afterMs, endMs);
  // The planner is still applying the previous change to this schedule.
  if (after === undefined) return askToRetry(context, request);
  const next = { ...request, kind: 'backfill', ticks: counted, generation: after.generation - 1 } as const;
  transact(context, state.store, replaceSchedule(taskId, found.revision, after), next);
}

/** Returns the number of ticks in the range, or the reason why the range cannot be backfilled. */
function countTicks(calendar: Calendar, cursor: Cursor, { afterMs, endMs }: Span, nowMs: number): number | string {
  if (endMs > nowMs) return 'the time range must be in the past';
  // Tick keys encode an unsigned time, and the calendar fails on times long before 1970.
  if (afterMs < -1) return 'the time range must not start before 1970';
  if (endMs <= afterMs) return 'the time range must end after it starts';
  const foreign = validateTimetables(cursor, calendar);
  if (foreign !== undefined) return foreign;
  const ticks = countBackfillTicks(calendar, { ...cronOf(cursor), throughMs: afterMs, endMs });
  if (ticks > BACKFILL_TICKS_MAX)
    return `the time range has more than ${BACKFILL_TICKS_MAX} ticks; choose a shorter range`;
  return ticks === 0 ? 'the schedule has no ticks in that time range' : ticks;
}
