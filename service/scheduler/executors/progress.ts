import { copyPlain, findNotPlain, type Plain } from '../../../runtime/data.js';
import { LIMITS } from '../../../scheduler/definitions/limits.js';
import { withoutUndefined } from '../without-undefined.js';

/** Characters of JSON. Each is written to every replica, up to once a second for each attempt. */
export const MAX_PROGRESS_LENGTH = 4_096;

/** Takes a heartbeat of work, and with a value also its progress. */
export type Beat = (progress?: Plain) => void;

/** What long work tells, and is told of the attempts before it. */
export interface ProgressContext {
  /**
   * Tells how far the work is, which is a heartbeat too. Call it as often as you like: the latest value is stored about
   * once a second, and with the end of the attempt. Throws TypeError where it is no plain data, and RangeError beyond
   * 4,096 characters of JSON.
   */
  readonly progress: (value: Plain) => void;
  /** Tells that the work is alive, for a task with a heartbeat time-out. Nothing is stored. */
  readonly heartbeat: () => void;
  /** The last progress that is stored of earlier attempts, which may have come further; undefined for none. */
  readonly checkpoint: Plain | undefined;
}

/** A copy of what work tells. Throws as `ProgressContext.progress` says. */
export function checkedProgress(given: unknown): Plain {
  const value = withoutUndefined(given);
  const fault = findNotPlain(value, 'progress', LIMITS.storedDepth);
  if (fault !== undefined) throw new TypeError(fault);
  const { length } = JSON.stringify(value);
  if (length <= MAX_PROGRESS_LENGTH) return copyPlain(value as Plain);
  throw new RangeError(
    `progress has ${length} characters of JSON; at most ${MAX_PROGRESS_LENGTH} are kept, so keep it elsewhere and tell its place`,
  );
}
