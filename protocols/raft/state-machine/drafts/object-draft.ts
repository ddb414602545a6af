import { setField } from '../../../../runtime/schema/set-field.js';
import { ArrayOverlay, indexOf, type SearchMethod } from './array-overlay.js';
import { copyFields, isOrdinary } from './copying.js';
import type { Draft, Overlay, ToState, Views } from './draft.js';
import { KeyedOverlay, type Table } from './keyed-overlay.js';

class FieldTable implements Table<PropertyKey> {
  constructor(private readonly object: Record<PropertyKey, unknown>) {}
  has(key: PropertyKey): boolean {
    return Object.hasOwn(this.object, key);
  }
  get(key: PropertyKey): unknown {
    return this.object[key];
  }
  set(key: PropertyKey, value: unknown): void {
    setField(this.object, key as string, value);
  }
  delete(key: PropertyKey): void {
    delete this.object[key];
  }
  keys(): Iterator<PropertyKey> {
    return Reflect.ownKeys(this.object).values();
  }
}

/** A proxy returns its draft for this key. A Map from proxies to drafts would double the cost of a scan. */
const DRAFT = Symbol('draft');

/**
 * The draft of a plain object or an array, which is the handler of its proxy. An overlay holds ordinary reads and writes.
 * Anything else, such as `Object.freeze`, first turns the proxy's target into a shallow copy, and the engine does the rest.
 */
export class ObjectDraft implements Draft, ProxyHandler<object> {
  readonly view: object;
  readonly #target: object;
  #isCopy = false;
  /** Most drafts are only read, and need no overlay. */
  #createdOverlay: Overlay<PropertyKey> | undefined;

