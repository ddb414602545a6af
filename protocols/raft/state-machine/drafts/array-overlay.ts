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

export type SearchMethod = 'includes' | 'indexOf' | 'lastIndexOf';

/** Makes some of a command's writes in an array. */
type Step = (array: unknown[], toState: ToState) => void;

/**
 * The overlay of an array. Only its indexes and its length can be written. Item i has the position `i + offset` in
 * `#items`, so a queue's `shift` moves no items.
 */
export class ArrayOverlay implements Overlay<PropertyKey> {
  length: number;
  /** The base, until a native method needs the items as they are now. Then it is a shallow copy. */
  #items: unknown[];
  /** The writes that have been made in the copy. `commit` repeats them in the base. */
  readonly #steps: Step[] = [];
  /** The values in the copy that are not from the state, so the command sees them as they are. */
  #newValues: Set<unknown> | undefined;
  #offset = 0;
  /** The items from this position on have been cut off. */
  #end: number;
  /** The written items by position. A hole is `DELETED`. */
  #written = new Map<number, unknown>();

  constructor(
    private readonly base: unknown[],
    private readonly views: Views,
  ) {
    this.#items = base;
    this.length = this.#end = base.length;
  }

  has(key: PropertyKey): boolean {
    const index = indexOf(key);
    if (index < 0) return Object.hasOwn(this.base, key);
    const position = index + this.#offset;
    if (this.#written.has(position)) return this.#written.get(position) !== DELETED;
    return position < this.#end && position in this.#items;
  }

  /** The key must exist. */
  get(key: PropertyKey): unknown {
    if (key === 'length') return this.length;
    const index = indexOf(key);
    if (index < 0) return this.views.viewOf(Reflect.get(this.base, key));
    const position = index + this.#offset;
    if (this.#written.has(position)) return this.#written.get(position);
    const item = this.#items[position];
    return this.#newValues?.has(item) ? item : this.views.viewOf(item);
  }

  set(key: PropertyKey, value: unknown): void {
    if (key === 'length') return this.#resize(value as number);
    const index = indexOf(key);
    this.views.noteWritten(value);
    this.#written.set(index + this.#offset, value);
    this.length = Math.max(this.length, index + 1);
  }

  delete(key: PropertyKey): boolean {
    if (!this.has(key)) return false;
    this.set(key, DELETED);
    return true;
  }

  /** Replaces `count` items, which must exist, from the index `from` on. It creates no drafts of the items that move. */
  replace(from: number, count: number, added: readonly unknown[]): void {
    for (const value of added) this.views.noteWritten(value);
    if (from > 0) {
      this.#flush();
      return this.#runOnCopy((array, toState) => void array.splice(from, count, ...added.map(toState)));
    }
    for (let index = 0; index < count; index++) this.#written.delete(index + this.#offset);
    this.#offset += count - added.length;
    this.length -= count - added.length;
    for (const [index, value] of added.entries()) this.#written.set(index + this.#offset, value);
  }

  search(method: SearchMethod, [value, ...fromIndex]: readonly unknown[]): unknown {
    this.#flush();
    return this.#items[method](this.views.baseOf(value), ...(fromIndex as [number?]));
  }

  /** A key may come twice, and the indexes are not in order. */
  *keys(): Generator<PropertyKey, undefined> {
    for (const position of [...Object.keys(this.#items).map(indexOf), ...this.#written.keys()]) {
      const key = String(position - this.#offset);
      if (this.has(key)) yield key;
    }
    yield* Reflect.ownKeys(this.base).filter((key) => indexOf(key) < 0);
  }

  isChanged(): boolean {
    return this.#steps.length > 0 || this.#hasPendingWrites();
  }

  commit(toState: ToState): void {
    for (const step of [...this.#steps, this.#pendingWrites()]) step(this.base, toState);
  }

  /** Whether the command sees anything other than `#items`. */
  #hasPendingWrites(): boolean {
    const { length } = this.#items;
    return this.#written.size > 0 || this.#offset !== 0 || this.#end !== length || this.length !== length;
  }

  #pendingWrites(): Step {
    const [offset, end, written, length] = [this.#offset, this.#end, this.#written, this.length];
    return (array, toState) => {
      if (offset === 1) array.shift();
      else if (offset > 1) array.splice(0, offset);
      for (let left = -offset; left > 0; left -= ARGUMENTS_MAX)
        array.unshift(...Array.from({ length: Math.min(left, ARGUMENTS_MAX) }));
      array.length = Math.min(array.length, Math.max(0, end - offset));
      for (const [position, value] of written) {
        if (value === DELETED) Reflect.deleteProperty(array, position - offset);
        else array[position - offset] = toState(value);
      }
      array.length = length;
    };
  }

  #flush(): void {
    if (this.#hasPendingWrites()) this.#runOnCopy(this.#pendingWrites());
  }

  /** The step must include all pending writes. */
  #runOnCopy(step: Step): void {
    if (this.#items === this.base) this.#items = this.base.slice();
    step(this.#items, (value) => {
      const item = this.views.baseOf(value);
      if (item === value) (this.#newValues ??= new Set()).add(value);
      return item;
    });
    this.#steps.push(step);
    this.#written = new Map();
    this.#offset = 0;
    this.length = this.#end = this.#items.length;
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
