import { CONTAINER_BYTES, FIELD_BYTES, ITEM_BYTES, shallowBytesOf, SizeMeter, VIEW_BYTES } from './expansion.js';

/**
 * Plain data, the type of messages, observations and stored values.
 *
 * It consists of null, booleans, finite numbers (except -0), well-formed strings, Uint8Array, arrays, and plain objects
 * without undefined values. Everything that enters or leaves an actor is plain data, so the runtime can copy, encode,
 * compare and display it.
 */
export type Plain = null | boolean | number | string | Uint8Array | readonly Plain[] | PlainObject;

/**
 * An object whose fields are plain data. TypeScript does not treat an interface as assignable to this type. Use
 * `asPlain` for those.
 */
export interface PlainObject {
  readonly [key: string]: Plain;
}

/** Appears in compiler errors where a value is not plain data. No value has this type. */
export interface NotPlainData {
  readonly notPlainData: unique symbol;
}

/**
 * Evaluates to `T` if `T` consists entirely of plain data, even if it is an interface. Any part that is not plain data
 * is replaced with `NotPlainData`, which causes a compile error.
 */
export type PlainOf<T> = T extends (...args: never) => unknown
  ? NotPlainData
  : T extends Plain
    ? T
    : T extends object
      ? { [K in keyof T]: PlainOf<T[K]> }
      : NotPlainData;

/** A parameter type that accepts any plain data, including values typed by an interface. */
export type PlainInput<T> = Plain | (T & PlainOf<T>);

/**
 * Returns the object unchanged, typed so that it is assignable to `Plain`. Use it for values typed by an interface: `{
 * type: 'page', words: asPlain(words) }`.
 */
export function asPlain<T extends object>(value: T & PlainOf<T>): T & PlainObject {
  return value as T & PlainObject;
}

/** A message: a plain object with a `type` field. */
export interface Message {
  readonly type: string;
}

/** The maximum nesting depth of arrays and objects, including the outermost. */
export const PLAIN_DEPTH_MAX = 64;

/** Cached for speed. V8 has many kinds of string, so it would look the method up for each one. */
const { isWellFormed } = String.prototype;

/** Returns a deep copy of plain data. The input is not validated, and its size is not limited. */
export function copyPlain<T>(value: T): T {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) {
    const copy: unknown[] = new Array(value.length);
    for (let i = 0; i < value.length; i++) copy[i] = copyPlain(value[i]);
    return copy as T;
  }
  if (value instanceof Uint8Array) return new Uint8Array(value) as T;
  // Spreading preserves the object's shape (hidden class). That is much faster than copying field by field, and reading
  // the copy is faster too.
  const copy = { ...value } as Record<string, unknown>;
  for (const key in copy) {
    const field = copy[key];
    if (typeof field === 'object' && field !== null) copy[key] = copyPlain(field);
  }
  return copy as T;
}

/** Returned by `copyIfPlain` for a value that is not plain data. */
export const NOT_PLAIN = Symbol('not plain data');

/** Combines `isPlain` and `copyPlain` in one pass. Returns a copy, or `NOT_PLAIN`. */
export function copyIfPlain<T>(value: T): T | typeof NOT_PLAIN {
  const meter = new SizeMeter(value);
  if (typeof value !== 'object' || value === null) return isPlainScalar(value, meter) ? value : NOT_PLAIN;
  return (copyObject(value, PLAIN_DEPTH_MAX, meter) as T | undefined) ?? NOT_PLAIN;
}

/** Returns undefined if the object is not plain data. */
function copyObject(value: object, depthLeft: number, meter: SizeMeter): object | undefined {
  if (Array.isArray(value)) return depthLeft === 0 ? undefined : copyItems(value, depthLeft - 1, meter);
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype !== Object.prototype && prototype !== null)
    return value instanceof Uint8Array && meter.admits(VIEW_BYTES + value.length) ? new Uint8Array(value) : undefined;
  if (depthLeft === 0) return undefined;
  const copy = { ...value } as Record<string, unknown>;
  let bytes = CONTAINER_BYTES;
  for (const key in copy) {
    const field = copy[key];
    if (!isFieldName(key)) return undefined;
    bytes += FIELD_BYTES + key.length;
    if (typeof field !== 'object' || field === null) {
      if (!isPlainScalar(field, meter)) return undefined;
      continue;
    }
    const inner = copyObject(field, depthLeft - 1, meter);
    if (inner === undefined) return undefined;
    copy[key] = inner;
  }
  return meter.admits(bytes) ? copy : undefined;
}

function copyItems(items: readonly unknown[], depthLeft: number, meter: SizeMeter): unknown[] | undefined {
  const { length } = items;
  if (!meter.admits(CONTAINER_BYTES + ITEM_BYTES * length)) return undefined;
  const copy: unknown[] = new Array(length);
  for (let i = 0; i < length; i++) {
    const item = items[i];
    if (typeof item !== 'object' || item === null) {
      if (!isPlainScalar(item, meter)) return undefined;
      copy[i] = item;
      continue;
    }
    const inner = copyObject(item, depthLeft, meter);
    if (inner === undefined) return undefined;
    copy[i] = inner;
  }
  return copy;
}

/** Whether a value that is no object, or null, is plain data. */
export function isPlainScalar(value: unknown, meter?: SizeMeter): boolean {
  if (typeof value === 'string') return meter?.admits(value.length) !== false && isWellFormed.call(value);
  if (typeof value === 'number') return value === 0 ? !Object.is(value, -0) : Number.isFinite(value);
  return typeof value === 'boolean' || value === null;
}

/** Freezes a value recursively, so that mutating a sent message throws at the offending line. */
export function deepFreeze<T>(value: T): T {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array || Object.isFrozen(value))
    return value;
  for (const field of Object.values(value)) deepFreeze(field);
  return Object.freeze(value);
}

