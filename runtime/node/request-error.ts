/**
 * Why a request failed:
 * - `invalid`: the request is malformed or not allowed, so repeating it does not help.
 * - `unavailable`: the request could not be delivered or served.
 * - `timeout`: no reply arrived within `timeoutMs`.
 * - `aborted`: the caller's `signal` aborted. `cause` is the signal's reason.
 * - `stopped`: this node has stopped or halted.
 * - `failed`: the request was handled, and the code that handled it threw.
 */
export type RequestErrorCode = 'invalid' | 'unavailable' | 'timeout' | 'aborted' | 'stopped' | 'failed';

/** A request to an actor failed. If `mayHaveHappened` is false, the request had no effect and never will. */
export class RequestError extends Error {
  override readonly name = 'RequestError';

  constructor(
    readonly code: RequestErrorCode,
    message: string,
    readonly mayHaveHappened: boolean,
    options?: { readonly cause?: unknown },
  ) {
    super(message, options);
  }
}

/** Limits how long the caller waits for a request. */
export interface RequestOptions {
  /** In milliseconds. Default 10,000. `Infinity` waits without a limit. */
  readonly timeoutMs?: number | undefined;
  /** Stops waiting when it aborts. The request may still take effect. */
  readonly signal?: AbortSignal | undefined;
}

/** Returns the timeout of a request. Throws RequestError if it is invalid. */
export function timeoutMsOf({ timeoutMs = 10_000 }: RequestOptions): number {
  if (typeof timeoutMs === 'number' && timeoutMs >= 0) return timeoutMs;
  throw new RequestError('invalid', `timeoutMs must be a number of at least 0, got ${String(timeoutMs)}`, false);
}
