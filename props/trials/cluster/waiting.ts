import { setTimeout as wait } from 'node:timers/promises';
import { systemClock } from '../../../runtime/node/clock.js';

const POLL_MS = 50;
/**
 * The timeout for any wait in a test on real processes. It is generous because a busy machine is many times slower than
 * an idle one.
 */
export const WAIT_TIMEOUT_MS = 90_000;

/** Thrown when the cluster does not reach the state that a test is waiting for. */
export class TrialFailure extends Error {}

/** Reads the monotonic clock that timestamps observations. All processes on this machine share it. */
export function nowMs(): number {
  return systemClock().monotonicUs() / 1000;
}

/** Ends early, without an error, when the signal aborts. */
export async function sleep(durationMs: number, signal: AbortSignal): Promise<void> {
  await wait(Math.max(0, durationMs), undefined, { signal }).catch(() => undefined);
}

/**
 * Polls until the callback returns a value other than undefined. Throws a `TrialFailure` that mentions `what` after
 * `limitMs`.
 */
export async function until<T>(
  what: string,
  limitMs: number,
  poll: () => T | undefined | Promise<T | undefined>,
): Promise<T> {
  const untilMs = performance.now() + limitMs;
  for (;;) {
    const found = await poll();
    if (found !== undefined) return found;
    if (performance.now() > untilMs)
      throw new TrialFailure(`timed out after ${limitMs / 1000} s waiting until ${what}`);
    await wait(POLL_MS);
  }
}
