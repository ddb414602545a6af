import { isPlain, type Plain } from '../../../runtime/schema/data.js';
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
  if (!Array.isArray(value) && !isInstance(value)) return prototype === null ? 'Bare' : 'Object';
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
  const contents = (head: Head, keys: Contents['keys'], values: Contents['values']): Contents => ({
    head,
    keys,
    values,
    lock,
  });
  const fields = (head: Head, names: readonly PropertyKey[]): Contents =>
    contents(
      head,
      names,
      names.map((name) => (value as Record<PropertyKey, unknown>)[name]),
    );
  if (kind === 'Object' || kind === 'Bare') return fields([kind], fieldNamesOf(value));
  if (Array.isArray(value)) {
    const items = itemsIfDense(value);
    return items ? contents([kind], undefined, items) : fields(['Sparse', value.length], Object.keys(value));
  }
  if (ArrayBuffer.isView(value)) return contents([kind, bytesOf(value).slice()], undefined, []);
  if (kind === 'Date') return contents([kind, encodePrimitive(value.valueOf())], undefined, []);
  const collection = value as Map<unknown, unknown>;
  return contents([kind], kind === 'Map' ? [...collection.keys()] : undefined, [...collection.values()]);
}

/** Above this many fields, a snapshot does not look for hidden ones, because that doubles its longest pause. */
export const CHECKED_FIELDS_MAX = 100_000;

function fieldNamesOf(value: object): readonly PropertyKey[] {
  const names = Object.keys(value);
  if (names.length <= CHECKED_FIELDS_MAX) return Reflect.ownKeys(value);
  return (names as PropertyKey[]).concat(Object.getOwnPropertySymbols(value));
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

export function lockOf(object: object): Lock | undefined {
  if (Object.isExtensible(object)) return undefined;
  // V8 calls a sealed array without items frozen, although its length can change.
  const canResize = Array.isArray(object) && Object.getOwnPropertyDescriptor(object, 'length')?.writable === true;
  if (!canResize && Object.isFrozen(object)) return 'Frozen';
  return Object.isSealed(object) ? 'Sealed' : 'Fixed';
}

/** A primitive that is not plain data becomes `[type, text]`. */
export function encodePrimitive(value: unknown): Plain {
  if (isPlain(value)) return value;
  if (typeof value === 'string') return ['string', JSON.stringify(value)];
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
