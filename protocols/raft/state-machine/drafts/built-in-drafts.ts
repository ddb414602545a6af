import { emptyObjectOf, ownKeysOf } from '../contents.js';
import { copyFields } from './copying.js';
import type { Draft, ToState, Views } from './draft.js';
import { KeyedOverlay, type Table } from './keyed-overlay.js';
import { INSPECT } from './object-draft.js';

/*
 * The views of Maps, Sets and Dates are real instances, because Node's functions do not accept a proxy as one.
 */

type Overlay = KeyedOverlay<unknown>;
type Visit<Collection> = (value: unknown, key: unknown, collection: Collection) => void;

/** A view's only real entry. Native code that reads the entries directly fails on it, instead of seeing no entries. */
const UNCLONEABLE = Symbol('a Map or Set of the state');

/** Maps and Sets store -0 as 0. */
const normalised = (key: unknown): unknown => (key === 0 ? 0 : key);

class MapView extends Map<unknown, unknown> {
  static {
    this.prototype.constructor = Map;
  }
  readonly #base: Map<unknown, unknown>;
  readonly #overlay: Overlay;

  constructor(base: Map<unknown, unknown>, overlay: Overlay) {
    super();
    super.set(UNCLONEABLE, null);
    this.#base = base;
    this.#overlay = overlay;
  }
  override get size(): number {
    return this.#overlay.sizeWith(this.#base.size);
  }
  override has(key: unknown): boolean {
    return this.#overlay.has(key);
  }
  override get(key: unknown): unknown {
    return this.#overlay.get(key);
  }
  override set(key: unknown, value: unknown): this {
    this.#overlay.set(key, value);
    return this;
  }
  getOrInsert(key: unknown, value: unknown): unknown {
    return this.getOrInsertComputed(key, () => value);
  }
  getOrInsertComputed(key: unknown, compute: (key: unknown) => unknown): unknown {
    if (!this.has(key)) this.set(key, compute(normalised(key)));
    return this.get(key);
  }
  override delete(key: unknown): boolean {
    return this.#overlay.delete(key);
  }
  override clear(): void {
    this.#overlay.clear();
  }
  override keys(): MapIterator<unknown> {
    return this.#overlay.keys() as MapIterator<unknown>;
  }
  override values(): MapIterator<unknown> {
    return this.#overlay.entries((_key, value) => value) as MapIterator<unknown>;
  }
  override entries(): MapIterator<[unknown, unknown]> {
    return this.#overlay.entries((key, value) => [key, value]) as MapIterator<[unknown, unknown]>;
  }
  override [Symbol.iterator](): MapIterator<[unknown, unknown]> {
    return this.entries();
  }
  override forEach(visit: Visit<this>, self?: unknown): void {
    for (const [key, value] of this.entries()) visit.call(self, value, key, this);
  }
  [INSPECT](): unknown {
    return new Map(this.entries());
  }
}

const SET_OPERATIONS = Object.freeze([
  'union',
  'intersection',
  'difference',
  'symmetricDifference',
  'isSubsetOf',
  'isSupersetOf',
  'isDisjointFrom',
] as const);
type SetOperation = (typeof SET_OPERATIONS)[number];

/** For the operations that need to visit only the smaller Set: the operation with the same result when the Sets are swapped. */
const SWAPPED: Partial<Record<SetOperation, SetOperation>> = Object.freeze({
  intersection: 'intersection',
  isSubsetOf: 'isSupersetOf',
  isSupersetOf: 'isSubsetOf',
  isDisjointFrom: 'isDisjointFrom',
});

class SetView extends Set<unknown> {
  static {
    this.prototype.constructor = Set;
    for (const name of SET_OPERATIONS) {
      Object.defineProperty(this.prototype, name, {
        value(this: SetView, other: ReadonlySetLike<unknown>): unknown {
          const swapped = SWAPPED[name];
          if (swapped !== undefined && other.size < this.size) return new Set().union(other)[swapped](this);
          return new Set(this.keys())[name](other);
        },
      });
    }
  }
  readonly #base: Set<unknown>;
  readonly #overlay: Overlay;

  constructor(base: Set<unknown>, overlay: Overlay) {
    super();
    super.add(UNCLONEABLE);
    this.#base = base;
    this.#overlay = overlay;
  }
  override get size(): number {
    return this.#overlay.sizeWith(this.#base.size);
  }
  override has(value: unknown): boolean {
    return this.#overlay.has(value);
  }
  override add(value: unknown): this {
    if (!this.has(value)) this.#overlay.set(value, null);
    return this;
  }
  override delete(value: unknown): boolean {
    return this.#overlay.delete(value);
  }
  override clear(): void {
    this.#overlay.clear();
  }
  override keys(): SetIterator<unknown> {
    return this.#overlay.keys() as SetIterator<unknown>;
  }
  override values(): SetIterator<unknown> {
    return this.keys();
  }
  override entries(): SetIterator<[unknown, unknown]> {
    return this.#overlay.entries((value) => [value, value]) as SetIterator<[unknown, unknown]>;
  }
  override [Symbol.iterator](): SetIterator<unknown> {
    return this.keys();
  }
  override forEach(visit: Visit<this>, self?: unknown): void {
    for (const value of this.keys()) visit.call(self, value, value, this);
  }
  [INSPECT](): unknown {
    return new Set(this.keys());
  }
}

export function mapDraft(base: Map<unknown, unknown>, views: Views): Draft {
  const overlay = new KeyedOverlay(base, views);
  return builtInDraft(base, new MapView(base, overlay), overlay);
}

export function setDraft(base: Set<unknown>, views: Views): Draft {
  const table: Table<unknown> = {
    has: (value) => base.has(value),
    get: () => null,
    set: (value) => base.add(value),
    delete: (value) => base.delete(value),
    keys: () => base.keys(),
    clear: () => base.clear(),
  };
  const overlay = new KeyedOverlay(table, views);
  return builtInDraft(base, new SetView(base, overlay), overlay);
}

export function dateDraft(base: Date): Draft {
  const view = emptyObjectOf('Date', base.getTime()) as Date;
  return builtInDraft(base, view, {
    isChanged: () => !Object.is(view.getTime(), base.getTime()),
    commit: () => void base.setTime(view.getTime()),
  });
}

/** Adds to the contents what any object has: a lock and fields. */
function builtInDraft(base: object, view: object, contents: Pick<Draft, 'isChanged' | 'commit'>): Draft {
  if (!Object.isExtensible(base)) Object.preventExtensions(view);
  const hasOtherChanges = (): boolean =>
    Object.isExtensible(view) !== Object.isExtensible(base) || ownKeysOf(view).length > 0;
  return {
    base,
    view,
    isChanged: () => contents.isChanged() || hasOtherChanges(),
    commit(toState: ToState) {
      contents.commit(toState);
      if (hasOtherChanges()) copyFields(view, base, toState);
    },
  };
}
