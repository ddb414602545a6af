import { entryMeets, type Compare } from '../../coordinator/index.js';
import { entriesWithin, entryOf } from '../data/entries.js';
import type { Span } from '../data/sorted-keys.js';
import type { Store } from '../store.js';

/**
 * Whether a comparison holds. For a range, it must hold for every key in the range. An empty range is treated like a
 * missing key.
 */
export function compareHolds(store: Store, compare: Compare): boolean {
  const span = spanOfCompare(compare);
  if (span === undefined) return entryMeets(entryOf(store, compare.key), compare);
  const entries = entriesWithin(store, span);
  if (entries.length === 0) return entryMeets(undefined, compare);
  return entries.every((entry) => entryMeets(entry, compare));
}

export function spanOfCompare({ key, end, prefix }: Compare): Span | undefined {
  if (prefix === true) return { prefix: key };
  return end === undefined ? undefined : { prefix: '', from: key, end };
}
