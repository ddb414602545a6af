import { orUndefined } from '../../runtime/assert.js';
import type { Plain } from '../../runtime/schema/data.js';
import {
  ABSENT_INPUT,
  formOf,
  LIMITS,
  opaqueValue,
  storedValue,
  type Measure,
  type StoredValue,
  type ValueTypes,
} from '../../scheduler/model/index.js';
import { isHandle, withoutAttachedSecrets } from '../process/error-secrets.js';
import { hiddenStateOf } from './hidden-state.js';
import { CONTAINER_BYTES, jsonSizeOf, mayHaveLoneSurrogate, SCALAR_BYTES } from './json-size.js';
import { isDate, isInstance, kindOf } from './kinds.js';
import { plainSizeBytes } from '../../runtime/schema/plain-value.js';

/** Thrown when a value cannot be stored. The message starts with the path to the offending part. */
export class UnstorableValue extends TypeError {
  override readonly name = 'TypeError';
}

/** Thrown when a value exceeds its size limit. */
export class ValueTooLarge extends UnstorableValue {}

export interface EncodeOptions {
  /** The size limit, as `plainSizeBytes` counts it. Encoding stops there. Default: the limit of inputs and results. */
  readonly bytesMax?: number;
  /** If true, a class instance loses the fields that cannot be stored. For results whose effect has happened. */
  readonly trimsInstances?: boolean;
  /** If true, the result may be in the opaque form (`scheduler/model/values/opaque.ts`). */
  readonly isOpaque?: boolean;
  /** If true, the types name the undefined fields, unless that exceeds the limit. A schema may require them. */
  readonly notesUndefined?: boolean;
}

/** Fields that are left out count too, up to this multiple of the limit. Shared references could repeat them forever. */
const WORK_PER_BYTE = 8;
/** Throwing an error takes about as long as encoding this many bytes. */
const REFUSAL_BYTES = 100;

/**
 * Copies an application's value into plain data, and records the types that plain data cannot represent. A top-level
 * `undefined` becomes null, and an undefined field is omitted. Objects from other realms (`node:vm`, jest) are treated
 * like any other.
 * @param name The value's name, such as `input`. Paths in error messages start with it.
 * @param depthMax The maximum nesting depth of objects and arrays. A Map takes two levels.
 * @throws UnstorableValue for a function, a symbol, a cycle, an object whose contents would be lost, or a value that
 * is too large.
 */
export function encodeValue(given: unknown, name: string, depthMax: number, options: EncodeOptions = {}): StoredValue {
  const { bytesMax = LIMITS.valueBytes } = options;
  // If a getter throws, the encoder reports it with its path.
  const text = options.isOpaque === true ? orUndefined(() => asJsonText(given, depthMax, bytesMax)) : undefined;
  if (text !== undefined) return text;
  const encoder = new Encoder(
    name,
    depthMax,
    bytesMax,
    options.trimsInstances === true,
    options.notesUndefined === true,
  );
  try {
    const value = encoder.encode(given);
    if (value === undefined) return { value: null };
    const { types } = encoder;
    if (types !== undefined) encoder.count(CONTAINER_BYTES + plainSizeBytes(types));
    return options.isOpaque === true ? opaqueValue(storedValue(value, types), encoder) : storedValue(value, types);
  } catch (error) {
    if (error instanceof ValueTooLarge && options.notesUndefined === true)
      return encodeValue(given, name, depthMax, { ...options, notesUndefined: false });
    // Getters, proxies and toJSON run the application's code.
    throw error instanceof UnstorableValue ? error : encoder.refusal(`reading it threw: ${messageOf(error)}`);
  }
}

/** The opaque form of ordinary JSON data. That form is text, so the data needs no copy. Undefined for any other value. */
function asJsonText(given: unknown, depthMax: number, bytesMax: number): StoredValue | undefined {
  const bytes = jsonSizeOf(given, depthMax, bytesMax);
  if (Number.isNaN(bytes)) return undefined;
  const stored = opaqueValue({ value: given as Plain }, { bytes, hasBytes: false });
  return formOf(stored.types) === 'json' && !mayHaveLoneSurrogate(stored.value as string) ? stored : undefined;
}

