// Operations on lists, and on maps that group their items.
import { countLeading } from './binary-search.js';
import { required } from '../assert.js';

export type NonEmpty<T> = [T, ...T[]];

/** Asserts that the list has this index. */
export function itemAt<T>(items: readonly T[], index: number): T {
  return required(items[index], 'an item of a list');
}

/** Asserts that the list is not empty. */
export function firstOf<T>(items: readonly T[]): T {
  return itemAt(items, 0);
}

/** Asserts that the list is not empty. */
export function lastOf<T>(items: readonly T[]): T {
  return itemAt(items, items.length - 1);
}

/** Returns the value of a key. If the map has none, inserts the one that `create` returns. */
export function getOrInsert<K, V>(
  map: { get(key: K): V | undefined; set(key: K, value: V): unknown },
  key: K,
  create: () => NoInfer<V>,
): V {
  let value = map.get(key);
  if (value === undefined) map.set(key, (value = create()));
  return value;
}

/** Adds an item to the list of a key, and creates that list if needed. */
export function append<K, T>(lists: Map<K, T[]>, key: K, item: T): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [item]);
  else list.push(item);
}

export function groupBy<T, K>(items: Iterable<T>, keyOf: (item: T) => K): Map<K, NonEmpty<T>> {
  const groups = new Map<K, NonEmpty<T>>();
  for (const item of items) append(groups, keyOf(item), item);
  return groups;
}

/** Keeps the first item with each key. */
export function uniqueBy<T>(items: Iterable<T>, keyOf: (item: T) => unknown): T[] {
  return [...groupBy(items, keyOf).values()].map(([first]) => first);
}

/** How many items of a sorted list have a value of at most `limit`. */
export function countUpTo<T>(items: readonly T[], valueOf: (item: T) => number, limit: number): number {
  return countLeading(items, (item) => valueOf(item) <= limit);
}
