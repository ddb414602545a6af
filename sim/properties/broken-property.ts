import type { Violation } from './property.js';

const TEXT_MAX = 300;
export const NOT_AN_ERROR = 'threw a value that is not an Error';
export const NOT_A_STRING = 'did not return a string';

/** The part of a violation that says what went wrong. */
export type Finding = Pick<Violation, 'message' | 'propertyError'>;

/** Describes an error and where it was thrown. The message varies between engines. */
export function thrownBy(what: 'property' | 'gauge', error: unknown): Finding {
  // An error from another realm, such as jest's, has a name but fails `instanceof`.
  const name = (error as { readonly name?: unknown } | null | undefined)?.name;
  const propertyError = typeof name === 'string' ? `threw ${name}` : NOT_AN_ERROR;
  if (!(error instanceof Error)) return { message: `the ${what} itself threw ${String(error)}`, propertyError };
  const frame = error.stack?.split('\n').find((line) => /^\s+at /.test(line));
  const head = `the ${what} itself threw ${error.name}: ${error.message.split('\n', 1)[0]!}`.slice(0, TEXT_MAX);
  return { message: frame === undefined ? head : `${head} ${frame.trim()}`, propertyError };
}

/** Describes what a property returned. A property written in JavaScript can return anything. */
export function returnedBy(value: unknown): Finding {
  if (typeof value === 'string') return { message: value };
  return {
    message: `the property returned ${String(value)}; it must return a string that describes the violation, or undefined if there is none`,
    propertyError: NOT_A_STRING,
  };
}

/** Identifies a failure across runs. Without a `message`, it matches both a real violation and a broken property. */
export type KnownFailure = Pick<Violation, 'property' | 'kind'> & Partial<Finding>;

/**
 * Whether a violation matches a known failure. An error thrown by a property and a real violation of that property
 * count as different failures.
 */
export function isSameFailure(violation: Violation, known: KnownFailure): boolean {
  if (violation.property !== known.property || violation.kind !== known.kind) return false;
  return known.message === undefined || violation.propertyError === known.propertyError;
}