class Encoder implements Measure {
  bytes = 0;
  hasBytes = false;
  /** `encode` sets this to the original types, such as Date. Returning a pair would allocate for every value. */
  types: ValueTypes | undefined;
  readonly #path: (string | number)[] = [];
  readonly #ancestors: object[] = [];
  #skippedBytes = 0;

  constructor(
    private readonly name: string,
    private readonly depthMax: number,
    private readonly bytesMax: number,
    private readonly trimsInstances: boolean,
    private readonly notesUndefined: boolean,
  ) {}

  encode(value: unknown, usesToJson = true): Plain | undefined {
    this.types = undefined;
    switch (typeof value) {
      case 'undefined':
        this.#skip(1);
        return value;
      case 'boolean':
        return this.#scalar(value);
      case 'string':
        this.count(1 + 2 * value.length);
        if (value.isWellFormed()) return value;
        // Slicing a string can split a surrogate pair, and UTF-8 cannot encode a lone surrogate.
        this.bytes -= 1 + 2 * value.length;
        return this.#typed('EscapedString', JSON.stringify(value).slice(1, -1));
      case 'number':
        if (Object.is(value, -0)) return this.#typed('NegativeZero', 0);
        return Number.isFinite(value) ? this.#scalar(value) : this.#typed('Number', String(value));
      case 'bigint':
        return this.#typed('BigInt', String(value));
      case 'object':
        return value === null ? this.#scalar(null) : this.#object(value, usesToJson);
      default:
        throw this.refusal(`a ${typeof value} cannot be stored; leave it out, or pass data such as an id instead`);
    }
  }

  refusal(reason: string): UnstorableValue {
    return new UnstorableValue(`${pathOf(this.name, this.#path)}: ${reason}`);
  }

  /** Call before copying the bytes, so that a value that is too large costs no more than the limit. */
  count(bytes: number): void {
    if ((this.bytes += bytes) > this.bytesMax) throw this.#tooLarge();
  }

  #skip(bytes: number): void {
    if ((this.#skippedBytes += bytes) > WORK_PER_BYTE * this.bytesMax) throw this.#tooLarge();
  }

  #tooLarge(): ValueTooLarge {
    const limit = `the limit is ${this.bytesMax} bytes (a character counts as 2, a number as 9)`;
    return new ValueTooLarge(`${this.name}: is too large: ${limit}; ${TOO_LARGE}`);
  }

