import { AssertionFailure } from '../../runtime/assert.js';

/**
 * Returns a value that an invariant guarantees.
 * @param what Names the value in the error, as in `the reply to a committed write`.
 */
export function required<T>(value: T | undefined, what: string): T {
  if (value === undefined) throw new AssertionFailure(`${what} is missing`);
  return value;
}
