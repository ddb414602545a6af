import type { NamedRequestOptions } from '../pending-asks.js';
import { RequestError, timeoutMsOf, type RequestOptions } from '../request-error.js';
import { sleep } from './signals.js';

/** What one attempt may use. Pass it to `RunningNode.ask`. */
export interface AttemptOptions extends NamedRequestOptions {
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
}

/** The options of `retry`. */
export interface RetryOptions extends RequestOptions {
  /** When the timeout started, by `performance.now()`. Default: now. */
  readonly startedMs?: number;
}

/** A failure that every further attempt would repeat. `retry` throws it immediately, whatever its code. */
export class FinalRequestError extends RequestError {}

const FIRST_BACKOFF_MS = 10;
const BACKOFF_MAX_MS = 250;
/** An attempt is repeated if it has no reply after this long, because the actor may have restarted and lost it. */
const ATTEMPT_MAX_MS = 5000;

/**
 * Calls `attempt` until it succeeds, with backoff. A `RequestError` with the code `unavailable` or `timeout` is retried
 * until the timeout. The final error has `mayHaveHappened` if any attempt's error had it, so all attempts must send the
 * same request id.
 * @param what Names the request in errors.
 */
export async function retry<T>(
  what: string,
  options: RetryOptions,
  attempt: (options: AttemptOptions, mayHaveHappened: boolean) => Promise<T>,
): Promise<T> {
  const { signal, startedMs = performance.now() } = options;
  const timeoutMs = timeoutMsOf(options);
  const deadlineMs = startedMs + timeoutMs;
  const leftMs = (): number => Math.max(0, Math.ceil(deadlineMs - performance.now()));
  let mayHaveHappened = false;
  for (let backoffMs = FIRST_BACKOFF_MS; ; backoffMs = Math.min(2 * backoffMs, BACKOFF_MAX_MS)) {
    try {
      return await attempt({ timeoutMs: Math.min(leftMs(), ATTEMPT_MAX_MS), signal, what }, mayHaveHappened);
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      mayHaveHappened ||= error.mayHaveHappened;
      if (error instanceof FinalRequestError || (error.code !== 'unavailable' && error.code !== 'timeout')) {
        if (error.mayHaveHappened === mayHaveHappened) throw error;
        throw new RequestError(error.code, error.message, mayHaveHappened, { cause: error.cause ?? error });
      }
      // An attempt without time to get its reply would only make the outcome unknown.
      const isOutOfTime = (): boolean => leftMs() < backoffMs;
      await pause(Math.min(leftMs(), backoffMs), signal);
      if (isOutOfTime()) await pause(leftMs(), signal);
      // After an abort, the next attempt throws the right error.
      if (!isOutOfTime() || signal?.aborted === true) continue;
      const reason = error.code === 'timeout' ? 'the last attempt got no reply' : error.message;
      const message = `${what} did not succeed within ${timeoutMs} ms: ${reason}`;
      throw new RequestError('timeout', message, mayHaveHappened, { cause: error });
    }
  }
}

/** Like `retry`, for a request that changes nothing. Its error never has `mayHaveHappened`. */
export function retryRead<T>(
  what: string,
  options: RetryOptions,
  attempt: (options: AttemptOptions) => Promise<T>,
): Promise<T> {
  return retry(what, options, (given) => attempt(given).catch(withoutEffect));
}

/** Rethrows the error of a request that changes nothing. */
export function withoutEffect(error: unknown): never {
  if (!(error instanceof RequestError) || !error.mayHaveHappened) throw error;
  throw new RequestError(error.code, error.message, false, { cause: error.cause });
}

/** Resolves early if the signal aborts. */
function pause(delayMs: number, signal = new AbortController().signal): Promise<void> {
  return sleep(delayMs, signal).catch(() => undefined);
}
