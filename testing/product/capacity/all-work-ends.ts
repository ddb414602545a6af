import { withExemptions } from '../../../props/exemptions.js';
import { LEVELS } from '../../../scheduler/capacity/index.js';
import type { Monitor } from '../../../sim/properties/property.js';
import { BACKOFF_MS, CAPACITY_BYTES, DEADLINE_MS } from './plan.js';

/**
 * All work ends before the user's deadline. Above the level of tasks, the reserve admits only a few checkpointing runs
 * per backoff, and other tasks queue behind them (decision 0091). A seed is excused if that set the pace for most of
 * the time, and runs are still ending.
 */
export function allWorkEnds(): Monitor {
  let [endedMs, pacedMs] = [0, 0];
  let tasksWait = false;
  return withExemptions((excuses) => ({
    watches: ['run-ended', 'store-measured', 'user-finished'],
    observe({ atUs, observation: { type, writer, bytes, unfinished } }) {
      const quietMs = atUs / 1000 - endedMs;
      if (type === 'store-measured') tasksWait = Number(bytes) >= LEVELS.task * CAPACITY_BYTES;
      else if (type === 'run-ended') {
        // A run explains a pause of at most its own backoff.
        if (tasksWait && writer === 'checkpoints') pacedMs += Math.min(quietMs, BACKOFF_MS);
        endedMs = atUs / 1000;
      } else if (!excuses('draining at the pace of backoffs', pacedMs > DEADLINE_MS / 2 && quietMs < 2 * BACKOFF_MS))
        return (unfinished as string[]).map((one) => `${one} is open`).join(', ') || undefined;
      return undefined;
    },
  }));
}