/**
 * Returns whether a value consists entirely of plain data and is small enough to copy. It is fast enough to call for
 * every message. Use `findNotPlain` to get the reason.
 */
export function isPlain(value: unknown, depthLeft = PLAIN_DEPTH_MAX): value is Plain {
  return findNotPlain(value, '', depthLeft) === undefined;
}

/**
 * Finds the first part of a value that is not plain data. Returns `path: reason`, or undefined if there is none. The
 * depth and the size are limited, so untrusted input cannot overflow the stack or take long.
 */
export function findNotPlain(value: unknown, path = '$', depthLeft = PLAIN_DEPTH_MAX): string | undefined {
  const meter = new SizeMeter(value);
  const problem = findProblem(value, depthLeft, meter);
  if (problem === undefined) return undefined;
  if (meter.problem !== undefined) return `${path}: ${meter.problem}`;
  // A caller with a lower depth may be checking a part of a value, so only it can name its limit.
  return (
    path +
    problem +
    (problem.endsWith(NESTED) && depthLeft === PLAIN_DEPTH_MAX ? `; the limit is ${depthLeft} levels` : '')
  );
}

/** Returns the rest of the path and the reason. The path is built on the way back, so valid data allocates no strings. */
function findProblem(value: unknown, depthLeft: number, meter: SizeMeter): string | undefined {
  if (typeof value === 'object' && value !== null) return findProblemInside(value, depthLeft, meter);
  return isPlainScalar(value, meter) ? undefined : `: ${scalarProblemOf(value)}`;
}

function scalarProblemOf(value: unknown): string {
  if (typeof value === 'string') return 'string has a lone surrogate';
  if (typeof value !== 'number') return `${typeof value} is not plain data`;
  return value === 0 ? '-0 is not plain data' : 'number is not finite';
}

/** `findNotPlain` adds the limit to these two. */
const TOO_LARGE = ': too large';
const NESTED = ': nested too deeply';

function findProblemInside(value: object, depthLeft: number, meter: SizeMeter): string | undefined {
  if (value instanceof Uint8Array) return meter.admits(VIEW_BYTES + value.length) ? undefined : TOO_LARGE;
  if (depthLeft === 0) return NESTED;
  if (Array.isArray(value)) {
    if (!meter.admits(CONTAINER_BYTES + ITEM_BYTES * value.length)) return TOO_LARGE;
    for (let i = 0; i < value.length; i++) {
      const problem = findProblem(value[i], depthLeft - 1, meter);
      if (problem !== undefined) return `[${i}]${problem}`;
    }
    return undefined;
  }
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (prototype !== Object.prototype && prototype !== null) return `: ${className(prototype)} is not plain data`;
  let bytes = CONTAINER_BYTES;
  for (const key in value) {
    if (!isFieldName(key)) return `: ${JSON.stringify(key).slice(1, -1)} is not allowed as a field name`;
    bytes += FIELD_BYTES + key.length;
    const problem = findProblem((value as Record<string, unknown>)[key], depthLeft - 1, meter);
    if (problem !== undefined) return `.${key}${problem}`;
  }
  return meter.admits(bytes) ? undefined : TOO_LARGE;
}

/** MessagePack changes the name `__proto__` and lone surrogates, so such a field would not come back. */
export function isFieldName(name: string): boolean {
  // The first test only saves time, because every message has that field.
  return name === 'type' || (name !== '__proto__' && isWellFormed.call(name));
}

/** Describes an object by its class, such as Map or Date. */
export function className(prototype: object): string {
  const maker = Object.getOwnPropertyDescriptor(prototype, 'constructor')?.value as unknown;
  return typeof maker === 'function' && maker.name !== ''
    ? `an instance of ${maker.name}`
    : 'an object with a custom prototype';
}

/**
 * Marks one of Orrery's own state machines. It never changes a value that it was given or has returned, and returns only
 * plain data, so Raft need not copy or validate its values.
 */
export const NEVER_MUTATES = Symbol('never mutates');

/** A copy of a value as plain data, or the place where the value is not plain, as `path: reason`. */
export type Converted = { readonly ok: true; readonly value: Plain } | { readonly ok: false; readonly reason: string };

/**
 * Copies a value that ordinary code returned. As in JSON, an undefined field is dropped, any other undefined becomes
 * null, and -0 becomes 0. Everything else must be plain data.
 */
export function toPlain(value: unknown, path: string): Converted {
  const copy = copyIfPlain(value);
  if (copy !== NOT_PLAIN) return { ok: true, value: copy as Plain };
  const meter = new SizeMeter(value);
  const defined = withoutUndefined(value, [], meter);
  if (meter.problem !== undefined) return { ok: false, reason: `${path}: ${meter.problem}` };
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
function withoutUndefined(value: unknown, ancestors: readonly unknown[], meter: SizeMeter): unknown {
  if (value === undefined || value === null) return null;
  if (value === 0) return 0;
  if (typeof value !== 'object' || ancestors.length === PLAIN_DEPTH_MAX || ancestors.includes(value)) return value;
  if (!meter.admits(shallowBytesOf(value))) return value;
  if (value instanceof Uint8Array) return new Uint8Array(value);
  const inside = [...ancestors, value];
  if (Array.isArray(value)) return Array.from(value, (item) => withoutUndefined(item, inside, meter));
  // Under jest, the JSON that `fetch` parses has the `Object.prototype` of another realm.
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype !== null && Object.getPrototypeOf(prototype) !== null) return value;
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  return Object.fromEntries(fields.map(([name, field]) => [name, withoutUndefined(field, inside, meter)]));
}
