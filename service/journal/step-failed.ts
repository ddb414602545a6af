/**
 * Thrown by `run.step` when the step's last attempt has failed, and by `run.call` when the child has no result.
 *
 * A replay cannot restore the class of the original error, so the first execution does not throw that class either.
 * This error has the original's `name`, `message`, `stack` and own fields, such as `code`. The name is `TimeoutError`
 * after a timeout, and `TaskFailed` for a child run.
 *
 * @example
 * ```ts
 * try {
 *   await run.step('charge', () => payments.charge(order));
 * } catch (error) {
 *   if (!(error instanceof StepFailed && error.name === 'PermanentFailure' && error.hadNoEffect)) throw error;
 * }
 * ```
 */
export class StepFailed extends Error {
  /** The other fields of the original error. */
  readonly [field: string]: unknown;
  /**
   * True if the step never started, or every attempt threw `PermanentFailure`, also in the runs that this one retries.
   * Otherwise it may have had its effect, whatever the last attempt threw.
   */
  declare readonly hadNoEffect: boolean;

  constructor(
    message: string,
    /** The name of the step. From the second use of a name, a count follows it, as in `poll#2`. */
    readonly step: string,
  ) {
    super(message);
    // Only the original error's fields are enumerable.
    Object.defineProperty(this, 'hadNoEffect', { value: false, writable: true });
  }
}
