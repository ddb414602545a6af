import { LATE_REQUEST } from '../coordinator/index.js';
import { RequestError } from '../../runtime/node/request-error.js';
import { FinalRequestError, retry, type AttemptOptions, type RetryOptions } from '../../runtime/node/requests/retry.js';

/** The steps of a write that `writeOnce` repeats. */
export interface Write<Request, Reply> {
  /** Builds the request with the store's current position. See `isLate`. */
  prepare(attempt: AttemptOptions): Request | Promise<Request>;
  /** @param mayHaveHappened Whether an earlier attempt may have taken effect. */
  send(request: Request, attempt: AttemptOptions, mayHaveHappened: boolean): Promise<Reply>;
}

/**
 * Retries a write so that it takes effect at most once. All attempts send the same request until the store refuses it as
 * late. If no attempt can have taken effect, the request is then built again. Otherwise the outcome stays unknown.
 */
export function writeOnce<Request, Reply>(
  what: string,
  options: RetryOptions,
  { prepare, send }: Write<Request, Reply>,
): Promise<Reply> {
  let request: Request | undefined;
  return retry(what, options, async (attempt, mayHaveHappened) => {
    if (request === undefined) {
      const prepared = prepare(attempt);
      // Without a wait, the request is sent before the caller's next statement.
      request = prepared instanceof Promise ? await prepared : prepared;
    }
    try {
      return await send(request, attempt, mayHaveHappened);
    } catch (error) {
      if (!isLateRefusal(error)) throw error;
      if (!mayHaveHappened && !error.mayHaveHappened) {
        request = undefined;
        throw new RequestError('unavailable', 'this node is too far behind the other writers', false);
      }
      const message = `${what} may have taken effect: its reply was lost, and too many other writes came before the retry; read the state to find out`;
      throw new FinalRequestError('unavailable', message, true);
    }
  });
}

export function isLateRefusal(error: unknown): error is RequestError {
  return error instanceof RequestError && error.message === LATE_REQUEST;
}
