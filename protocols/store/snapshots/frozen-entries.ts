import type { KeyValue } from '../../coordinator/index.js';
import { pageOf, isWorthAPage, openPage, PAGE_BYTES, PAGE_ENTRIES, pageFrom, sealPage } from '../data/pages.js';
import { plainSizeBytes } from '../../../runtime/schema/plain-value.js';
import { addKey, emptyKeys, keysWithin, type Span } from '../data/sorted-keys.js';
import type { FrozenEntries, Page, Store } from '../store.js';

/** Creates a point-in-time view of the current entries, which `readFrozenPage` then reads incrementally. */
export function freezeEntries(store: Store): void {
  store.frozen = { readTo: '', before: new Map(), changedKeys: emptyKeys() };
}

export function thawEntries(store: Store): void {
  store.frozen = undefined;
}

/**
 * Saves a key's entry in the frozen (point-in-time) view before the key changes. `present` is the current entry, or
 * undefined if the key does not exist.
 */
export function saveBeforeChange({ frozen }: Store, key: string, present: KeyValue | undefined): void {
  if (frozen === undefined || key <= frozen.readTo || frozen.before.has(key)) return;
  frozen.before.set(key, present ?? null);
  if (present !== undefined) addKey(frozen.changedKeys, key);
}

/**
 * Returns the next entries of the frozen view as an encoded page, or undefined at the end. If none of those entries has
 * changed, the store keeps the page instead of the decoded entries.
 * @param most The most entries that are put into a new page.
 */
export function readFrozenPage(store: Store, most = PAGE_ENTRIES): Page | undefined {
  const next = readOn(store, most);
  if (!Array.isArray(next)) return next;
  if (next.length === 0) return undefined;
  const page = pageOf(next);
  if (isWorthAPage(next) && next.every((entry) => store.entries.get(entry.key) === entry)) sealPage(store, page, next);
  return page;
}

/**
 * Reads the next entries or encoded page of the point-in-time view. A page that is still encoded has not changed since
 * the view was created, because a change would have decoded the page.
 */
function readOn(store: Store, most: number): Page | KeyValue[] {
  const { frozen } = store;
  if (frozen === undefined) return [];
  for (;;) {
    const from = `${frozen.readTo}\0`;
    const page = pageFrom(store, from);
    const span = page === undefined ? { prefix: '', from } : { prefix: '', from, end: page.lastKey };
    const keys = unpagedKeys(store, frozen, span, most);
    const last = keys.at(-1);
    if (last === undefined) {
      frozen.readTo = page?.lastKey ?? frozen.readTo;
      return page ?? [];
    }
    if (page !== undefined && last > page.firstKey) openPage(store, page);
    else {
      const found = takeEntries(store, frozen, keys);
      // `found` is empty if all of these keys were created after the snapshot started. An empty result would signal the
      // end of the entries, so read the next keys instead.
      if (found.length > 0) return found;
    }
  }
}

/** Returns the first keys of a key range that exist now or existed when the point-in-time view was created. */
function unpagedKeys(store: Store, { changedKeys }: FrozenEntries, span: Span, most: number): readonly string[] {
  const present = keysWithin(store.keys, span, most);
  const changed = keysWithin(changedKeys, span, most);
  return changed.length === 0 ? present : [...new Set([...present, ...changed])].sort(byCodeUnits).slice(0, most);
}

function takeEntries(store: Store, frozen: FrozenEntries, keys: readonly string[]): KeyValue[] {
  const found: KeyValue[] = [];
  let bytes = 0;
  for (const key of keys) {
    const entry = frozen.before.has(key) ? frozen.before.get(key) : store.entries.get(key);
    frozen.before.delete(key);
    frozen.readTo = key;
    if (entry === undefined || entry === null) continue;
    found.push(entry);
    bytes += plainSizeBytes(entry.value);
    if (bytes >= PAGE_BYTES) break;
  }
  return found;
}

function byCodeUnits(left: string, right: string): number {
  return left < right ? -1 : Number(left > right);
}
