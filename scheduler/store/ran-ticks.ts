import { dateOf } from '../../runtime/cron/civil-date.js';
import type { Calendar } from '../../runtime/ports.js';
import { tickMsOf } from '../model/run/ids.js';
import type { Cursor, Tick } from '../model/run/records.js';
import { continuesFromMs, cronOf, lastTickUpTo, nextTickOf, RAN } from './schedule.js';

/*
 * A second run of a tick would have new idempotency keys, so a backfill must know which ticks have had a run. The
 * records of ticks expire. The schedule's own record therefore keeps the periods in which every tick got a run.
 */

const PERIODS_MAX = 64;
const DAY_MS = 86_400_000;

/** The times in `(afterMs, endMs]`. */
type Period = { readonly afterMs: number; readonly endMs: number };

/** Returns the schedule's submission ids, with the periods updated for `ticks`: the next ticks after `throughMs`. */
export function withRanTicks(cursor: Cursor, throughMs: number, ticks: readonly Tick[]): readonly string[] {
  const added = ticks.flatMap(({ outcome, nominalMs }, index) =>
    outcome === 'ran' ? { afterMs: ticks[index - 1]?.nominalMs ?? throughMs, endMs: nominalMs } : [],
  );
  const periods = joined([...periodsOf(cursor), ...added]);
  // The periods come first, because the last ids say who changed the schedule, and whether it is paused.
  return [
    ...periods.map(({ afterMs, endMs }) => `${RAN}${afterMs}_${endMs}`),
    ...cursor.submissions.filter((id) => !id.startsWith(RAN)),
  ];
}

/** Returns the reason why a backfill of `span` could run a tick twice, if it could. */
export function findRepeatedTick(calendar: Calendar, cursor: Cursor, span: Period): string | undefined {
  const schedule = cronOf(cursor);
  for (const { afterMs, endMs } of periodsOf(cursor)) {
    const limitMs = Math.min(span.endMs, endMs);
    const firstMs = nextTickOf(calendar, schedule, Math.max(span.afterMs, afterMs));
    if (firstMs === undefined || firstMs > limitMs) continue;
    const lastMs = lastTickUpTo(calendar, schedule, firstMs, limitMs);
    return firstMs === lastMs
      ? `the tick at ${isoOf(firstMs)} already has a run`
      : `the ticks from ${isoOf(firstMs)} to ${isoOf(lastMs)} already have runs`;
  }
  const waitingMs = nextTickOf(calendar, schedule, Math.max(span.afterMs, cursor.throughMs)) ?? Infinity;
  return waitingMs <= span.endMs ? `the tick at ${isoOf(waitingMs)} is still waiting for its regular run` : undefined;
}

/** A planner of an earlier release keeps no periods. If one created the latest run, any past tick may have run. */
function periodsOf(cursor: Cursor): readonly Period[] {
  const periods = cursor.submissions
    .filter((id) => id.startsWith(RAN))
    .map((id): Period => {
      const [afterMs = 0, endMs = 0] = id.slice(RAN.length).split('_').map(Number);
      return { afterMs, endMs };
    });
  const lastMs = tickMsOf(cursor.lastExecutionId);
  if (lastMs === undefined || periods.some(({ afterMs, endMs }) => afterMs < lastMs && lastMs <= endMs)) return periods;
  return joined([...periods, { afterMs: -1, endMs: continuesFromMs(cursor, lastMs) }]);
}

/** Joins the periods that touch, and the closest ones if there are too many. Forgetting one could run its ticks twice. */
function joined(unsorted: readonly Period[]): readonly Period[] {
  const periods = unsorted.toSorted((left, right) => left.afterMs - right.afterMs);
  for (let count = periods.length; count > 1; count--) {
    const gapsMs = periods.map(({ endMs }, index) => (periods[index + 1]?.afterMs ?? Infinity) - endMs);
    const smallestMs = Math.min(...gapsMs);
    if (smallestMs > 0 && count <= PERIODS_MAX) break;
    const index = gapsMs.indexOf(smallestMs);
    const pair = periods.slice(index, index + 2);
    const afterMs = Math.min(...pair.map((period) => period.afterMs));
    periods.splice(index, 2, { afterMs, endMs: Math.max(...pair.map(({ endMs }) => endMs)) });
  }
  return periods;
}

/** Formats a time in UTC, to the second. Pure code has no `Date`. */
function isoOf(timeMs: number): string {
  const { year, month, day } = dateOf(Math.floor(timeMs / DAY_MS));
  const seconds = Math.floor((timeMs % DAY_MS) / 1_000);
  const padded = (parts: readonly number[]): string[] => parts.map((part) => String(Math.floor(part)).padStart(2, '0'));
  return `${padded([year, month, day]).join('-')}T${padded([seconds / 3_600, (seconds / 60) % 60, seconds % 60]).join(':')}Z`;
}
