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
  let [endedMs, checkpointEndedMs] = [-Infinity, -Infinity];
  let [measuredMs, pacedMs] = [0, 0];
  return withExemptions((excuses) => ({
    watches: ['run-ended', 'store-measured', 'user-finished'],
    observe({ atUs, observation: { type, writer, bytes, unfinished } }) {
      const atMs = atUs / 1000;
      const isRecent = (ms: number): boolean => atMs - ms < 2 * BACKOFF_MS;
      if (type === 'run-ended') {
        endedMs = atMs;
        if (writer === 'checkpoints') checkpointEndedMs = atMs;
      } else if (type === 'store-measured') {
        if (Number(bytes) >= LEVELS.task * CAPACITY_BYTES && isRecent(checkpointEndedMs)) pacedMs += atMs - measuredMs;
        measuredMs = atMs;
      } else if (!excuses('draining at the pace of backoffs', pacedMs > DEADLINE_MS / 2 && isRecent(endedMs)))
        return (unfinished as string[]).map((one) => `${one} is open`).join(', ') || undefined;
      return undefined;
    },
  }));
}
