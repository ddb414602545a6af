import { changesBetween, type StateChange } from '../../../sim/explanation/state/state-changes.js';

/** Returns the same result as `changesBetween`, but is faster for a large state with few changes. */
export function differences(before: unknown, after: unknown): readonly StateChange[] {
  return changesBetween(shared(before, after, new Set()), after);
}

/**
 * Returns a version of `before` that shares its unchanged subtrees with `after`. The comparison can then skip those
 * subtrees with `===`. Modifies neither argument.
 */
function shared(before: unknown, after: unknown, seen: Set<object>): unknown {
  if (typeof before !== 'object' || typeof after !== 'object' || before === null || after === null) return before;
  // A Date has no fields to compare, and an object that was seen before may be part of a cycle.
  if (before instanceof Date || seen.has(before)) return before;
  seen.add(before);
  if (ArrayBuffer.isView(before) && ArrayBuffer.isView(after))
    return hasSameItems(before as Uint8Array, after as Uint8Array) ? after : before;
  if (Array.isArray(before) && Array.isArray(after)) {
    const items = before.map((item, index) => shared(item, after[index], seen));
    return hasSameItems(items, after) ? after : items;
  }
  if (before instanceof Map && after instanceof Map) {
    const entries = Array.from(before, ([key, item]) => [key, shared(item, after.get(key), seen)] as const);
    return before.size === after.size && entries.every(([key, item]) => after.has(key) && item === after.get(key))
      ? after
      : new Map(entries);
  }
  if (Symbol.iterator in before || Symbol.iterator in after) return before;
  // Compare the fields as arrays of values, and build a new object only if one differs. Most objects are unchanged, so
  // this avoids most of the work.
  const keys = Object.keys(before);
  const isSameForm = hasSameItems(keys, Object.keys(after));
  const others: unknown[] = isSameForm ? Object.values(after) : keys.map((key) => Reflect.get(after, key));
  const items = Object.values(before).map((item, index) => shared(item, others[index], seen));
  return isSameForm && hasSameItems(items, others)
    ? after
    : Object.fromEntries(keys.map((key, index) => [key, items[index]]));
}

function hasSameItems(first: ArrayLike<unknown>, second: ArrayLike<unknown>): boolean {
  for (let index = 0; index < first.length; index++) if (!Object.is(first[index], second[index])) return false;
  return first.length === second.length;
}
