import { formatDuration } from '../../../runtime/parsing/duration.js';
import { createCalendar } from '../../../runtime/node/calendar.js';
import type { KnownSchedule } from '../../../scheduler/requests/index.js';
import { idleReasonOf } from '../../../scheduler/model/index.js';
import type { CronSchedule } from '../../../scheduler/index.js';
import { formatCommandOptions, formatCron, formatWork, stripControls } from '../../client/format.js';

/** This warning is printed when a command changes a schedule that comes from a node's definitions file. */
export const IN_FILE =
  "this schedule is declared in a node's definitions file; that version is restored when the node restarts";

/** Returns the schedule's next due time. If there is none, returns the reason. */
export function nextOf({ isPaused, nextMs, task: { schedule } }: KnownSchedule): string {
  const reason = idleReasonOf(schedule) ?? (isPaused ? 'paused' : undefined);
  if (reason !== undefined) return reason;
  if (nextMs !== null) return iso(nextMs);
  // The node found no next tick. Either the schedule has ended ('none'), or it cannot be evaluated, for example because
  // its time zone is missing from older time zone data ('unknown').
  const { expression, timeZone, rules } = schedule as CronSchedule;
  return createCalendar().findFault(expression, timeZone, rules) === undefined ? 'none' : 'unknown';
}

export function formatSchedule(known: KnownSchedule): readonly string[] {
  const { task, generation, isFromFile, lastExecutionId, backfill } = known;
  const lines = [
    stripControls(task.description),
    formatWork(task.executor),
    formatCommandOptions(task.executor),
    fieldsOf(task.schedule as CronSchedule),
    `timeout: ${formatDuration(task.timeoutMs)}, attempts: ${task.retry.maxAttempts}`,
    task.onFailure && `on failure: ${formatWork(task.onFailure.executor)}`,
    `next tick: ${nextOf(known)}`,
    backfill && `backfill: ticks after ${iso(backfill.throughMs)} and up to ${iso(backfill.endMs)} remain`,
    `last run: ${lastExecutionId === '' ? 'none' : lastExecutionId}`,
    ...formatResults(known),
    `generation ${generation}, from ${isFromFile ? 'a definitions file' : 'a command'}`,
  ];
  return [`${task.id}  ${formatCron(task)}`, ...lines.flatMap((line) => (line ? `  ${line}` : []))];
}

function formatResults({ lastResult, lastSuccess, consecutiveFailures = 0 }: KnownSchedule): readonly string[] {
  if (lastResult === undefined) return [];
  const { state, endedMs, executionId, reason } = lastResult;
  return [
    `last result: ${state} at ${iso(endedMs)} (${executionId})${reason === '' ? '' : `: ${stripControls(reason)}`}`,
    `last success: ${lastSuccess === undefined ? 'none' : `${iso(lastSuccess.endedMs)} (${lastSuccess.executionId})`}`,
    `consecutive failures: ${consecutiveFailures}`,
  ];
}

function fieldsOf({ rules = {}, ...schedule }: CronSchedule): string {
  const shown = (ms: number | undefined, format: (ms: number) => string) => (ms === undefined ? ms : format(ms));
  const fields = {
    overlap: schedule.overlap,
    misfire: schedule.misfire,
    misfireGrace: formatDuration(schedule.misfireGraceMs),
    misfireWindow: shown(schedule.misfireWindowMs, formatDuration),
    jitter: shown(schedule.jitterMs, formatDuration),
    start: shown(rules.startMs, iso),
    end: shown(rules.endMs, iso),
    only: rules.onlyDays?.join(' '),
    except: rules.exceptDays?.join(' '),
    'skipped times': rules.skippedTimes,
    'repeated times': rules.repeatedTimes,
  };
  return Object.entries(fields)
    .flatMap(([name, value]) => (value === undefined ? [] : `${name}: ${value}`))
    .join(', ');
}

function iso(timeMs: number): string {
  return new Date(timeMs).toISOString();
}
