import type { RunRecord } from './records.js';
import { isSnoozing } from './snooze.js';

/**
 * When a worker shuts down, it requeues its running attempts. This is called a hand-over. A run gets this many
 * hand-overs before they count against `maxAttempts`. Without a cap, a task that always restarts its node would never
 * fail.
 */
const HAND_OVERS_MAX = 100;

/** A durable run loses no work with its worker, so its lost attempts count as hand-overs. */
function handOversOf({ history, task }: RunRecord): number {
  const free = history.filter(
    ({ outcome }) => outcome === 'handed-over' || (outcome === 'lost' && task.durable === true),
  );
  return Math.min(HAND_OVERS_MAX, free.length);
}

/** The number of attempts that count against `maxAttempts`, including a running one. */
export function attemptsSpent(run: RunRecord): number {
  return run.attempt - handOversOf(run);
}

export function hasHandOversLeft(run: RunRecord): boolean {
  return handOversOf(run) < HAND_OVERS_MAX;
}

/**
 * Whether an attempt interrupted by a worker shutdown is exempt from `maxAttempts`. If not, it fails as `handed-over`.
 */
export function isHandOverFree(run: RunRecord): boolean {
  const { maxAttempts, never } = run.task.retry;
  // `maxAttempts: 1` means that the task must never start twice.
  return maxAttempts > 1 && hasHandOversLeft(run) && never?.includes('handed-over') !== true;
}

/** Whether a waiting run's next attempt is a retry. A restart after a shutdown or a handler's snooze is not. */
export function awaitsRetry(run: RunRecord): boolean {
  const { attempt, history } = run;
  if (isSnoozing(run)) return run.lastStep === 'failed';
  return attempt > 0 && history.at(-1)?.outcome !== 'handed-over';
}

/** Adds `handOvers` to an event: the number of attempts that were requeued without counting against `maxAttempts`. */
export function withHandOvers<Fields extends object>(fields: Fields, run: RunRecord): Fields {
  const handOvers = handOversOf(run);
  return handOvers === 0 ? fields : { ...fields, handOvers };
}
