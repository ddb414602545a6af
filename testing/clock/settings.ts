import { inspect, types } from 'node:util';
import { DURATION_FORM, parseDurationMs } from '../../runtime/parsing/duration.js';
import { withoutRemoteSettings, type RemoteSettings, type SchedulerSettings } from '../../tasks/settings.js';
import type { WaitLimits } from './running-handlers.js';

/**
 * The settings of a `Scheduler`, without `folder` and `config`, and the settings of the virtual clock. A `url` and
 * its token are ignored. Unless `history` is set, finished runs are kept for a year. A run with a dedupe key is
 * deleted when that key expires.
 */
export interface TestSchedulerSettings extends Omit<SchedulerSettings, 'folder' | 'config'>, Partial<RemoteSettings> {
  /** The time at which the clock starts: a Date, an ISO 8601 string or epoch milliseconds. Default `Date.now()`. */
  readonly now?: Date | string | number;
  /** Decides retry jitter, run ids and the scheduler's other random choices. Default 1. */
  readonly seed?: number;
  /** How long the clock stands still for a handler's real I/O, in real milliseconds. Default 3,000. */
  readonly ioWaitMs?: number;
  /**
   * How long the clock stands still for a handler that waits for neither a timer nor real I/O, in real milliseconds.
   * Default 250.
   */
  readonly stuckAfterMs?: number;
}

/** With the production default of 24 hours, a test could not read a run after advancing a few days. */
const LONGEST_HISTORY = Object.freeze({ hours: 8_760 });

export const DEFAULT_WAIT_LIMITS: WaitLimits = Object.freeze({ ioWaitMs: 3_000, stuckAfterMs: 250 });

interface SplitSettings {
  readonly nowMs: number;
  readonly seed: number;
  readonly limits: WaitLimits;
  readonly scheduler: SchedulerSettings;
}

/** Validates the clock's settings, and separates them from the scheduler's. Throws TypeError. */
export function splitSettings(settings: TestSchedulerSettings): SplitSettings {
  const { now = Date.now(), seed = 1, ...others } = settings;
  const { ioWaitMs = DEFAULT_WAIT_LIMITS.ioWaitMs, stuckAfterMs = DEFAULT_WAIT_LIMITS.stuckAfterMs, ...rest } = others;
  const { config, ...scheduler } = rest as typeof rest & { readonly config?: unknown };
  if (config !== undefined) {
    throw new TypeError(
      'config: a TestScheduler is a single node in memory; remove config, and pass settings such as slots',
    );
  }
  for (const [name, value] of Object.entries({ seed, ioWaitMs, stuckAfterMs })) {
    if (!Number.isSafeInteger(value) || value < 0)
      throw new TypeError(`${name}: expected a whole number of at least 0, got ${inspect(value)}`);
  }
  // Nothing opens the folder, so an application's own settings can be passed as they are.
  return {
    nowMs: timeMsOf('now', now),
    seed,
    limits: { ioWaitMs, stuckAfterMs },
    scheduler: { ...withoutRemoteSettings(scheduler), folder: '.', history: scheduler.history ?? LONGEST_HISTORY },
  };
}

/** The start of the year 9999. */
export const LATEST_MS = 253_370_764_800_000;

/** Converts a time to epoch milliseconds. Throws TypeError. */
export function timeMsOf(place: string, time: Date | string | number): number {
  const isTime = typeof time === 'number' || types.isDate(time) || (typeof time === 'string' && /^\d{4}-/.test(time));
  const timeMs = isTime ? new Date(time).getTime() : NaN;
  if (timeMs >= EARLIEST_MS && timeMs <= LATEST_MS) return timeMs;
  throw new TypeError(
    `${place}: ${inspect(time)} is not a time from 1971 to 9998; pass a Date or a string such as '2030-01-01T09:00Z'`,
  );
}

/** The start of the year 1971. The scheduler stores no negative times, and uses 0 for "no time". */
const EARLIEST_MS = 31_536_000_000;

/** Converts a duration to milliseconds. Throws TypeError. */
export function durationMsOf(duration: string | number): number {
  const durationMs = typeof duration === 'string' ? parseDurationMs(duration) : duration;
  if (durationMs !== undefined && Number.isSafeInteger(durationMs) && durationMs >= 0) return durationMs;
  throw new TypeError(
    `advance: ${inspect(duration)} is not a duration; pass whole milliseconds or ${DURATION_FORM}, or pass a time to advanceTo()`,
  );
}
