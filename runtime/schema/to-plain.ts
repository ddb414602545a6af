import { copyIfPlain, findNotPlain, NOT_PLAIN, PLAIN_DEPTH_MAX, type Plain } from './data.js';

/** A copy of a value as plain data, or the place where the value is not plain, as `path: reason`. */
export type Converted = { readonly ok: true; readonly value: Plain } | { readonly ok: false; readonly reason: string };

/**
 * Copies a value that ordinary code returned. As in JSON, an undefined field is dropped, any other undefined becomes
 * null, and -0 becomes 0. Everything else must be plain data.
 */
export function toPlain(value: unknown, path: string): Converted {
  const copy = copyIfPlain(value);
  if (copy !== NOT_PLAIN) return { ok: true, value: copy as Plain };
  const defined = withoutUndefined(value, []);
  const reason = findNotPlain(defined, path);
  return reason === undefined ? { ok: true, value: defined as Plain } : { ok: false, reason };
}

/** The message of anything that ordinary code threw, as a string that is plain data. */
export function messageOfThrown(thrown: unknown): string {
  const message = (thrown as Partial<Error> | null | undefined)?.message ?? thrown;
  const isObject = typeof message === 'object' && message !== null;
  return isObject ? 'an object without a message was thrown' : String(message).toWellFormed();
}

/** Leaves the values that it cannot convert in place, for `findNotPlain` to report. */
function withoutUndefined(value: unknown, ancestors: readonly unknown[]): unknown {
  if (value === undefined || value === null) return null;
  if (value === 0) return 0;
  if (typeof value !== 'object' || ancestors.length === PLAIN_DEPTH_MAX || ancestors.includes(value)) return value;
  if (value instanceof Uint8Array) return new Uint8Array(value);
  const inside = [...ancestors, value];
  if (Array.isArray(value)) return Array.from(value, (item) => withoutUndefined(item, inside));
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype !== Object.prototype && prototype !== null) return value;
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  return Object.fromEntries(fields.map(([name, field]) => [name, withoutUndefined(field, inside)]));
}
