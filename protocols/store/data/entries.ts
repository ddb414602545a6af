import { assert } from '../../../runtime/assert.js';
import type { KeyValue } from '../../coordinator/index.js';
import { decodePage, isAllWithin, openPage, pagesWithin, pageWith } from './pages.js';
import { countWithin, isWithin, keysWithin, type Span } from './sorted-keys.js';
import type { Page, Store } from '../store.js';

/* Access to a store's current entries, whether they are held as objects or encoded in pages (see `pages.ts`). */

/**
 * Returns a key's entry. If the key is in an encoded page, the page is replaced with its decoded entries, so that the
 * entry can be changed.
 */
export function entryOf(store: Store, key: string): KeyValue | undefined {
  const entry = store.entries.get(key);
  if (entry !== undefined || store.pagedCount === 0) return entry;
  const page = pageWith(store, key);
  if (page === undefined) return undefined;
  openPage(store, page);
  return store.entries.get(key);
}

/**
 * Returns the first `limit` entries of a key range in key order, or all of them if `limit` is 0. The store keeps its
 * pages encoded, so a full scan does not increase its memory use.
 */
export function entriesWithin(
  store: Store,
  span: Span,
  limit = 0,
  pages: Iterable<Page> = store.pagedCount === 0 ? [] : pagesWithin(store, span),
): KeyValue[] {
  const found = keysWithin(store.keys, span, limit).map((key) => {
    const entry = store.entries.get(key);
    assert(entry !== undefined, 'every sorted key must have an entry');
    return entry;
  });
  const most = limit === 0 ? Infinity : limit;
  const unpaged = found.length;
  const lastWanted = unpaged === most ? found.at(-1)?.key : undefined;
  for (const page of pages) {
    if (found.length - unpaged >= most || (lastWanted !== undefined && page.firstKey > lastWanted)) break;
    found.push(...partOf(page, span));
  }
  return found.length === unpaged ? found : found.sort(byKey).slice(0, most);
}

export function countEntriesWithin(store: Store, span: Span): number {
  let count = countWithin(store.keys, span);
  for (const page of pagesWithin(store, span)) {
    count += isAllWithin(span, page) ? page.keyHashes.length : partOf(page, span).length;
  }
  return count;
}

export function countEntries({ entries, pagedCount }: Store): number {
  return entries.size + pagedCount;
}

/**
 * Narrows down a search for the `count` newest entries in `span`, created at or before `upToRevision`. Returns
 * candidates in key order, and the caller must still filter and sort them. An encoded page is skipped if all its
 * entries are too old or too new.
 */
export function entriesWithNewest(store: Store, span: Span, count: number, upToRevision: number): KeyValue[] {
  const pages = [...pagesWithin(store, span)].filter((page) => page.minCreateRevision <= upToRevision);
  const whole = pages.filter((page) => page.maxCreateRevision <= upToRevision && isAllWithin(span, page));
  whole.sort((left, right) => right.minCreateRevision - left.minCreateRevision);
  let missing = count;
  const fromRevision = whole.find((page) => (missing -= page.keyHashes.length) <= 0)?.minCreateRevision ?? 0;
  const contenders = pages.filter((page) => page.maxCreateRevision >= fromRevision);
  return entriesWithin(store, span, 0, contenders);
}

function partOf(page: Page, span: Span): KeyValue[] {
  const entries = decodePage(page);
  return isAllWithin(span, page) ? entries : entries.filter(({ key }) => isWithin(span, key));
}

function byKey(left: KeyValue, right: KeyValue): number {
  return left.key < right.key ? -1 : 1;
}
