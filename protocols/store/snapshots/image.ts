import { RecordCodec } from '../../../runtime/storage/format/record-codec.js';
import type { KeyValue, WatchEvent } from '../../coordinator/index.js';
import type { Outcome } from '../command.js';
import { entriesWithin } from '../data/entries.js';
import { firstKeptRevision } from '../history/history.js';
import type { StoreLimits } from '../limits.js';
import { unpackEntry, type PackedEntry } from '../packing/packed-entry.js';
import { addPage, isWorthAPage, pageOf, pageOfList } from '../data/pages.js';
import { digestHex, digestPlain, newDigest } from '../../../runtime/schema/plain-value.js';
import { appendKey } from '../data/sorted-keys.js';
import { emptyStore, type Change, type PastVersion, type Store } from '../store.js';
import { indexPast, supersede, versionBefore } from '../history/versions.js';
import { bytesOfEntry } from '../size.js';

/** A store as plain data, for snapshots. Equal stores have equal images. */
export type StoreImage = {
  readonly limits: StoreLimits;
  readonly revision: number;
  readonly compactedRevision: number;
  /** In key order. Each lease's keys are rebuilt from the entries' `leaseId`. */
  readonly entries: readonly KeyValue[];
  /** In the order granted. */
  readonly leases: readonly { readonly leaseId: string; readonly ttlMs: number; readonly remainingMs: number }[];
  readonly leasesGranted: number;
  readonly history: readonly Change[];
  /**
   * Old key versions that were written before `history` starts. A restore rebuilds all other old versions from
   * `history`.
   */
  readonly past: readonly PastVersion[];
  /** Least recently seen client first, each with its results in the order applied. */
  readonly clients: readonly {
    readonly client: string;
    readonly forgotten: number;
    readonly results: readonly { readonly requestId: string; readonly outcome: Outcome }[];
  }[];
};

export function imageOfStore(store: Store): StoreImage {
  return imageWith(store, entriesWithin(store, { prefix: '' }));
}

/**
 * Returns the store's snapshot data without the entries. There may be millions of entries, so they are read
 * incrementally (`readFrozenPage`).
 */
export function imageWithoutEntries(store: Store): StoreImage {
  return imageWith(store, []);
}

function imageWith(store: Store, entries: readonly KeyValue[]): StoreImage {
  return {
    limits: store.limits,
    revision: store.revision,
    compactedRevision: store.compactedRevision,
    entries,
    leases: [...store.leases].map(([leaseId, { ttlMs, remainingMs }]) => ({ leaseId, ttlMs, remainingMs })),
    leasesGranted: store.leasesGranted,
    history: [...store.history],
    past: versionsBefore(store, firstKeptRevision(store)),
    clients: [...store.requests.clients].map(([client, known]) => ({
      client,
      forgotten: known.forgotten,
      results: [...known.results].map(([requestId, outcome]) => ({ requestId, outcome })),
    })),
  };
}

/** Restores a store from an image. The entries may be packed, and may be passed separately as encoded `lists`. */
export function storeOfImage(image: StoreImage, lists: readonly Uint8Array[] = []): Store {
  const store = emptyStore(image.limits);
  store.revision = image.revision;
  store.compactedRevision = image.compactedRevision;
  store.leasesGranted = image.leasesGranted;
  for (const { leaseId, ttlMs, remainingMs } of image.leases) {
    store.leases.set(leaseId, { ttlMs, remainingMs, keys: new Set() });
  }
  restoreEntries(store, image.entries);
  const codec = new RecordCodec();
  for (const list of lists) {
    const page = pageOfList(list);
    if (page !== undefined) addPage(store, page);
    else restoreEntries(store, codec.decodePlain(list) as (KeyValue | PackedEntry)[], list);
  }
  store.history = [...image.history];
  store.historyEvents = image.history.reduce((sum, change) => sum + change.events.length, 0);
  restorePast(store, image.past);
  store.changeBytes = store.history.map(({ events }) =>
    events.reduce((sum, event) => sum + bytesOfEvent(store, event), 0),
  );
  store.historyBytes = store.changeBytes.reduce((sum, bytes) => sum + bytes, 0);
  for (const { client, forgotten, results } of image.clients) {
    const known = new Map(results.map(({ requestId, outcome }) => [requestId, outcome]));
    store.requests.clients.set(client, { forgotten, results: known });
  }
  return store;
}

/**
 * Adds a snapshot's entries to the store. If the entries come as an encoded list in the compact form, the store keeps
 * those bytes as a page without re-encoding them.
 */
function restoreEntries(store: Store, items: readonly (KeyValue | PackedEntry)[], encoded?: Uint8Array): void {
  const entries = items.map(unpackEntry);
  for (const { key, leaseId } of entries) if (leaseId !== '') store.leases.get(leaseId)?.keys.add(key);
  if (encoded !== undefined && Array.isArray(items[0]) && isWorthAPage(entries)) {
    return addPage(store, pageOf(entries, encoded));
  }
  for (const entry of entries) {
    store.entries.set(entry.key, entry);
    store.entryBytes += bytesOfEntry(entry);
    appendKey(store.keys, entry.key);
  }
}

function bytesOfEvent(store: Store, event: WatchEvent): number {
  const before = versionBefore(store, event);
  return (event.kind === 'put' ? bytesOfEntry(event.entry) : 0) + (before ? bytesOfEntry(before) : 0);
}

/**
 * Returns the overwritten or deleted versions that were written before `revision`, in key order. Compaction leaves at
 * most one such version per key.
 */
function versionsBefore(store: Store, revision: number): PastVersion[] {
  const found = store.superseded.filter(({ entry }) => entry.modRevision < revision);
  for (const versions of store.past.values()) {
    const [oldest] = versions;
    if (oldest !== undefined && oldest.entry.modRevision < revision) found.push(oldest);
  }
  return found.sort((left, right) => (left.entry.key < right.entry.key ? -1 : 1));
}

/** Replays the history to find the version that each event superseded. */
function restorePast(store: Store, oldest: readonly PastVersion[]): void {
  for (const { entry, until } of oldest) supersede(store, entry, until);
  const last = new Map<string, KeyValue>();
  for (const { revision, events } of store.history) {
    for (const { kind, entry } of events) {
      const before = last.get(entry.key);
      if (before !== undefined && revision > store.compactedRevision) supersede(store, before, revision);
      if (kind === 'put') last.set(entry.key, entry);
      else last.delete(entry.key);
    }
  }
  indexPast(store);
}

/** Returns a hash of the whole store as 16 hexadecimal digits. It scans every entry. */
export function stateHash(store: Store): string {
  const digest = newDigest();
  digestPlain(digest, imageOfStore(store));
  return digestHex(digest);
}
