import type { Violation } from '../../sim/properties/property.js';
import { UsageError } from '../../terminal/usage-error.js';

/** Returns the violation of `--property`, or else the first one. Throws `UsageError` if there is none. */
export function chooseViolation(
  command: string,
  what: string,
  violations: readonly Violation[],
  property: string | undefined,
): Violation {
  if (violations.length === 0)
    throw new UsageError(`${what}: no property failed in this run, so there is nothing to ${command}`);
  const found = violations.find((violation) => property === undefined || violation.property === property);
  if (found !== undefined) return found;
  const failed = violations.map((violation) => violation.property).join(', ');
  throw new UsageError(`--property ${property} did not fail in this run. Failed properties: ${failed}`);
}
