import type { Calendar } from '../../../runtime/ports.js';
import { upcomingTicks } from '../../../service/client/ticks.js';
import { formatCron } from '../../client/format.js';
import type { TaskDefinition } from '../../../scheduler/index.js';

/** The upcoming due times (ticks) of a set of schedules, computed with one version of the time zone data. */
export interface Preview {
  /** The version of the time zone data, such as `2025b`. */
  readonly zoneData: string;
  /** The preview lists ticks after this time. */
  readonly from: string;
  /** The maximum number of ticks per schedule. */
  readonly count: number;
  readonly schedules: readonly PreviewedSchedule[];
}

export interface PreviewedSchedule {
  readonly task: string;
  /** The cron expression and time zone. */
  readonly when: string;
  readonly timeZone: string;
  readonly ticks: readonly string[];
}

export function previewOf(
  calendar: Calendar,
  tasks: readonly TaskDefinition[],
  fromMs: number,
  count: number,
): Preview {
  const schedules = tasks.flatMap((task): readonly PreviewedSchedule[] => {
    const { schedule } = task;
    if (schedule.kind !== 'cron') return [];
    const { timeZone } = schedule;
    const ticks = upcomingTicks(calendar, schedule, fromMs, count).map((atMs) => new Date(atMs).toISOString());
    return [{ task: task.id, when: formatCron(task), timeZone, ticks }];
  });
  return { zoneData: calendar.zoneDataVersion, from: new Date(fromMs).toISOString(), count, schedules };
}

/** A due time, and whether it occurs in the old version of a schedule, the new version, or both. */
export interface ComparedTick {
  readonly tick: string;
  readonly isIn: 'both' | 'before' | 'now';
}

/**
 * Merges the upcoming ticks of a schedule's old and new versions, and marks which version has each tick. Each list
 * holds at most `count` ticks, so one list may end earlier. Any later ticks in the other list are dropped. They would
 * wrongly appear as added or removed.
 */
export function compareTicks(
  before: Pick<Preview, 'count'> & Pick<PreviewedSchedule, 'ticks'>,
  now: Pick<Preview, 'count'> & Pick<PreviewedSchedule, 'ticks'>,
): readonly ComparedTick[] {
  const known = [before, now].map(({ ticks, count }) => (ticks.length < count ? Infinity : Date.parse(ticks.at(-1)!)));
  const untilMs = Math.min(...known);
  const [inBefore, inNow] = [new Set(before.ticks), new Set(now.ticks)];
  return [...new Set([...before.ticks, ...now.ticks])]
    .filter((tick) => Date.parse(tick) <= untilMs)
    .sort()
    .map((tick) => ({ tick, isIn: !inNow.has(tick) ? 'before' : inBefore.has(tick) ? 'both' : 'now' }));
}
