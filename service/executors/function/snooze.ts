import { LIMITS, type AttemptResult } from '../../../scheduler/model/index.js';

/** `Symbol.for` gives the same symbol in every copy of the package, such as a bundle and a worker thread's copy. */
const SNOOZE_MS = Symbol.for('orrery.snoozeMs');

/**
 * Throw this from a handler to run it again after `ms` milliseconds. A snooze is not a failure and does not count
 * against `maxAttempts`. The constructor throws a RangeError unless `ms` is between 0 and 366 days.
 */
export class Snooze extends Error {
  override readonly name = 'Snooze';
  readonly ms: number;

  constructor(delay: { readonly ms: number }) {
    const ms = (delay as typeof delay | undefined)?.ms;
    if (typeof ms !== 'number' || !(ms >= 0 && ms <= LIMITS.delayMs))
      throw new RangeError(
        `Snooze: ms is ${String(ms)}; call new Snooze({ ms }) with a value from 0 to ${LIMITS.delayMs}`,
      );
    super(`snoozed for ${ms} ms`);
    this.ms = ms;
    Object.defineProperty(this, SNOOZE_MS, { value: Math.ceil(ms) });
  }
}

/** Returns the attempt result for a thrown or returned `Snooze`, or undefined for any other value. */
export function resultOfSnooze(value: unknown): AttemptResult | undefined {
  let snoozeMs: unknown;
  try {
    snoozeMs = (value as Record<symbol, unknown> | null | undefined)?.[SNOOZE_MS];
  } catch {
    // A revoked proxy throws when it is read.
  }
  if (!Number.isSafeInteger(snoozeMs)) return undefined;
  return {
    ok: false,
    error: `snoozed for ${String(snoozeMs)} ms`,
    mayHaveHappened: true,
    snoozeMs: snoozeMs as number,
  };
}
