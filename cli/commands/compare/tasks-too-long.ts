import { backoffMs } from '../../../scheduler/model/index.js';
import type { TaskDefinition } from '../../../scheduler/index.js';
import { DUE_BEFORE_END_MS } from '../../../props/scheduler/progress.js';
import { formatDuration } from '../../../terminal/output.js';

/** A generous estimate of how long a cluster takes to notice, store and report the end of an attempt. */
const REPORTING_MS = 2_000;
/**
 * The longest task attempt that fits into a simulation. Every run that is due at least `DUE_BEFORE_END_MS` before the
 * end must finish. Otherwise it counts as lost.
 */
const LONGEST_ATTEMPT_MS = DUE_BEFORE_END_MS - REPORTING_MS;
const SHOWN_MAX = 10;

/** The time and capacity that a simulation has for its tasks. */
export interface RunFrame {
  /** The time from the last submission to the end of the simulation. */
  readonly healMs: number;
  /** The number of attempts that can run concurrently on one member, which is all that some situations leave. */
  readonly slots: number;
}

/**
 * Returns one message for each task that cannot finish before the simulation ends, even without faults. Such a task
 * would wrongly count as lost, or would never be attempted.
 */
export function tasksTooLong(tasks: readonly TaskDefinition[], frame: RunFrame): readonly string[] {
  const found = tasks.flatMap((task) => {
    const reason = attemptTooLong(task) ?? runTooLong(task, frame);
    return reason === undefined ? [] : [`${task.id}: ${reason}`];
  });
  if (found.length > SHOWN_MAX) return [...found.slice(0, SHOWN_MAX), `and ${found.length - SHOWN_MAX} more`];
  return found.length > 0 ? found : togetherTooLong(tasks, frame);
}

function attemptTooLong(task: TaskDefinition): string | undefined {
  const attemptMs = longestAttemptMs(task);
  if (attemptMs <= LONGEST_ATTEMPT_MS) return undefined;
  return (
    `an attempt takes up to ${formatDuration(attemptMs)}, but the simulation allows ${formatDuration(LONGEST_ATTEMPT_MS)}. ` +
    'Shorten simulate.duration, which only affects the simulator.'
  );
}

function runTooLong(task: TaskDefinition, { healMs }: RunFrame): string | undefined {
  if (task.schedule.kind === 'cron') return undefined;
  const { delayMs, workMs, waitMs, attempts } = timingsOf(task);
  const wholeMs = delayMs + workMs + waitMs;
  const mostMs = healMs - REPORTING_MS;
  if (wholeMs <= mostMs) return undefined;
  const parts = [
    [delayMs, 'of delay'],
    [workMs, 'of work'],
    [waitMs, `of waiting between its ${attempts} attempts`],
  ] as const;
  const labels = parts.filter(([ms]) => ms > 0).map(([ms, what]) => `${formatDuration(ms)} ${what}`);
  return (
    `the task takes up to ${formatDuration(wholeMs)} from submission to completion (${labels.join(', ')}), but the simulation allows ` +
    `${formatDuration(mostMs)}. Use shorter times in the file that you compare.`
  );
}

function togetherTooLong(tasks: readonly TaskDefinition[], { healMs, slots }: RunFrame): readonly string[] {
  const submitted = tasks.filter(({ schedule }) => schedule.kind !== 'cron');
  const workMs = submitted.reduce((sum, task) => sum + timingsOf(task).workMs, 0);
  if (workMs <= slots * healMs) return [];
  return [
    `${submitted.length} tasks need up to ${formatDuration(workMs)} of work, but a simulated member's ` +
      `${slots === 1 ? '1 slot provides' : `${slots} slots provide`} ${formatDuration(slots * healMs)}. Compare fewer tasks, or shorten simulate.duration.`,
  ];
}

function longestAttemptMs({ simulate, timeoutMs }: TaskDefinition): number {
  return Math.min(simulate.maxDurationMs, timeoutMs);
}

/** The worst-case timings of the task, assuming that no fault is injected. */
function timingsOf(task: TaskDefinition): Readonly<Record<'delayMs' | 'workMs' | 'waitMs' | 'attempts', number>> {
  const { schedule, simulate, retry, timeoutMs } = task;
  const neverSucceeds = simulate.exitCode !== 0 || simulate.minDurationMs >= timeoutMs;
  const attempts = neverSucceeds ? retry.maxAttempts : Math.min(simulate.failFirst + 1, retry.maxAttempts);
  let waitMs = 0;
  for (let attempt = 1; attempt < attempts; attempt++) waitMs += backoffMs(retry, attempt);
  const delayMs = schedule.kind === 'delay' ? schedule.delayMs : 0;
  return { delayMs, workMs: attempts * longestAttemptMs(task), waitMs, attempts };
}
