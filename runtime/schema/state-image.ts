import { isFieldName, type Plain, type PlainObject } from './data.js';
import {
  CONTAINER_BYTES,
  FIELD_BYTES,
  LOOSE_DEPTH_MAX,
  shallowBytesOf,
  SizeMeter,
  STORED_LENGTH_MAX,
  TOO_DEEP,
} from './expansion.js';
import { whyLost } from './lost-contents.js';

/*
 * A state's image is plain data. A Map becomes `{ $map: entries }`, a Set `{ $set: items }`, and a typed array
 * `{ $array: 'Int32Array', items }`. An object with one of these keys, or with a key that storage would change, becomes
 * `{ $array: 'Object', items: entries }`.
 */

const TYPED_ARRAYS = Object.freeze({
  Int8Array,
  Int16Array,
  Int32Array,
  Uint16Array,
  Uint32Array,
  Float64Array,
});
type TypedArrayName = keyof typeof TYPED_ARRAYS;

/**
 * Converts an actor's state to plain data. The state may also contain Maps, Sets and typed arrays. Throws TypeError, with
 * the path, if a part would not come back as it is: a Date, a class instance, or an object that is in the state twice.
 * Throws RangeError if the state is too large or too deep.
 */
export function stateToPlain(state: unknown): Plain {
  return new ImageWriter(new SizeMeter(state, STORED_LENGTH_MAX)).imageOf(state);
}

class ImageWriter {
  readonly #seen = new Set<object>();
  readonly #ancestors: object[] = [];
  readonly #path: unknown[] = [];

  constructor(private readonly meter: SizeMeter) {}

  imageOf(value: unknown): Plain {
    if (typeof value !== 'object' || value === null) {
      if (typeof value === 'string') this.#count(value.length);
      this.#refuse(whyLost(value));
      return value as Plain;
    }
    const { size } = this.#seen;
    if (this.#seen.add(value).size === size) {
      if (this.#ancestors.includes(value)) this.#refuse('a cycle cannot be stored');
      if (!Object.isFrozen(value))
        this.#refuse(
          'this object is also elsewhere in the state, and would come back as two',
          'store its id or a copy here, or freeze it',
        );
    }
    // An ordinary object is counted field by field below, which avoids listing its names twice.
    this.#count(Object.getPrototypeOf(value) === Object.prototype ? CONTAINER_BYTES : shallowBytesOf(value));
    if (this.#ancestors.push(value) > LOOSE_DEPTH_MAX) throw new RangeError(`state: ${TOO_DEEP}`);
    const image = this.#contentsOf(value);
    this.#ancestors.pop();
    return image;
  }

  #contentsOf(value: object): Plain {
    // `slice` would not copy a Buffer.
    if (value instanceof Uint8Array) return new Uint8Array(value);
    if (Array.isArray(value)) {
      if (Object.keys(value).length > value.length) this.#refuse('the named fields of an array cannot be stored');
      return value.map((item, index) => this.#at(index, item));
    }
    if (value instanceof Map)
      return { $map: Array.from(value, ([key, item]) => [this.#at(key, key), this.#at(key, item)]) };
    if (value instanceof Set) return { $set: Array.from(value, (item, index) => this.#at(index, item)) };
    if (ArrayBuffer.isView(value)) {
      const { name } = value.constructor;
      if (!Object.hasOwn(TYPED_ARRAYS, name)) this.#refuse(`a ${name} cannot be stored`);
      return { $array: name, items: Array.from(value as unknown as ArrayLike<number>) };
    }
    this.#refuse(whyLost(value));
    const names = Object.keys(value);
    const fields = value as Readonly<Record<string, unknown>>;
    if (names.some((name) => isEscaped(name) && fields[name] !== undefined)) {
      const defined = Object.entries(value).filter(([, field]) => field !== undefined);
      return { $array: 'Object', items: defined.map(([name, field]) => [this.#at(name, name), this.#at(name, field)]) };
    }
    const image: Record<string, Plain> = {};
    for (const name of names) {
      const field = fields[name];
      this.#count(FIELD_BYTES + name.length);
      if (field !== undefined) image[name] = this.#at(name, field);
    }
    return image;
  }

  #count(bytes: number): void {
    if (!this.meter.admits(bytes)) throw new RangeError(`state: ${this.meter.problem}`);
  }

  #at(key: unknown, value: unknown): Plain {
    this.#path.push(key);
    const image = this.imageOf(value);
    this.#path.pop();
    return image;
  }

  #refuse(problem: string | undefined, remedy = 'a state can hold plain data, Maps and Sets'): void {
    if (problem === undefined) return;
    throw new TypeError(`${describePath('state', this.#path)}: ${problem}; ${remedy}`);
  }
}

function isEscaped(name: string): boolean {
  return name === '$map' || name === '$set' || name === '$array' || !isFieldName(name);
}

const SHOWN_KEYS_MAX = 12;
const SHOWN_KEY_LENGTH_MAX = 40;

/** Formats the keys that lead to a value, such as `state.users["ann@example.com"].tags[0]`. */
export function describePath(root: string, keys: readonly unknown[]): string {
  const steps = keys.slice(-SHOWN_KEYS_MAX).map((key) => {
    if (typeof key !== 'string') return typeof key === 'number' ? `[${key}]` : '[…]';
    const shown = key.slice(0, SHOWN_KEY_LENGTH_MAX);
    return /^[A-Za-z_$][\w$]*$/.test(shown) ? `.${shown}` : `[${JSON.stringify(shown)}]`;
  });
  return `${root}${keys.length > SHOWN_KEYS_MAX ? '…' : ''}${steps.join('')}`;
}

/** Converts the result of `stateToPlain` back to the state. */
export function stateFromPlain(image: Plain): unknown {
  if (image === null || typeof image !== 'object') return image;
  if (image instanceof Uint8Array) return new Uint8Array(image);
  if (Array.isArray(image)) return (image as readonly Plain[]).map(stateFromPlain);
  // A stored image can hold ordinary objects with these keys, so only the exact shape counts as a collection.
  const { $map, $set, $array, items } = image as PlainObject;
  const fields = Object.entries(image);
  if (fields.length === 1 && areEntries($map)) return new Map(entriesFromPlain($map));
  if (fields.length === 1 && Array.isArray($set)) return new Set($set.map(stateFromPlain));
  if (fields.length === 2 && typeof $array === 'string' && Array.isArray(items)) {
    if ($array === 'Object' && areEntries(items)) return Object.fromEntries(entriesFromPlain(items));
    if (Object.hasOwn(TYPED_ARRAYS, $array)) return TYPED_ARRAYS[$array as TypedArrayName].from(items as number[]);
  }
  const state: Record<string, unknown> = {};
  for (const [name, field] of fields) state[name] = stateFromPlain(field as Plain);
  return state;
}

type Entries = readonly (readonly [Plain, Plain])[];

function areEntries(value: Plain | undefined): value is Entries {
  return Array.isArray(value) && value.every((entry) => Array.isArray(entry) && entry.length === 2);
}

function entriesFromPlain(entries: Entries): (readonly [unknown, unknown])[] {
  return entries.map(([key, item]) => [stateFromPlain(key), stateFromPlain(item)]);
}
