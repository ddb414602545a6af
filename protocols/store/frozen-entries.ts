import type { KeyValue } from '../coordinator/index.js';
import { mayPack } from './entries.js';
import { decodePage, pageOf, isWorthAPage, openPage, PAGE_BYTES, PAGE_ENTRIES, pageFrom, sealPage } from './pages.js';
import { plainSizeBytes } from './plain-value.js';
import { addKey, emptyKeys, keysWithin, type Span } from './sorted-keys.js';
import type { FrozenEntries, Page, Store } from './store.js';

/** From now on `readFrozen` gives the entries as they are. */
export function freezeEntries(store: Store): void {
  store.frozen = { mayPack: mayPack(store), readTo: '', before: new Map(), changedKeys: emptyKeys() };
}

export function thawEntries(store: Store): void {
  store.frozen = undefined;
}

/** A key is about to change: `present` is what it has, undefined where it is not there. */
export function noteBeforeChange({ frozen }: Store, key: string, present: KeyValue | undefined): void {
  if (frozen === undefined || key <= frozen.readTo || frozen.before.has(key)) return;
  frozen.before.set(key, present ?? null);
  if (present !== undefined) addKey(frozen.changedKeys, key);
}

/** The next of the frozen entries, about `most` or a page; none where all have been read. */
export function readFrozen(store: Store, most: number): readonly KeyValue[] {
  const next = readOn(store, most);
  return Array.isArray(next) ? next : decodePage(next);
}

/** The same as a page, which takes the place of its entries in the store where none of them has changed since. */
export function readFrozenPage(store: Store): Page | undefined {
  const next = readOn(store, PAGE_ENTRIES);
  if (!Array.isArray(next)) return next;
  if (next.length === 0) return undefined;
  const page = pageOf(next);
  if (isWorthAPage(next) && next.every((entry) => store.entries.get(entry.key) === entry)) sealPage(store, page, next);
  return page;
}

/** A page that lies ahead is as it was at that moment: a change would have opened it. */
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
      // Keys that came since then may fill a whole part; only where nothing is left at all it is over.
      if (found.length > 0) return found;
    }
  }
}

/** The first keys of a span that are there, or were so and have changed. */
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
