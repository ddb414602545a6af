import type { Plain } from '../../../runtime/schema/data.js';
import { builtInTagOf, isInstance } from '../../../runtime/schema/lost-contents.js';

/*
 * The kinds of object that a `stateMachine` can store, and how to read and create each kind.
 */

const TYPED_ARRAYS = Object.freeze({
  Int8Array,
  Uint8Array,
  Uint8ClampedArray,
  Int16Array,
  Uint16Array,
  Int32Array,
  Uint32Array,
  Float16Array,
  Float32Array,
  Float64Array,
  BigInt64Array,
  BigUint64Array,
});

/** Only `new Date(ms)` and `Buffer.from(bytes)` are used, which depend on nothing but their argument. */
const HOST = globalThis as unknown as {
  readonly Date: DateConstructor;
  readonly Buffer?: { from(bytes: Uint8Array): Uint8Array };
};

export const LOCKS = Object.freeze({ Frozen: Object.freeze, Sealed: Object.seal, Fixed: Object.preventExtensions });
export type Lock = keyof typeof LOCKS;

const BUILT_INS = Object.freeze(['Array', 'Map', 'Set', 'Date', 'Buffer', ...Object.keys(TYPED_ARRAYS)]);

/** Returns `Object`, `Bare` for an object without a prototype, or a built-in class. Other objects cannot be stored. */
export function kindOf(value: object): string | undefined {
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (!Array.isArray(value) && (prototype === Object.prototype || !isInstance(value)))
    return prototype === null ? 'Bare' : 'Object';
  // A subclass has another name, and would lose its methods.
  const { name = '' } = (prototype as { readonly constructor?: { readonly name?: string } } | null)?.constructor ?? {};
  const isBuiltIn = name === 'Buffer' ? value instanceof Uint8Array : name === builtInTagOf(value);
  return isBuiltIn && BUILT_INS.includes(name) ? name : undefined;
}

/** An object's kind, followed by a Date's time, a typed array's bytes, or the length of a `Sparse` array. */
export type Head = readonly [kind: string, ...rest: Plain[]];

/** A shallow copy of an object. Arrays and Sets have no keys. */
export interface Contents {
  readonly head: Head;
  readonly keys: readonly unknown[] | undefined;
  readonly values: readonly unknown[];
  readonly lock: Lock | undefined;
}

export function contentsOf(value: object, kind: string): Contents {
  const lock = lockOf(value);
  if (kind === 'Object' || kind === 'Bare') return fieldsOf(value, [kind], ownKeysOf(value), lock);
  if (Array.isArray(value)) {
    const values = itemsIfDense(value);
    if (values === undefined) return fieldsOf(value, ['Sparse', value.length], Object.keys(value), lock);
    return { head: [kind], keys: undefined, values, lock };
  }
  if (kind === 'Map' || kind === 'Set') {
    const collection = value as Map<unknown, unknown>;
    const keys = kind === 'Map' ? [...collection.keys()] : undefined;
    return { head: [kind], keys, values: [...collection.values()], lock };
  }
  const first = ArrayBuffer.isView(value) ? bytesOf(value).slice() : encodePrimitive(value.valueOf());
  return { head: [kind, first], keys: undefined, values: [], lock };
}

function fieldsOf(object: object, head: Head, keys: readonly PropertyKey[], lock: Lock | undefined): Contents {
  return { head, keys, values: keys.map((key) => (object as Record<PropertyKey, unknown>)[key]), lock };
}

/** Like `Reflect.ownKeys`, which takes twice as long. */
export function ownKeysOf(object: object): readonly (string | symbol)[] {
  const [names, symbols] = [Object.getOwnPropertyNames(object), Object.getOwnPropertySymbols(object)];
  return symbols.length === 0 ? names : [...names, ...symbols];
}

/** Returns a copy of the items, unless the array has holes or other fields. Listing its keys would be far slower. */
export function itemsIfDense(array: readonly unknown[]): unknown[] | undefined {
  const items = Object.values(array);
  if (items.length !== array.length) return undefined;
  return array.includes(undefined) && array.findIndex((_, index) => !(index in array)) >= 0 ? undefined : items;
}

export function bytesOf(view: ArrayBufferView): Uint8Array {
  return new Uint8Array(view.buffer, view.byteOffset, view.byteLength);
}

/** Lets a subclass add private fields to an existing object, which is far cheaper than an entry in a WeakMap. */
class Given {
  constructor(object: object) {
    return object;
  }
}

/** The mark of an object that Orrery has frozen. It holds the lock that the application gave the object. */
export class Retired extends Given {
  readonly #lock: Lock | undefined;

  constructor(object: object, lock: Lock | undefined) {
    super(object);
    this.#lock = lock;
  }
  static has(object: object): boolean {
    return #lock in object;
  }
  static lockOf(object: object): Lock | undefined {
    return (object as Retired).#lock;
  }
}

/** Returns the lock that the application gave the object. */
export function lockOf(object: object): Lock | undefined {
  if (Object.isExtensible(object)) return undefined;
  if (Retired.has(object)) return Retired.lockOf(object);
  // V8 calls a sealed array without items frozen, although its length can change.
  const canResize = Array.isArray(object) && Object.getOwnPropertyDescriptor(object, 'length')?.writable === true;
  if (!canResize && Object.isFrozen(object)) return 'Frozen';
  return Object.isSealed(object) ? 'Sealed' : 'Fixed';
}

/** Calling the method on each value is slower, because V8 has many kinds of string. */
const { isWellFormed } = String.prototype;

/** A primitive that is not plain data becomes `[type, text]`. */
export function encodePrimitive(value: unknown): Plain {
  if (typeof value === 'string') return isWellFormed.call(value) ? value : ['string', JSON.stringify(value)];
  if (value === null || typeof value === 'boolean') return value;
  if (Number.isFinite(value) && !Object.is(value, -0)) return value as number;
  return [typeof value, Object.is(value, -0) ? '-0' : String(value)];
}

export function decodePrimitive(type: string, text: string): unknown {
  if (type === 'number') return Number(text);
  if (type === 'bigint') return BigInt(text);
  return type === 'string' ? JSON.parse(text) : undefined;
}

/** Returns an object without entries. A Date and a typed array are complete, and need the second item of their head. */
export function emptyObjectOf(kind: string, first?: Plain): object {
  switch (kind) {
    case 'Frozen':
    case 'Sealed':
    case 'Fixed':
    case 'Object':
      return {};
    case 'Bare':
      return Object.create(null) as object;
    case 'Array':
    case 'Sparse':
      return [];
    case 'Map':
      return new Map();
    case 'Set':
      return new Set();
    case 'Date':
      return new HOST.Date(typeof first === 'number' ? first : NaN);
    case 'Buffer':
      return HOST.Buffer?.from(first as Uint8Array) ?? new Uint8Array(first as Uint8Array);
    default:
      return new TYPED_ARRAYS[kind as keyof typeof TYPED_ARRAYS](new Uint8Array(first as Uint8Array).buffer);
  }
}
