import { DELETED, type Overlay, type ToState, type Views } from './draft.js';

/** The part of a Map's interface through which an overlay reads and writes its base. */
export interface Table<Key> {
  has(key: Key): boolean;
  get(key: Key): unknown;
  set(key: Key, value: unknown): unknown;
  delete(key: Key): unknown;
  keys(): Iterator<Key>;
  values?(): Iterator<unknown>;
  clear?(): void;
}

/** The overlay of a Map, a Set or a plain object. It keeps the order of insertion, also while it is being iterated. */
export class KeyedOverlay<Key> implements Overlay<Key> {
  /** The base's entries that have a new value in their old place, or are `DELETED`. */
  #replaced: Map<Key, unknown> | undefined;
  /** The entries that follow the base's. A key that was deleted and set again is one of them. */
  #added: Map<Key, unknown> | undefined;
  #deletedCount = 0;
  #isCleared = false;
  /** The base's keys, as far as any iterator has read them. The first `skipped` ones are deleted. */
  #listing: { readonly source: Iterator<Key>; readonly keys: Key[]; skipped: number } | undefined;
  /** Likewise the base's values. In a large Map, looking each one up would take far longer. */
  #listedValues: { readonly source: Iterator<unknown> | undefined; readonly values: unknown[] } | undefined;

  constructor(
    private readonly base: Table<Key>,
    private readonly views: Views,
  ) {}

  sizeWith(baseSize: number): number {
    return (this.#isCleared ? 0 : baseSize - this.#deletedCount) + (this.#added?.size ?? 0);
  }

  has(key: Key): boolean {
    return this.#added?.has(key) === true || this.#isInBase(key);
  }

  get(key: Key): unknown {
    if (this.#isCleared || this.#added?.has(key)) return this.#added?.get(key);
    if (!this.#replaced?.has(key)) return this.views.viewOf(this.base.get(this.views.baseOf(key) as Key));
    const value = this.#replaced.get(key);
    return value === DELETED ? undefined : value;
  }

  set(key: Key, value: unknown): void {
    this.views.assertRunning();
    this.views.noteWritten(key);
    this.views.noteWritten(value);
    if (this.#isInBase(key)) (this.#replaced ??= new Map()).set(key, value);
    else (this.#added ??= new Map()).set(key, value);
  }

  delete(key: Key): boolean {
    this.views.assertRunning();
    if (!this.#isInBase(key)) return this.#added?.delete(key) === true;
    (this.#replaced ??= new Map()).set(key, DELETED);
    this.#deletedCount++;
    return true;
  }

  clear(): void {
    this.views.assertRunning();
    this.#isCleared = true;
    this.#replaced = undefined;
    this.#added?.clear();
  }

  keys(): IteratorObject<Key> {
    return this.#iterate((key) => key);
  }

  entries<Item>(itemOf: (key: Key, value: unknown) => Item): IteratorObject<Item> {
    const { source, values } = (this.#listedValues ??= { source: this.base.values?.(), values: [] });
    return this.#iterate((key, place) => {
      if (source === undefined || place === undefined || this.#replaced?.has(key)) return itemOf(key, this.get(key));
      while (values.length <= place) values.push(source.next().value);
      return itemOf(key, this.views.viewOf(values[place]));
    });
  }

  /** `place` is the key's position in the base, if it is there. */
  #iterate<Item>(itemOf: (key: Key, place?: number) => Item): IteratorObject<Item> {
    const listing = (this.#listing ??= { source: this.base.keys(), keys: [], skipped: 0 });
    // Without `skipped`, a loop that evicts the oldest key would pass all evicted keys again each time.
    let place = listing.skipped;
    let added: Iterator<Key> | undefined;
    const next = (): IteratorResult<Item> => {
      while (added === undefined && !this.#isCleared) {
        if (place === listing.keys.length) {
          const { done, value } = listing.source.next();
          if (done === true) break;
          listing.keys.push(this.views.viewOf(value) as Key);
        }
        const key = listing.keys[place++] as Key;
        if (this.#replaced?.get(key) !== DELETED) return { value: itemOf(key, place - 1), done: false };
        if (place === listing.skipped + 1) listing.skipped++;
      }
      const result = (added ??= this.#added?.keys() ?? [].values()).next();
      return result.done === true ? result : { value: itemOf(result.value), done: false };
    };
    // A generator would end at a `break`, which a Map's iterator does not.
    return Iterator.from({ next });
  }

  isChanged(): boolean {
    return this.#isCleared || this.#replaced !== undefined || this.#added !== undefined;
  }

  commit(toState: ToState): void {
    if (this.#isCleared) this.base.clear?.();
    for (const [key, value] of this.#replaced ?? []) {
      if (value === DELETED) this.base.delete(toState(key) as Key);
      else this.base.set(toState(key) as Key, toState(value));
    }
    for (const [key, value] of this.#added ?? []) this.base.set(toState(key) as Key, toState(value));
  }

  #isInBase(key: Key): boolean {
    return !this.#isCleared && this.#replaced?.get(key) !== DELETED && this.base.has(this.views.baseOf(key) as Key);
  }
}
