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

/** Returns a deep copy of plain data. The input is not validated. */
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
export function copyIfPlain<T>(value: T, depthLeft = PLAIN_DEPTH_MAX): T | typeof NOT_PLAIN {
  if (typeof value !== 'object' || value === null) return isPlain(value) ? value : NOT_PLAIN;
  if (value instanceof Uint8Array) return new Uint8Array(value) as T;
  if (depthLeft === 0) return NOT_PLAIN;
  if (Array.isArray(value)) {
    const copy: unknown[] = new Array(value.length);
    for (let i = 0; i < value.length; i++) {
      const field = copyIfPlain(value[i] as unknown, depthLeft - 1);
      if (field === NOT_PLAIN) return NOT_PLAIN;
      copy[i] = field;
    }
    return copy as T;
  }
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype !== Object.prototype && prototype !== null) return NOT_PLAIN;
  const copy = { ...value } as Record<string, unknown>;
  for (const key in copy) {
    const field = copy[key];
    if (!isFieldName(key)) return NOT_PLAIN;
    if (typeof field !== 'object' || field === null) {
      if (!isPlain(field)) return NOT_PLAIN;
      continue;
    }
    const inner = copyIfPlain(field, depthLeft - 1);
    if (inner === NOT_PLAIN) return NOT_PLAIN;
    copy[key] = inner;
  }
  return copy as T;
}

/** Freezes a value recursively, so that mutating a sent message throws at the offending line. */
export function deepFreeze<T>(value: T): T {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array || Object.isFrozen(value))
    return value;
  for (const field of Object.values(value)) deepFreeze(field);
  return Object.freeze(value);
}

/**
 * Returns whether a value consists entirely of plain data. It is fast enough to call for every message. Use
 * `findNotPlain` to get the reason.
 */
export function isPlain(value: unknown, depthLeft = PLAIN_DEPTH_MAX): value is Plain {
  switch (typeof value) {
    case 'boolean':
      return true;
    case 'number':
      return value === 0 ? !Object.is(value, -0) : Number.isFinite(value);
    case 'string':
      return value.isWellFormed();
    case 'object':
      return value === null || value instanceof Uint8Array || isPlainInside(value, depthLeft);
    default:
      return false;
  }
}

function isPlainInside(value: object, depthLeft: number): boolean {
  if (depthLeft === 0) return false;
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) if (!isPlain(value[i], depthLeft - 1)) return false;
    return true;
  }
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype !== Object.prototype && prototype !== null) return false;
  for (const key in value) {
    if (!isFieldName(key) || !isPlain((value as Record<string, unknown>)[key], depthLeft - 1)) return false;
  }
  return true;
}

/**
 * Finds the first part of a value that is not plain data. Returns `path: reason`, or undefined if there is none. The
 * depth is limited, so untrusted input cannot overflow the stack.
 */
export function findNotPlain(value: unknown, path = '$', depthLeft = PLAIN_DEPTH_MAX): string | undefined {
  switch (typeof value) {
    case 'boolean':
      return undefined;
    case 'number':
      if (!Number.isFinite(value)) return `${path}: number is not finite`;
      return Object.is(value, -0) ? `${path}: -0 is not plain data` : undefined;
    case 'string':
      return value.isWellFormed() ? undefined : `${path}: string has a lone surrogate`;
    case 'object':
      return value === null || value instanceof Uint8Array ? undefined : findNotPlainInside(value, path, depthLeft);
    default:
      return `${path}: ${typeof value} is not plain data`;
  }
}

function findNotPlainInside(value: object, path: string, depthLeft: number): string | undefined {
  if (depthLeft === 0) return `${path}: nested too deeply`;
  if (Array.isArray(value)) {
    const at = value.findIndex((item) => !isPlain(item, depthLeft - 1));
    return at < 0 ? undefined : findNotPlain(value[at], `${path}[${at}]`, depthLeft - 1);
  }
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (prototype !== Object.prototype && prototype !== null) return `${path}: ${className(prototype)} is not plain data`;
  for (const key in value) {
    if (!isFieldName(key)) return `${path}: ${JSON.stringify(key).slice(1, -1)} is not allowed as a field name`;
    const field = (value as Record<string, unknown>)[key];
    if (isPlain(field, depthLeft - 1)) continue;
    return findNotPlain(field, `${path}.${key}`, depthLeft - 1);
  }
  return undefined;
}

/** MessagePack changes the name `__proto__` and lone surrogates, so such a field would not come back. */
export function isFieldName(name: string): boolean {
  return name !== '__proto__' && name.isWellFormed();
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
  // Under jest, the JSON that `fetch` parses has the `Object.prototype` of another realm.
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype !== null && Object.getPrototypeOf(prototype) !== null) return value;
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  return Object.fromEntries(fields.map(([name, field]) => [name, withoutUndefined(field, inside)]));
}
