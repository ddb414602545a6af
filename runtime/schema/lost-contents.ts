import { className, isFieldName } from './data.js';
import { assertCopyable, STORED_LENGTH_MAX } from './expansion.js';

/**
 * Returns why storage would lose a part of this value, or undefined. It does not look at the value's fields.
 * Storage keeps only an object's own enumerable fields. A Date or a Map has none, and no instance keeps its class.
 */
export function whyLost(value: unknown): string | undefined {
  if (typeof value === 'function' || typeof value === 'symbol') return `a ${typeof value} cannot be stored`;
  if (typeof value === 'string')
    return value.isWellFormed() ? undefined : 'a string with a lone surrogate cannot be stored';
  if (typeof value !== 'object' || value === null || !isInstance(value) || ArrayBuffer.isView(value)) return undefined;
  const prototype = Object.getPrototypeOf(value) as object;
  const hasMembers = Reflect.ownKeys(prototype).some((name) => name !== 'constructor');
  const tag = builtInTagOf(value);
  const isHollow = (hasMembers || tag !== 'Object') && Object.keys(value).length === 0;
  const hasHiddenContents = tag === 'Error' || tag === 'Map' || tag === 'Set' || tag === 'Date';
  return `${className(prototype)} would lose its ${isHollow || hasHiddenContents ? 'contents' : 'methods'}`;
}

/** The built-in class of an object, such as `Map` or `Object`. Unlike `instanceof`, it works across realms. */
export function builtInTagOf(value: object): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1);
}

export function isDate(value: unknown): value is Date {
  return typeof value === 'object' && value !== null && isInstance(value) && builtInTagOf(value) === 'Date';
}

/** Whether the value is an object of a class. An array or a plain object of another realm is not. */
export function isInstance(value: unknown): boolean {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype !== Object.prototype && prototype !== null && Object.getPrototypeOf(prototype) !== null;
}

/**
 * Throws TypeError if storage would lose a part of the value. It accepts more than plain data, because storage also
 * keeps undefined, NaN and BigInt. Throws RangeError if the value is too large.
 */
export function assertStorable(value: unknown, path: string): void {
  assertCopyable(value, path, STORED_LENGTH_MAX);
  assertNothingLost(value, path);
}

function assertNothingLost(value: unknown, path: string): void {
  const why = whyLost(value);
  if (why !== undefined) throw new TypeError(`${path}: ${why}; store plain data instead`);
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return;
  if (ArrayBuffer.isView(value))
    throw new TypeError(`${path}: a ${builtInTagOf(value)} cannot be stored; store an array or a Uint8Array instead`);
  for (const [name, field] of Object.entries(value)) {
    if (!isFieldName(name)) throw new TypeError(`${path}: ${JSON.stringify(name)} cannot be stored as a field name`);
    assertNothingLost(field, Array.isArray(value) ? `${path}[${name}]` : `${path}.${name}`);
  }
}
