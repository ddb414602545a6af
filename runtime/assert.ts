/**
 * Thrown when an invariant is violated. It signals a programming error, never bad input from a peer, a user or a disk.
 */
export class AssertionFailure extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'AssertionFailure';
  }
}

/**
 * Throws `AssertionFailure` unless `condition` is true. Assertions also run in production. An actor whose assertion
 * fails is not restarted: it is stopped, or the failure escalates.
 *
 * `message` is built even if the condition holds. On a hot path, throw `AssertionFailure` from an `if` instead.
 */
export function assert(condition: boolean, message: string): asserts condition {
  if (!condition) throw new AssertionFailure(message);
}

/**
 * Returns a value that an invariant guarantees.
 * @param what Names the value in the error, as in `the reply to a committed write`.
 */
export function required<T>(value: T | undefined, what: string): T {
  if (value === undefined) throw new AssertionFailure(`${what} is missing`);
  return value;
}

/** Returns what `read` returns, or undefined if it throws. For reads where the cause of a failure does not matter. */
export function orUndefined<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