  constructor(
    readonly base: object,
    private readonly views: Views,
  ) {
    this.#target = Array.isArray(base) ? new ArrayTarget() : new ObjectTarget();
    this.view = new Proxy(this.#target, this);
  }

  /** Returns the object that `view` stands for, if it is the proxy of one of these views. */
  static baseOf(view: object, views: Views): object | undefined {
    const draft = (view as { readonly [DRAFT]?: ObjectDraft })[DRAFT];
    return draft?.view === view && draft.views === views ? draft.base : undefined;
  }

  /** Undefined once the target is a copy. */
  get #overlay(): Overlay<PropertyKey> | undefined {
    if (this.#isCopy) return undefined;
    const { base, views } = this;
    return (this.#createdOverlay ??= Array.isArray(base)
      ? new ArrayOverlay(base, views)
      : new KeyedOverlay(new FieldTable(base as never), views));
  }

  isChanged(): boolean {
    return this.#isCopy || this.#createdOverlay?.isChanged() === true;
  }

  commit(toState: ToState): void {
    if (this.#overlay !== undefined) return this.#overlay.commit(toState);
    Reflect.setPrototypeOf(this.base, this.getPrototypeOf());
    copyFields(this.#target, this.base, toState);
  }

  get(target: object, key: PropertyKey, receiver: unknown): unknown {
    if (key === DRAFT) return this;
    if (this.#isCopy) return Reflect.get(target, key, receiver);
    const { base } = this;
    const overlay = this.#createdOverlay;
    if (overlay === undefined && Object.hasOwn(base, key))
      return this.views.viewOf((base as Record<PropertyKey, unknown>)[key]);
    if (overlay?.has(key)) return overlay.get(key);
    if (Array.isArray(base)) {
      // The built-in methods would pass every item through the proxy.
      if (key === 'splice') return (...args: unknown[]) => this.#splice(args);
      if (key === 'shift') return () => this.#splice([0, 1])[0];
      if (key === 'unshift') return (...items: unknown[]) => (this.#splice([0, 0, ...items]), (this.view as []).length);
      if (key === 'includes' || key === 'indexOf' || key === 'lastIndexOf')
        return (...args: unknown[]) => this.#search(key, args);
    }
    const prototype = this.getPrototypeOf();
    return prototype === null ? undefined : Reflect.get(prototype, key, receiver);
  }

  has(target: object, key: PropertyKey): boolean {
    if (!this.isChanged()) return key in this.base;
    if (this.#overlay === undefined) return key in target;
    const prototype = this.getPrototypeOf();
    return this.#overlay.has(key) || (prototype !== null && key in prototype);
  }

  set(_target: object, key: PropertyKey, value: unknown, receiver: unknown): boolean {
    const overlay = receiver === this.view ? this.#overlayFor(key, value) : undefined;
    if (overlay === undefined) return Reflect.set(this.#copy(), key, value, receiver);
    overlay.set(key, value);
    return true;
  }

  defineProperty(_target: object, key: PropertyKey, field: PropertyDescriptor): boolean {
    const overlay = isOrdinary(field) && 'value' in field && key !== 'length' ? this.#overlayFor(key) : undefined;
    if (overlay === undefined) return Reflect.defineProperty(this.#copy(), key, field);
    overlay.set(key, field.value);
    return true;
  }

  deleteProperty(_target: object, key: PropertyKey): boolean {
    const overlay = this.#overlayFor(key);
    if (overlay === undefined) return Reflect.deleteProperty(this.#copy(), key);
    overlay.delete(key);
    return true;
  }

  ownKeys(target: object): (string | symbol)[] {
    const overlay = this.#overlay;
    if (overlay === undefined) return Reflect.ownKeys(target);
    if (!overlay.isChanged()) return Reflect.ownKeys(this.base);
    // The engine puts integers first and symbols last.
    return Reflect.ownKeys(Object.fromEntries(overlay.keys().map((key) => [key, null])));
  }

  getOwnPropertyDescriptor(_target: object, key: PropertyKey): PropertyDescriptor | undefined {
    const overlay = this.#overlay;
    if (overlay === undefined || !Object.isExtensible(this.base))
      return Reflect.getOwnPropertyDescriptor(this.#copy(), key);
    return overlay.has(key) ? this.#fieldOf(overlay, key) : undefined;
  }

  getPrototypeOf(): object | null {
    return Reflect.getPrototypeOf(this.#isCopy ? this.#target : this.base);
  }

  setPrototypeOf(_target: object, prototype: object | null): boolean {
    return Reflect.setPrototypeOf(this.#copy(), prototype);
  }

  isExtensible(target: object): boolean {
    return Reflect.isExtensible(Object.isExtensible(this.base) ? target : this.#copy());
  }

  preventExtensions(): boolean {
    return Reflect.preventExtensions(this.#copy());
  }

  /** Returns the overlay if it can hold this write. */
  #overlayFor(key: PropertyKey, value?: unknown): Overlay<PropertyKey> | undefined {
    this.views.assertRunning();
    const isLength = key === 'length' && typeof value === 'number' && value >>> 0 === value;
    const fits = Array.isArray(this.base) ? isLength || indexOf(key) >= 0 : key !== '__proto__';
    return fits && Object.isExtensible(this.base) ? this.#overlay : undefined;
  }

  #fieldOf(overlay: Overlay<PropertyKey>, key: PropertyKey): PropertyDescriptor {
    const isBuiltIn = key === 'length' && Array.isArray(this.base);
    const inBase = Object.isExtensible(this.base) ? undefined : Reflect.getOwnPropertyDescriptor(this.base, key);
    const { writable = true, enumerable = !isBuiltIn, configurable = !isBuiltIn } = inBase ?? {};
    return { value: overlay.get(key), writable, enumerable, configurable };
  }

  #copy(): object {
    const overlay = this.#overlay;
    const target = this.#target;
    if (overlay === undefined) return target;
    Reflect.setPrototypeOf(target, this.getPrototypeOf());
    for (const key of this.ownKeys(target)) Reflect.defineProperty(target, key, this.#fieldOf(overlay, key));
    if (!Object.isExtensible(this.base)) Object.preventExtensions(target);
    this.#isCopy = true;
    return target;
  }

  #search(method: SearchMethod, args: readonly unknown[]): unknown {
    if (this.#overlay instanceof ArrayOverlay) return this.#overlay.search(method, args);
    return Reflect.apply(Array.prototype[method], this.view, args);
  }

  #splice(args: readonly unknown[]): unknown[] {
    const { length } = this.view as unknown[];
    const clamp = (value: number, most: number): number => Math.max(0, Math.min(value, most));
    const [start = 0, wanted = args.length === 1 ? length : 0] = args
      .slice(0, 2)
      .map((arg) => Math.trunc(Number(arg)) || 0);
    const from = clamp(start < 0 ? length + start : start, length);
    const count = clamp(wanted, length - from);
    const added = args.slice(2);
    const overlay = this.#overlayFor('0');
    const movesItems = count !== added.length && from + count < length;
    if (!(overlay instanceof ArrayOverlay) || !movesItems)
      return Reflect.apply(Array.prototype.splice, this.view, args) as unknown[];
    const removed = (this.view as unknown[]).slice(from, from + count);
    overlay.replace(from, count, added);
    return removed;
  }
}

/** `console.log` shows a proxy's target, which is empty, unless the target has this method. It is called on the proxy. */
export const INSPECT = Symbol.for('nodejs.util.inspect.custom');

class ObjectTarget {
  [INSPECT](): object {
    return { ...this };
  }
}

class ArrayTarget extends Array<unknown> {
  [INSPECT](): unknown[] {
    return this.slice();
  }
}
