import { itemAt } from '../../props/required.js';
import type { Calendar, Random } from '../../runtime/ports.js';
import type { CronSchedule, TaskDefinition } from '../../scheduler/index.js';
import { nextTickOf } from '../../scheduler/store/index.js';
import type { WorkItem } from '../../sim/setup.js';
import { OUTSIDE } from './outside.js';

/** Without faults, a cluster has elected its leaders and reached the newest version by this time. */
const READY_MS = 6_000;
/** Tasks start within this time after `READY_MS`, so that they run while faults are being injected. */
const SPREAD_MS = 10_000;
const START_EVERY_MS = 5_000;
const MINUTES_A_YEAR = 365 * 24 * 60;

/**
 * Picks the wall-clock start of a simulation: a few seconds before a random tick of a random schedule, so that the
 * simulation does not have to wait for the tick.
 */
export function drawEpochMs(
  random: Random,
  calendar: Calendar,
  schedules: readonly CronSchedule[],
  fromMs: number,
): number {
  const afterMs = fromMs + random.between(0, MINUTES_A_YEAR) * 60_000;
  if (schedules.length === 0) return afterMs;
  const schedule = itemAt(schedules, random.between(0, schedules.length - 1));
  const tickMs = nextTickOf(calendar, schedule, afterMs) ?? nextTickOf(calendar, schedule, fromMs) ?? afterMs;
  return Math.max(0, tickMs - READY_MS - random.between(SPREAD_MS / 2, SPREAD_MS));
}

/** Registers the schedules at the start, and submits every other task `submissions` times. */
export function drawSubmissions(
  random: Random,
  tasks: readonly TaskDefinition[],
  submissions: number,
): readonly WorkItem[] {
  const timesOf = ({ schedule }: TaskDefinition): readonly number[] =>
    schedule.kind === 'cron'
      ? [READY_MS / 2]
      : Array.from({ length: submissions }, () => READY_MS + random.between(0, SPREAD_MS));
  return tasks
    .flatMap((task) => timesOf(task).map((atMs) => ({ atMs, task: withoutSlowRate(withoutLongWait(task)) })))
    .sort((a, b) => a.atMs - b.atMs)
    .map(({ atMs, task }, n) => ({
      atMs,
      to: OUTSIDE,
      message: { type: 'submit-task', submissionId: `s${n + 1}`, task },
    }));
}

/** Caps a task's delay and jitter, which could otherwise postpone its runs until after the faults have ended. */
function withoutLongWait(task: TaskDefinition): TaskDefinition {
  const { schedule } = task;
  if (schedule.kind === 'delay' && schedule.delayMs > SPREAD_MS) {
    return { ...task, schedule: { ...schedule, delayMs: SPREAD_MS } };
  }
  const isSpread = schedule.kind === 'cron' && (schedule.jitterMs ?? 0) > SPREAD_MS;
  return isSpread ? { ...task, schedule: { ...schedule, jitterMs: SPREAD_MS } } : task;
}

/**
 * Raises a slow rate limit to one start every 5 s. A newly elected dispatcher waits one rate interval before starting a
 * run, so with a slow limit no run would start during the fault phase.
 */
function withoutSlowRate(task: TaskDefinition): TaskDefinition {
  const { starts = Infinity, perMs = 0 } = task.limit ?? {};
  if (task.limit === undefined || perMs <= starts * START_EVERY_MS) return task;
  return { ...task, limit: { ...task.limit, perMs: starts * START_EVERY_MS } };
}
