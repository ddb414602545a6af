/**
 * The coordinator worked, but the caller's assumption no longer holds. Other failures are a `RequestError`.
 * - `lost`: the lock or leadership was lost while the function ran.
 * - `guard-failed`: a write's guard did not hold.
 * - `compacted`: the store has discarded events that a watch still needed.
 */
export class CoordinationError extends Error {
  override readonly name = 'CoordinationError';

  constructor(
    readonly code: 'lost' | 'guard-failed' | 'compacted',
    message: string,
    /** If false, the call had no effect and never will. */
    readonly mayHaveHappened: boolean,
    options?: { readonly cause?: unknown },
  ) {
    super(message, options);
  }
}
