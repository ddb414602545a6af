import type { Plain } from '../../runtime/schema/data.js';
import { storedValue, type StoredValue, type ValueTypes } from '../../scheduler/model/index.js';
import { isDate, isInstance, kindOf } from './kinds.js';

/** Thrown when a value cannot be stored. The message starts with the path to the offending part. */
export class UnstorableValue extends TypeError {
  override readonly name = 'TypeError';
}

/** The end of the error message for a value, such as a Date, that cannot be stored below cluster version 12. */
export const NEEDS_VERSION_12 =
  'is more than plain JSON and bytes, which needs cluster version 12; upgrade all nodes, or convert values such as Dates';

/** The most values that one input or result may contain. Shared references could otherwise expand exponentially. */
const PARTS_MAX = 2_000_000;

/**
 * Copies an application's value into plain data, and records the types that plain data cannot represent. A top-level
 * `undefined` becomes null, and an undefined field is omitted. Objects from other realms (`node:vm`, jest) are treated
 * like any other.
 * @param name The value's name, such as `input`. Paths in error messages start with it.
 * @param depthMax The maximum nesting depth of objects and arrays. A Map takes two levels.
 * @throws UnstorableValue for a function, a symbol, a cycle, or an object whose contents would be lost.
 */
export function encodeValue(given: unknown, name: string, depthMax: number): StoredValue {
  const encoder = new Encoder(name, depthMax);
  try {
    const value = encoder.encode(given);
    return value === undefined ? { value: null } : storedValue(value, encoder.types);
  } catch (error) {
    // Getters, proxies and toJSON run the application's code.
    throw error instanceof UnstorableValue ? error : encoder.refusal(`reading it threw: ${messageOf(error)}`);
  }
}

class Encoder {
  /** `encode` sets this to the original types, such as Date. Returning a pair would allocate for every value. */
  types: ValueTypes | undefined;
  readonly #path: (string | number)[] = [];
  readonly #ancestors: object[] = [];
  #partsLeft = PARTS_MAX;

  constructor(
    private readonly name: string,
    private readonly depthMax: number,
  ) {}

  encode(value: unknown, usesToJson = true): Plain | undefined {
    this.types = undefined;
    if (this.#partsLeft-- === 0)
      throw new UnstorableValue(`${this.name}: has more than ${PARTS_MAX} parts; ${TOO_LARGE}`);
    switch (typeof value) {
      case 'undefined':
      case 'boolean':
        return value;
      case 'string':
        // Slicing a string can split a surrogate pair, and UTF-8 cannot encode a lone surrogate.
        return value.isWellFormed() ? value : this.#typed('EscapedString', JSON.stringify(value).slice(1, -1));
      case 'number':
        if (Object.is(value, -0)) return this.#typed('NegativeZero', 0);
        return Number.isFinite(value) ? value : this.#typed('Number', String(value));
      case 'bigint':
        return this.#typed('BigInt', String(value));
      case 'object':
        return value === null ? null : this.#object(value, usesToJson);
      default:
        throw this.refusal(`a ${typeof value} cannot be stored; leave it out, or pass data such as an id instead`);
    }
  }

  refusal(reason: string): UnstorableValue {
    return new UnstorableValue(`${pathOf(this.name, this.#path)}: ${reason}`);
  }

  #typed(type: string, value: Plain): Plain {
    this.types = type;
    return value;
  }

