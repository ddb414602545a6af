import { DELETED, type Overlay, type ToState, type Views } from './draft.js';

const LENGTH_MAX = 0xffff_ffff;
/** A call cannot take any number of arguments. */
const ARGUMENTS_MAX = 10_000;

/** Returns the array index that a key stands for, or -1. */
export function indexOf(key: PropertyKey): number {
  if (typeof key !== 'string' || key.charCodeAt(0) > 57) return -1;
  const index = Number(key) >>> 0;
  return index < LENGTH_MAX && String(index) === key ? index : -1;
}

/**
 * The overlay of an array. Only its indexes and its length can be written. Item i has the position `i + offset` in the
 * base, so a queue's `shift` moves no items.
 */
export class ArrayOverlay implements Overlay<PropertyKey> {
  length: number;
  #offset = 0;
  /** The base's items from this position on have been cut off. */
  #end: number;
  /** The written items by position. A hole is `DELETED`. */
  readonly #written = new Map<number, unknown>();

  constructor(
    private readonly base: unknown[],
    private readonly views: Views,
  ) {
    this.length = this.#end = base.length;
  }

  has(key: PropertyKey): boolean {
    const index = indexOf(key);
    if (index < 0) return Object.hasOwn(this.base, key);
    const position = index + this.#offset;
    if (this.#written.has(position)) return this.#written.get(position) !== DELETED;
    return position < this.#end && position in this.base;
  }

  /** The key must exist. */
  get(key: PropertyKey): unknown {
    if (key === 'length') return this.length;
    const index = indexOf(key);
    if (index < 0) return this.views.viewOf(Reflect.get(this.base, key));
    const position = index + this.#offset;
    return this.#written.has(position) ? this.#written.get(position) : this.views.viewOf(this.base[position]);
  }

  set(key: PropertyKey, value: unknown): void {
    if (key === 'length') return this.#resize(value as number);
    const index = indexOf(key);
    this.#written.set(index + this.#offset, value);
    this.length = Math.max(this.length, index + 1);
  }

  delete(key: PropertyKey): boolean {
    if (!this.has(key)) return false;
    this.set(key, DELETED);
    return true;
  }

  /** Replaces the first `count` items. */
  replaceFront(count: number, front: readonly unknown[]): void {
    for (let index = 0; index < count; index++) this.#written.delete(index + this.#offset);
    this.#offset += count - front.length;
    this.length -= count - front.length;
    for (let index = 0; index < front.length; index++)
      this.#written.set(index + this.#offset, index in front ? front[index] : DELETED);
  }

  /** A key may come twice, and the indexes are not in order. */
  *keys(): Generator<PropertyKey, undefined> {
    const baseKeys = Reflect.ownKeys(this.base);
    for (const position of [...baseKeys.map(indexOf), ...this.#written.keys()]) {
      const key = String(position - this.#offset);
      if (this.has(key)) yield key;
    }
    yield* baseKeys.filter((key) => indexOf(key) < 0);
  }

  isChanged(): boolean {
    const { length } = this.base;
    return this.#written.size > 0 || this.#offset !== 0 || this.#end !== length || this.length !== length;
  }

  commit(toState: ToState): void {
    const { base } = this;
    const offset = this.#offset;
    if (offset === 1) base.shift();
    else if (offset > 1) base.splice(0, offset);
    for (let left = -offset; left > 0; left -= ARGUMENTS_MAX)
      base.unshift(...Array.from({ length: Math.min(left, ARGUMENTS_MAX) }));
    base.length = Math.min(base.length, Math.max(0, this.#end - offset));
    for (const [position, value] of this.#written) {
      if (value === DELETED) Reflect.deleteProperty(base, position - offset);
      else base[position - offset] = toState(value);
    }
    base.length = this.length;
  }

  #resize(length: number): void {
    const [from, to] = [length + this.#offset, this.length + this.#offset];
    this.length = length;
    if (from >= to) return;
    this.#end = Math.min(this.#end, from);
    if (to - from <= this.#written.size)
      for (let position = from; position < to; position++) this.#written.delete(position);
    else for (const position of this.#written.keys()) if (position >= from) this.#written.delete(position);
  }
}
