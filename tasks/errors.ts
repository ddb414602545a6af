import { PERMANENT_FAILURE } from '../scheduler/model/index.js';

/** The request was invalid or was refused, and had no effect. The message says why. */
export class TaskRejected extends Error {
  override readonly name = 'TaskRejected';
  /**
   * Why a signal was rejected. With `ended`, its top run has failed or was cancelled, and no run will ever read it. With
   * `succeeded`, its run has done without it. With `taken`, an earlier run for the same work has had a signal with the same
   * key. With `not-durable`, no durable function would get it. With `uncompensated`, `unknown-run` or `inbox-full`, send
   * it again later. Undefined for any other rejection.
   */
  declare readonly code?:
    | 'ended'
    | 'succeeded'
    | 'taken'
    | 'not-durable'
    | 'uncompensated'
    | 'unknown-run'
    | 'inbox-full';
}

/** A run finished without a result, because its last attempt failed or it was cancelled. Thrown by `run.result()`. */
export class TaskFailed extends Error {
  override readonly name = 'TaskFailed';

  constructor(
    message: string,
    readonly runId: string,
    readonly state: 'FAILED' | 'CANCELLED',
  ) {
    super(message);
  }
}

/**
 * A run has succeeded, but its result could not be stored or has expired. Thrown by `run.result()`. The work is done,
 * so do not submit it again.
 */
export class ResultNotKept extends Error {
  override readonly name = 'ResultNotKept';

  constructor(
    message: string,
    readonly runId: string,
  ) {
    super(message);
  }
}

/**
 * The scheduler is not running or did not respond in time. If `mayHaveHappened` is true, the request may have taken
 * effect anyway. Submit with a `key` to make a retry safe.
 */
export class SchedulerUnavailable extends Error {
  override readonly name = 'SchedulerUnavailable';

  constructor(
    message: string,
    readonly mayHaveHappened: boolean,
  ) {
    super(message);
  }
}

/**
 * Throw this from a handler to fail the run immediately, without further attempts. It also says that the attempt has
 * had no effect, so a step that throws it is not compensated.
 *
 * @example
 * ```ts
 * if (customer === undefined) throw new PermanentFailure(`no customer ${id}`);
 * ```
 */
export class PermanentFailure extends Error {
  override readonly name: string = PERMANENT_FAILURE;
}

/**
 * Throw this from a handler to fail the attempt and delay the next one by at least `retryAfterMs` (at most a day).
 *
 * @example
 * ```ts
 * if (response.status === 429) throw new RetryLater('rate limited', 60_000);
 * ```
 */
export class RetryLater extends Error {
  override readonly name = 'RetryLater';

  constructor(
    message: string,
    readonly retryAfterMs: number,
    options?: ErrorOptions,
  ) {
    super(message, options);
  }
}