  #object(value: object, usesToJson: boolean): Plain | undefined {
    const prototype: unknown = Object.getPrototypeOf(value);
    const isOrdinary = prototype === Object.prototype || prototype === Array.prototype;
    const leaf = isOrdinary ? undefined : this.#leaf(value);
    if (leaf !== undefined) return leaf;
    const { toJSON } = value as { readonly toJSON?: unknown };
    if (usesToJson && typeof toJSON === 'function')
      return this.encode(toJSON.call(value, String(this.#path.at(-1) ?? '')), false);
    if (this.#ancestors.includes(value))
      throw this.refusal('is a circular reference; leave it out, or pass an id instead');
    if (this.#ancestors.push(value) > this.depthMax) {
      throw this.refusal(`is nested more than ${this.depthMax} levels deep; flatten the ${this.name}`);
    }
    const copy = Array.isArray(value) ? this.#list(value) : isOrdinary ? this.#fields(value) : this.#instance(value);
    this.#ancestors.pop();
    return copy;
  }

  /** Encodes an object that is stored as a single string or as bytes. Returns undefined for any other object. */
  #leaf(value: object): Plain | undefined {
    const kind = kindOf(value);
    if (kind === 'Uint8Array' && ArrayBuffer.isView(value)) {
      const bytes = new Uint8Array(value as Uint8Array);
      return typeof Buffer === 'function' && Buffer.isBuffer(value) ? this.#typed('Buffer', bytes) : bytes;
    }
    if (isDate(value)) {
      const date = new Date(Date.prototype.getTime.call(value));
      return this.#typed('Date', Number.isNaN(date.getTime()) ? null : date.toISOString());
    }
    if (BOXED_KINDS.includes(kind) && typeof value.valueOf() !== 'object') return this.encode(value.valueOf());
    return kind === 'URL' ? this.#typed('URL', String((value as URL).href)) : undefined;
  }

  #instance(value: object): Plain {
    const isMap = isInstance(value, Map);
    if (isMap || isInstance(value, Set)) {
      const copy = this.#list([...(value as Iterable<unknown>)]);
      this.types = { ...(this.types as object | undefined), container: isMap ? 'Map' : 'Set' };
      return copy;
    }
    // An error's name and message are not enumerable, so copy them explicitly.
    if (isInstance(value, Error))
      return this.#fields(Object.assign({ name: value.name, message: value.message }, value));
    const kind = kindOf(value);
    // Reject objects whose contents would be lost: typed arrays, and built-ins without fields, such as a Promise.
    if (ArrayBuffer.isView(value) || (kind !== 'Object' && Object.keys(value).length === 0)) {
      const remedy = kind === 'Promise' ? 'await it first' : 'convert it to a string, an array or a Buffer first';
      throw this.refusal(`an instance of ${kind} cannot be stored; ${remedy}`);
    }
    return this.#fields(value);
  }

  #list(list: readonly unknown[]): Plain {
    const copy: Plain[] = [];
    let types: Record<number, ValueTypes> | undefined;
    for (let index = 0; index < list.length; index++) {
      this.#path.push(index);
      const element = this.encode(list[index]);
      copy.push(element === undefined ? this.#typed('undefined', null) : element);
      if (this.types !== undefined) (types ??= {})[index] = this.types;
      this.#path.pop();
    }
    this.types = types;
    return copy;
  }

  #fields(object: object): Plain {
    const copy: Record<string, Plain> = {};
    let types: Record<string, ValueTypes> | undefined;
    for (const name of Object.keys(object)) {
      // The object that `toJSON` returns may still have that method, as in `{ ...this }`.
      if (name === 'toJSON' && typeof Reflect.get(object, name) === 'function') continue;
      this.#path.push(name);
      if (name === '__proto__' || !name.isWellFormed()) throw this.refusal('cannot be the name of a field; use a Map');
      const field = this.encode(Reflect.get(object, name));
      if (field !== undefined) copy[name] = field;
      if (this.types !== undefined) (types ??= {})[name] = this.types;
      this.#path.pop();
    }
    this.types = types;
    return copy;
  }
}

const BOXED_KINDS: readonly string[] = ['Boolean', 'Number', 'String', 'BigInt', 'Symbol'];
const TOO_LARGE = 'store large data elsewhere and pass a reference to it';

function messageOf(thrown: unknown): string {
  try {
    return String(isInstance(thrown, Error) ? thrown.message : thrown);
  } catch {
    return 'a value that cannot be displayed';
  }
}

/** Formats a path into a value in JavaScript syntax, such as `input.rows[0]["unit price"]`. */
export function pathOf(name: string, keys: readonly PropertyKey[]): string {
  const segmentOf = (key: PropertyKey): string => {
    if (typeof key !== 'string') return `[${String(key)}]`;
    return /^[A-Za-z_$][\w$]*$/.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`;
  };
  return name + keys.map(segmentOf).join('');
}