  #scalar(value: Plain): Plain {
    this.count(SCALAR_BYTES);
    return value;
  }

  #typed(type: string, value: Plain): Plain {
    this.count(plainSizeBytes(value));
    this.types = type;
    return value;
  }

  #object(value: object, usesToJson: boolean): Plain | undefined {
    const prototype: unknown = Object.getPrototypeOf(value);
    const isOrdinary = prototype === Object.prototype || prototype === Array.prototype;
    const leaf = isOrdinary ? undefined : this.#leaf(value);
    if (leaf !== undefined) return leaf;
    const { toJSON } = value as { readonly toJSON?: unknown };
    if (usesToJson && typeof toJSON === 'function') {
      const json: unknown = toJSON.call(value, String(this.#path.at(-1) ?? ''));
      const mayHaveRequest = kindOf(json) === 'Object' && (isInstance(value, Error) || isHandle(value));
      return this.encode(mayHaveRequest ? withoutAttachedSecrets(json as object) : json, false);
    }
    if (this.#ancestors.includes(value))
      throw this.refusal('is a circular reference; leave it out, or pass an id instead');
    if (this.#ancestors.push(value) > this.depthMax) {
      throw this.refusal(`is nested more than ${this.depthMax} levels deep; flatten the ${this.name}`);
    }
    this.count(CONTAINER_BYTES);
    const copy = Array.isArray(value) ? this.#list(value) : isOrdinary ? this.#fields(value) : this.#instance(value);
    this.#ancestors.pop();
    return copy;
  }

  /** Encodes an object that is stored as a single string or as bytes. Returns undefined for any other object. */
  #leaf(value: object): Plain | undefined {
    const kind = kindOf(value);
    if (kind === 'Uint8Array' && ArrayBuffer.isView(value)) {
      this.count(CONTAINER_BYTES + value.byteLength);
      this.hasBytes = true;
      if (typeof Buffer === 'function' && Buffer.isBuffer(value)) this.types = 'Buffer';
      return new Uint8Array(value as Uint8Array);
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
      if ((value as Set<unknown>).size > this.bytesMax) throw this.#tooLarge();
      const copy = this.#list([...(value as Iterable<unknown>)]);
      this.types = { ...(this.types as object | undefined), container: isMap ? 'Map' : 'Set' };
      return copy;
    }
    // An error's name and message are not enumerable, so copy them explicitly.
    if (isInstance(value, Error))
      return this.#fields(
        withoutAttachedSecrets(Object.assign({ name: value.name, message: value.message }, value)),
        this.trimsInstances,
      );
    const kind = kindOf(value);
    // Reject objects whose contents would be lost: typed arrays, and built-ins without fields, such as a Promise.
    if (ArrayBuffer.isView(value) || (kind !== 'Object' && Object.keys(value).length === 0)) {
      const remedy = kind === 'Promise' ? 'await it first' : 'convert it to a string, an array or a Buffer first';
      throw this.refusal(`an instance of ${kind} cannot be stored; ${remedy}`);
    }
    // A plain object from another realm has another prototype, but that prototype has none of its own.
    const prototype = Object.getPrototypeOf(value) as object | null;
    if (prototype === null || Object.getPrototypeOf(prototype) === null) return this.#fields(value);
    const hidden = hiddenStateOf(value, prototype);
    if (hidden === undefined) return this.#fields(value, this.trimsInstances);
    const name = (prototype.constructor as { readonly name?: string } | undefined)?.name || 'a class';
    throw this.refusal(
      `an instance of ${name} cannot be stored, because ${hidden}; give the class a toJSON method, or pass a plain object`,
    );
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

  #fields(object: object, isTrimmed = false): Plain {
    const copy: Record<string, Plain> = {};
    let types: Record<string, ValueTypes> | undefined;
    for (const name of Object.keys(object)) {
      // The object that `toJSON` returns may still have that method, as in `{ ...this }`.
      if (name === 'toJSON' && typeof Reflect.get(object, name) === 'function') continue;
      this.#path.push(name);
      const field = isTrimmed ? this.#fieldIfStorable(object, name) : this.#field(object, name);
      if (field !== undefined) copy[name] = field;
      if (this.types !== undefined) (types ??= {})[name] = this.types;
      this.#path.pop();
    }
    this.types = types;
    return copy;
  }

  #field(object: object, name: string): Plain | undefined {
    if (name === '__proto__' || !name.isWellFormed()) throw this.refusal('cannot be the name of a field; use a Map');
    const field = this.encode((object as Record<string, unknown>)[name]);
    if (field !== undefined) this.count(1 + 2 * name.length);
    else if (this.notesUndefined) this.types = ABSENT_INPUT.types;
    return field;
  }

  #fieldIfStorable(object: object, name: string): Plain | undefined {
    const [bytes, pathLength, depth] = [this.bytes, this.#path.length, this.#ancestors.length];
    try {
      return this.#field(object, name);
    } catch (error) {
      // Dropping a large field, such as the rows of a query, would silently change the result.
      if (error instanceof ValueTooLarge) throw error;
      this.#skip(REFUSAL_BYTES + this.bytes - bytes);
      [this.bytes, this.#path.length, this.#ancestors.length, this.types] = [bytes, pathLength, depth, undefined];
      return undefined;
    }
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
