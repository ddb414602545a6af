import { RecordCodec } from '../../../runtime/storage/format/record-codec.js';
import { fnv1a } from '../../../runtime/codec/string-hash.js';
import type { KeyValue } from '../../coordinator/index.js';
import { packEntry, unpackEntry, type PackedEntry } from '../packing/packed-entry.js';
import { skimPage } from '../packing/skimmed-page.js';
import { plainSizeBytes } from '../../../runtime/schema/plain-value.js';
import {
  addKey,
  addKeys,
  firstKeyFrom,
  isWithin,
  keysFrom,
  leastOf,
  removeKey,
  removeKeys,
  type Span,
} from './sorted-keys.js';
import type { Page, Store } from '../store.js';
import { bytesOfEntry } from '../size.js';

/*
 * Most entries of a large store do not change between snapshots. Keeping those entries as objects would burden the
 * garbage collector, and every snapshot would have to encode them again. The store therefore keeps the last snapshot's
 * bytes, in chunks called pages. A page is opened (decoded) when one of its keys is used, and is sealed (encoded) again
 * only by a snapshot. So each page is opened at most once between snapshots.
 */

/** The maximum number of entries in a page, and the maximum size of their values. */
export const PAGE_ENTRIES = 128;
export const PAGE_BYTES = 128 * 1024;
/**
 * The minimum fill ratio of a page (a chunk of encoded entries). For an emptier page, the overhead would exceed the
 * savings.
 */
const LEAST_FILL = 1 / 8;

export function isWorthAPage(entries: readonly KeyValue[]): boolean {
  if (entries.length >= LEAST_FILL * PAGE_ENTRIES) return true;
  return plainSizeBytes(entries) >= LEAST_FILL * PAGE_BYTES;
}

/**
 * Wraps an encoded list of entries from a snapshot as a page, without decoding the values. Returns undefined if
 * `skimPage` cannot handle the list, or if the list is too small to be worth keeping encoded.
 */
export function pageOfList(list: Uint8Array): Page | undefined {
  const page = skimPage(list);
  if (page === undefined) return undefined;
  return page.keyHashes.length >= LEAST_FILL * PAGE_ENTRIES || list.length >= LEAST_FILL * PAGE_BYTES
    ? page
    : undefined;
}

/** Builds a page from at least one entry, in key order. */
export function pageOf(
  entries: readonly KeyValue[],
  bytes = new RecordCodec().encodePlain(entries.map(packEntry)),
): Page {
  const created = entries.map(({ createRevision }) => createRevision);
  return {
    firstKey: copyString(entries[0]!.key),
    lastKey: copyString(entries.at(-1)!.key),
    bytes,
    keyHashes: new Int32Array(entries.map(({ key }) => fnv1a(key))),
    minCreateRevision: Math.min(...created),
    maxCreateRevision: Math.max(...created),
  };
}

/**
 * Copies a string. A decoded string may be a slice of a much longer string. Such a slice keeps the long string in
 * memory and is slow to compare.
 */
function copyString<T extends string | string[]>(text: T): T {
  return JSON.parse(JSON.stringify(text)) as T;
}

export function decodePage({ bytes }: Page): KeyValue[] {
  return (new RecordCodec().decodePlain(bytes) as PackedEntry[]).map(unpackEntry);
}

/** Adds a page whose entries are not yet in the store. */
export function addPage(store: Store, page: Page): void {
  // Two stored pages can end in the same key. See `openPage`.
  const clashing = store.pages.get(page.lastKey);
  if (clashing !== undefined) openPage(store, clashing);
  store.pages.set(page.lastKey, page);
  addKey(store.pageEnds, page.lastKey);
  store.pagedCount += page.keyHashes.length;
  store.entryBytes += page.bytes.length;
}

/** Replaces decoded entries in the store with the page that holds them in encoded form. */
export function sealPage(store: Store, page: Page, entries: readonly KeyValue[]): void {
  const keys = entries.map(({ key }) => key);
  for (const key of keys) store.entries.delete(key);
  for (const entry of entries) store.entryBytes -= bytesOfEntry(entry);
  removeKeys(store.keys, keys);
  addPage(store, page);
}

/** Decodes a page, and replaces the page in the store with the decoded entries. */
export function openPage(store: Store, page: Page): void {
  store.pages.delete(page.lastKey);
  removeKey(store.pageEnds, page.lastKey);
  store.pagedCount -= page.keyHashes.length;
  const entries = decodePage(page);
  store.entryBytes += entries.reduce((sum, entry) => sum + bytesOfEntry(entry), -page.bytes.length);
  const keys = copyString(entries.map(({ key }) => key));
  const size = store.entries.size + keys.length;
  for (const [index, key] of keys.entries()) store.entries.set(key, { ...entries[index]!, key });
  // A stored page can have keys with lone surrogates. Encoding changes such keys, so the decoded keys may collide or
  // be out of order.
  const isSound = store.entries.size === size && keys.every((key, index) => index === 0 || keys[index - 1]! < key);
  if (isSound) addKeys(store.keys, keys);
  else for (const key of keys) addKey(store.keys, key);
}

/** Returns the first page with a key at or after `key`. */
export function pageFrom(store: Store, key: string): Page | undefined {
  const lastKey = firstKeyFrom(store.pageEnds, key);
  return lastKey === undefined ? undefined : store.pages.get(lastKey);
}

/** Returns the page that holds a key. A rare hash collision can give a false positive. */
export function pageWith(store: Store, key: string): Page | undefined {
  const page = pageFrom(store, key);
  return page !== undefined && page.firstKey <= key && page.keyHashes.includes(fnv1a(key)) ? page : undefined;
}

/** The pages that may hold keys in the given range, in order. */
export function* pagesWithin(store: Store, span: Span): Generator<Page> {
  const least = leastOf(span);
  for (const lastKey of keysFrom(store.pageEnds, least)) {
    const page = store.pages.get(lastKey)!;
    if (page.firstKey >= least && !isWithin(span, page.firstKey)) return;
    yield page;
  }
}

export function isAllWithin(span: Span, { firstKey, lastKey }: Page): boolean {
  return isWithin(span, firstKey) && isWithin(span, lastKey);
}
