import { className, isPlain, type Plain } from '../../../runtime/schema/data.js';
import { builtInTagOf, isInstance } from '../../../runtime/schema/lost-contents.js';
import { setField } from '../../../runtime/schema/set-field.js';
import { describePath } from '../../../runtime/schema/state-image.js';

/**
 * A value as a flat table of its objects, so that shared objects, cycles and any depth survive. The first item is the
 * value itself, and each other item is `[kind, ...contents]`. In the contents, `[n]` refers to item n, and a primitive
 * that is not plain data is `[type, text]`.
 */
export type Graph = readonly Plain[];

const TYPED_ARRAYS = Object.freeze({
  Int8Array,
  Uint8Array,
  Uint8ClampedArray,
  Int16Array,
  Uint16Array,
  Int32Array,
  Uint32Array,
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

/** Throws TypeError, with the path from `root`, if a part of the value would not come back as it is. */
export function toGraph(value: unknown, root: string): Graph {
  return new GraphWriter(root).write(value);
}

class GraphWriter {
  readonly #indexes = new Map<object, number>();
  /** For each object, the index of the object in which it was first found, and its key there. */
  readonly #parents = [0];
  readonly #keys: unknown[] = [undefined];
  /** The object that is being written, or 0 before the first. */
  #current = 0;

  constructor(private readonly root: string) {}

  write(value: unknown): Graph {
    const graph = [this.#refer(undefined, value)];
    // The loop also visits the objects that it adds to the Map.
    for (const [object, index] of this.#indexes) {
      this.#current = index;
      graph.push(this.#contentsOf(object));
    }
    return graph;
  }

  #refer(key: unknown, value: unknown): Plain {
    if (typeof value === 'function' || typeof value === 'symbol') this.#refuse(`a ${typeof value}`, [key]);
    if (typeof value !== 'object' || value === null) return isPlain(value) ? value : [typeof value, textOf(value)];
    let index = this.#indexes.get(value);
    if (index === undefined) {
      index = this.#parents.push(this.#current) - 1;
      this.#keys.push(key);
      this.#indexes.set(value, index);
    }
    return [index];
  }

  #contentsOf(value: object): Plain {
    const prototype = Object.getPrototypeOf(value) as object | null;
    if (!isInstance(value) && !Array.isArray(value))
      return this.#fields([prototype === null ? 'Bare' : 'Object'], value);
    // A subclass has another name, and would lose its methods.
    const { name } = (value as { readonly constructor?: { readonly name?: string } }).constructor ?? {};
    const kind = name === 'Buffer' && value instanceof Uint8Array ? name : builtInTagOf(value);
    const contents = kind === name ? this.#builtIn(kind, value) : undefined;
    return contents ?? this.#refuse(className(prototype ?? {}), []);
  }

  #builtIn(kind: string, value: object): Plain | undefined {
    const contents: Plain[] = [kind];
    if (Array.isArray(value)) {
      for (let i = 0; i < value.length; i++) {
        if (!(i in value)) return this.#fields(['Sparse', value.length], value);
        contents.push(this.#refer(i, value[i]));
      }
    } else if (kind === 'Map') {
      for (const [key, item] of value as Map<unknown, unknown>)
        contents.push(this.#refer(key, key), this.#refer(key, item));
    } else if (kind === 'Set') {
      for (const item of value as Set<unknown>) contents.push(this.#refer(contents.length - 1, item));
    } else if (kind === 'Date') contents.push(this.#refer(0, value.valueOf()));
    else if (ArrayBuffer.isView(value) && kind !== 'DataView')
      contents.push(new Uint8Array(value.buffer, value.byteOffset, value.byteLength).slice());
    else return undefined;
    return contents;
  }

  #fields(contents: Plain[], value: object): Plain {
    for (const name of Object.keys(value)) {
      const field = Object.getOwnPropertyDescriptor(value, name)!;
      if (!('value' in field)) this.#refuse('a getter or setter', [name]);
      contents.push(this.#refer(name, name), this.#refer(name, field.value));
    }
    return contents;
  }

  #refuse(what: string, last: readonly unknown[]): never {
    const keys = this.#current === 0 ? [] : [...last];
    for (let index = this.#current; this.#parents[index]! > 0; index = this.#parents[index]!)
      keys.push(this.#keys[index]);
    const remedy = 'use primitives, plain objects, arrays, Maps, Sets, Dates and typed arrays';
    throw new TypeError(`${describePath(this.root, keys.reverse())}: ${what} cannot be stored; ${remedy}`);
  }
}

function textOf(primitive: unknown): string {
  if (typeof primitive === 'string') return JSON.stringify(primitive);
  return Object.is(primitive, -0) ? '-0' : String(primitive);
}

type Item = readonly [kind: string, ...contents: Plain[]];

/** Rebuilds a value. The result shares nothing with `graph`. */
export function fromGraph(graph: Graph): unknown {
  const objects = graph.map((item, index) => (index === 0 ? undefined : emptyObjectOf(item as Item)));
  const resolve = (reference: Plain | undefined): unknown => {
    if (!Array.isArray(reference)) return reference;
    const [head, text] = reference as [number | string, string];
    return typeof head === 'number' ? objects[head] : primitiveOf(head, text);
  };
  for (let index = 1; index < graph.length; index++) fill(objects[index]!, graph[index] as Item, resolve);
  return resolve(graph[0]);
}

function primitiveOf(type: string, text: string): unknown {
  if (type === 'number') return Number(text);
  if (type === 'bigint') return BigInt(text);
  return type === 'string' ? JSON.parse(text) : undefined;
}

function emptyObjectOf(item: Item): object {
  const [kind, first] = item;
  switch (kind) {
    case 'Object':
      return {};
    case 'Bare':
      return Object.create(null) as object;
    case 'Array':
      return [];
    case 'Sparse':
      return Object.assign([], { length: first });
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

function fill(object: object, item: Item, resolve: (reference: Plain | undefined) => unknown): void {
  const [kind] = item;
  if (kind === 'Array') for (let i = 1; i < item.length; i++) (object as unknown[]).push(resolve(item[i]));
  else if (kind === 'Set') for (let i = 1; i < item.length; i++) (object as Set<unknown>).add(resolve(item[i]));
  else if (kind === 'Map')
    for (let i = 1; i < item.length; i += 2)
      (object as Map<unknown, unknown>).set(resolve(item[i]), resolve(item[i + 1]));
  else if (kind === 'Object' || kind === 'Bare' || kind === 'Sparse')
    for (let i = kind === 'Sparse' ? 2 : 1; i < item.length; i += 2)
      setField(object, resolve(item[i]) as string, resolve(item[i + 1]));
}
