import { className, isPlain, type Plain } from '../../../runtime/schema/data.js';
import { builtInTagOf, isInstance } from '../../../runtime/schema/lost-contents.js';
import { setField } from '../../../runtime/schema/set-field.js';
import { describePath } from '../../../runtime/schema/state-image.js';

/**
 * A value as a flat table of its objects, so that shared objects, cycles and any depth survive. The first item is the
 * value itself, and each other item is `[kind, ...contents]`. In the contents, `[n]` refers to item n, and a primitive
 * that is not plain data is `[type, text]`. Items of the kinds in `LOCKS` come last, and refer to objects to lock.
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

const LOCKS = Object.freeze({ Frozen: Object.freeze, Sealed: Object.seal, Fixed: Object.preventExtensions });
type Lock = keyof typeof LOCKS;

/** How many entries of objects and collections `graphInSlices` visits for one slice. That takes milliseconds. */
const SLICE_ENTRIES = 50_000;

/** Throws TypeError, with the path from `root`, if a part of the value would not come back as it is. */
export function toGraph(value: unknown, root: string): Graph {
  return ([] as Plain[]).concat(...graphInSlices(value, root));
}

/** Yields the items of `toGraph` a few at a time. The value must not change meanwhile. */
export function graphInSlices(value: unknown, root: string): Generator<Graph, void> {
  return new GraphWriter(root).write(value);
}

type Entries = Iterable<readonly [key: unknown, value: unknown]>;

/** An item without its entries, and the entries that are still to be added to it. */
interface Opened {
  readonly item: Plain[];
  readonly entries: Entries;
}

class GraphWriter {
  readonly #indexes = new Map<object, number>();
  /** For each object, the index of the object in which it was first found, and its key there. */
  readonly #parents = [0];
  readonly #keys: unknown[] = [undefined];
  /** The typed arrays of each memory block. */
  readonly #views = new Map<ArrayBufferLike, ArrayBufferView[]>();
  /** The object that is being written, or 0 before the first. */
  #current = 0;

  constructor(private readonly root: string) {}

  *write(value: unknown): Generator<Graph, void> {
    let slice = [this.#refer(undefined, value)];
    let visited = 0;
    const locks: Plain[] = [];
    // The loop also visits the objects that it adds to the Map.
    for (const [object, index] of this.#indexes) {
      this.#current = index;
      const { item, entries } = this.#open(object);
      const hasKeys = item[0] !== 'Array' && item[0] !== 'Set';
      for (const [key, field] of entries) {
        if (hasKeys) item.push(this.#refer(key, key));
        item.push(this.#refer(key, field));
        if (++visited % SLICE_ENTRIES !== 0) continue;
        yield slice;
        slice = [];
      }
      slice.push(item);
      if (!Object.isExtensible(object)) locks.push([lockOf(object), [index]]);
    }
    this.#refuseOverlaps();
    yield slice.concat(locks);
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

  #open(value: object): Opened {
    const prototype = Object.getPrototypeOf(value) as object | null;
    if (prototype === Array.prototype) return this.#openBuiltIn('Array', value)!;
    if (!isInstance(value) && !Array.isArray(value))
      return { item: [prototype === null ? 'Bare' : 'Object'], entries: this.#fieldsOf(value, Reflect.ownKeys(value)) };
    // A subclass has another name, and would lose its methods.
    const { name } = (prototype as { readonly constructor?: { readonly name?: string } } | null)?.constructor ?? {};
    const kind = name === 'Buffer' && value instanceof Uint8Array ? name : builtInTagOf(value);
    return (kind === name ? this.#openBuiltIn(kind, value) : undefined) ?? this.#refuse(className(prototype ?? {}), []);
  }

  #openBuiltIn(kind: string, value: object): Opened | undefined {
    if (Array.isArray(value)) {
      // Indexes come first among the names, so the last name shows whether there are holes or other fields.
      const names = Object.keys(value);
      const isDense = names.length === value.length && (names.at(-1) ?? '-1') === String(value.length - 1);
      if (isDense) return { item: [kind], entries: value.entries() };
      return { item: ['Sparse', value.length], entries: this.#fieldsOf(value, names) };
    }
    if (ArrayBuffer.isView(value) && kind !== 'DataView') {
      const views = this.#views.get(value.buffer) ?? [];
      views.push(value);
      this.#views.set(value.buffer, views);
      return { item: [kind, new Uint8Array(value.buffer, value.byteOffset, value.byteLength).slice()], entries: [] };
    }
    if (kind !== 'Map' && kind !== 'Set' && kind !== 'Date') return undefined;
    const [field] = Reflect.ownKeys(value);
    if (field !== undefined) this.#refuse(`a field of a ${kind}`, [field]);
    if (kind === 'Date') return { item: [kind, this.#refer(0, value.valueOf())], entries: [] };
    return { item: [kind], entries: (value as Map<unknown, unknown>).entries() };
  }

  #fieldsOf(value: object, names: readonly (string | symbol)[]): Entries {
    const isLocked = !Object.isExtensible(value);
    return names.map((name) => {
      const field = Object.getOwnPropertyDescriptor(value, name)!;
      if (!('value' in field)) this.#refuse('a getter or setter', [name]);
      if (field.enumerable !== true || !(isLocked || (field.writable === true && field.configurable === true)))
        this.#refuse('a hidden or read-only field', [name]);
      return [name, field.value];
    });
  }

  /** Typed arrays come back with their own memory, so a write to one would no longer change the other. */
  #refuseOverlaps(): void {
    for (const views of this.#views.values()) {
      const sorted = views.filter(({ byteLength }) => byteLength > 0).sort((a, b) => a.byteOffset - b.byteOffset);
      const endOf = (view: ArrayBufferView | undefined): number => (view ? view.byteOffset + view.byteLength : 0);
      const overlapping = sorted.find((view, place) => view.byteOffset < endOf(sorted[place - 1]));
      if (overlapping === undefined) continue;
      this.#current = this.#indexes.get(overlapping)!;
      this.#refuse('a typed array that overlaps another', []);
    }
  }

  #refuse(what: string, last: readonly unknown[]): never {
    const keys = this.#current === 0 ? [] : [...last];
    for (let index = this.#current; this.#parents[index]! > 0; index = this.#parents[index]!)
      keys.push(this.#keys[index]);
    const remedy = 'use primitives, plain objects, arrays, Maps, Sets, Dates and typed arrays';
    throw new TypeError(`${describePath(this.root, keys.reverse())}: ${what} cannot be stored; ${remedy}`);
  }
}

function lockOf(object: object): Lock {
  if (Object.isFrozen(object)) return 'Frozen';
  return Object.isSealed(object) ? 'Sealed' : 'Fixed';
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
    case 'Frozen':
    case 'Sealed':
    case 'Fixed':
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
  else if (Object.hasOwn(LOCKS, kind)) (LOCKS[kind as Lock] as (locked: unknown) => unknown)(resolve(item[1]));
  else if (kind === 'Map')
    for (let i = 1; i < item.length; i += 2)
      (object as Map<unknown, unknown>).set(resolve(item[i]), resolve(item[i + 1]));
  else if (kind === 'Object' || kind === 'Bare' || kind === 'Sparse')
    for (let i = kind === 'Sparse' ? 2 : 1; i < item.length; i += 2)
      setField(object, resolve(item[i]) as string, resolve(item[i + 1]));
}
