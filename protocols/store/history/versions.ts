import { countLeading } from '../../../runtime/collections/binary-search.js';
import type { KeyValue, WatchEvent } from '../../coordinator/index.js';
import { entriesWithin, entryOf } from '../data/entries.js';
import { addKey, keysWithin, removeKey, type Span } from '../data/sorted-keys.js';
import type { Change, PastVersion, Store } from '../store.js';

/** Records that a key's current version was superseded at revision `until`. */
export function supersede(store: Store, entry: KeyValue, until: number): void {
  store.superseded.push({ entry, until });
}

/** Indexes newly superseded versions by key. This is lazy, because most stores never read past revisions. */
export function indexPast(store: Store): void {
  const { superseded, past, pastKeys } = store;
  if (superseded.length === 0) return;
  for (const version of superseded.splice(0)) {
    const { key } = version.entry;
    const known = past.get(key);
    if (known === undefined) past.set(key, [version]);
    else known.push(version);
    if (entryOf(store, key) === undefined) addKey(pastKeys, key);
  }
}

/** Updates `pastKeys` when a key is created. */
export function recordCreated(store: Store, key: string): void {
  if (store.past.has(key)) removeKey(store.pastKeys, key);
}

/** Returns a key's entry at an uncompacted revision. */
export function versionAt(store: Store, key: string, revision: number): KeyValue | undefined {
  return versionOf(store, key, entryOf(store, key), revision);
}

function versionOf(store: Store, key: string, present: KeyValue | undefined, revision: number): KeyValue | undefined {
  if (present !== undefined && present.modRevision <= revision) return present;
  indexPast(store);
  const version = endingAfter(store.past.get(key) ?? [], revision);
  return version !== undefined && version.entry.modRevision <= revision ? version.entry : undefined;
}

/** Returns the first version that was superseded after `revision`. */
function endingAfter(versions: readonly PastVersion[], revision: number): PastVersion | undefined {
  return versions[countLeading(versions, ({ until }) => until <= revision)];
}

/** Returns the entries of a key range as of an uncompacted revision, in key order. */
export function entriesAt(store: Store, span: Span, revision: number): KeyValue[] {
  indexPast(store);
  const present = entriesWithin(store, span);
  const past = keysWithin(store.pastKeys, span);
  const found: KeyValue[] = [];
  let next = 0;
  const take = (key: string, now?: KeyValue): void => {
    const entry = versionOf(store, key, now, revision);
    if (entry !== undefined) found.push(entry);
  };
  for (const now of present) {
    for (; next < past.length && (past[next] as string) < now.key; next++) take(past[next] as string);
    take(now.key, now);
  }
  for (; next < past.length; next++) take(past[next] as string);
  return found;
}

/**
 * Returns the key's entry just before an event. Returns null if the key did not exist, and undefined if that revision
 * has been compacted.
 */
export function versionBefore(store: Store, event: WatchEvent): KeyValue | null | undefined {
  const { entry, kind } = event;
  if (kind === 'put' && entry.version === 1) return null;
  indexPast(store);
  const version = endingAfter(store.past.get(entry.key) ?? [], entry.modRevision - 1);
  return version?.until === entry.modRevision ? version.entry : undefined;
}

/**
 * Drops the old versions of keys that were overwritten or deleted at or before `compactedRevision`. Only the keys that
 * appear in `changes` are checked in the `past` index.
 */
export function forgetVersions(store: Store, changes: readonly Change[]): void {
  const kept = store.superseded.findIndex(({ until }) => until > store.compactedRevision);
  store.superseded.splice(0, kept < 0 ? Infinity : kept);
  if (store.past.size > 0) for (const { events } of changes) forgetIndexed(store, events);
}

function forgetIndexed(store: Store, events: readonly WatchEvent[]): void {
  for (const { entry } of events) {
    const versions = store.past.get(entry.key);
    if (versions === undefined) continue;
    let gone = 0;
    while (gone < versions.length && (versions[gone] as PastVersion).until <= store.compactedRevision) gone += 1;
    if (gone < versions.length) {
      versions.splice(0, gone);
    } else {
      store.past.delete(entry.key);
      removeKey(store.pastKeys, entry.key);
    }
  }
}
