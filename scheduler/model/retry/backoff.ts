import type { Random } from '../../../runtime/ports.js';
import { retryTimeOf } from './failure-classes.js';
import { LIMITS } from '../limits.js';
import type { Retry } from '../task.js';

export type RetryAdvice = {
  /** The exit codes, statuses or error names that describe the failure, most specific first. */
  readonly classes?: readonly string[];
  /** A delay requested by the remote service. It can exceed `Retry.maxMs`, and is capped at one day. */
  readonly retryAfterMs?: number;
};

/** Whether the policy retries `attempt` (counted from 1) after a failure of these classes. */
export function allowsRetry(retry: Retry, attempt: number, classes: readonly string[]): boolean {
  return attempt < retry.maxAttempts && retryTimeOf(retry, classes) !== 'never';
}

/** The delay before retrying `attempt` (counted from 1), or undefined if there is no retry. */
export function untilRetryMs(
  retry: Retry,
  attempt: number,
  { classes = [], retryAfterMs = 0 }: RetryAdvice,
  random: Random,
): number | undefined {
  if (!allowsRetry(retry, attempt, classes)) return undefined;
  const delayMs = retryTimeOf(retry, classes) === 'atOnce' ? 0 : retryDelayMs(retry, attempt, random);
  return Math.max(delayMs, Math.min(Math.ceil(retryAfterMs), LIMITS.backoffMs));
}

/**
 * The delay after `attempt` (counted from 1) fails: `min(max, initial * multiplier^(attempt-1))`, reduced at random by
 * up to `jitterPercent`. Jitter only shortens the delay, so it never exceeds `max`.
 */
export function retryDelayMs(retry: Retry, attempt: number, random: Random): number {
  const delayMs = backoffMs(retry, attempt);
  const spreadMs = Math.floor((delayMs * retry.jitterPercent) / 100);
  // `between` needs a range below 2^32, and the longest backoff is one day.
  return delayMs - random.between(0, spreadMs);
}

export function backoffMs(retry: Retry, attempt: number): number {
  let delayMs = retry.initialMs;
  for (let i = 1; i < attempt && delayMs < retry.maxMs && retry.multiplier > 1; i++) {
    delayMs *= retry.multiplier;
  }
  return Math.min(delayMs, retry.maxMs);
}
