import type { KeyValue, WatchEvent } from '../coordinator/index.js';
import type { Outcome } from './command.js';
import { defaultStoreLimits, type StoreLimits } from './limits.js';
import { emptyKeys, type SortedKeys } from './data/sorted-keys.js';

/**
 * A multi-version key-value store with leases, as plain data (with Map and Set). It changes only through
 * `applyCommand`, which is deterministic: the same commands in the same order produce the same store everywhere.
 *
 * Invariants:
 * - `revision` increases by one for each command that changes a key. Otherwise it only skips ahead, without an event.
 * - An entry's `leaseId` is '' or names a live lease whose `keys` include the entry's key.
 * - `history` holds all events from `compactedRevision` to `revision`, in order.
 * - `past` and `superseded` hold exactly the versions superseded after `compactedRevision`, oldest first.
 */
export interface Store {
  readonly limits: StoreLimits;
  /** The revision of the last change, or 0 if there has been none. */
  revision: number;
  /** Events and states before this revision are discarded. 0 if nothing is compacted. */
  compactedRevision: number;
  /** The keys of `entries`, sorted. */
  readonly keys: SortedKeys;
  /**
   * The current entries, except those that are stored in encoded form in `pages`. Never modify an entry, because watch
   * events and responses refer to the same object.
   */
  readonly entries: Map<string, KeyValue>;
  /**
   * The entries that are kept in encoded chunks (pages), by last key. Pages do not overlap. `entries.ts` reads the pages
   * together with `entries`.
   */
  readonly pages: Map<string, Page>;
  /** The keys of `pages`. */
  readonly pageEnds: SortedKeys;
  /** The total number of entries in pages. */
  pagedCount: number;
  /** The approximate encoded size of the current entries, including those in pages. See `size.ts`. */
  entryBytes: number;
  /** Superseded versions by key, oldest first; no list is empty. */
  readonly past: Map<string, PastVersion[]>;
  /** Deleted keys that still have old versions in `past`. Range reads at an earlier revision need them. */
  readonly pastKeys: SortedKeys;
  /** Superseded versions not yet indexed in `past`, oldest first. See `indexPast`. */
  readonly superseded: PastVersion[];
  readonly leases: Map<string, Lease>;
  leasesGranted: number;
  history: Change[];
  historyEvents: number;
  /** For each change in `history`: the size of the entries that it wrote, replaced and deleted. */
  changeBytes: number[];
  /** The sum of `changeBytes`. */
  historyBytes: number;
  /** The size of the change that the current command is making. */
  pendingBytes: number;
  readonly requests: Requests;
  /** A copy-on-write view of the entries, present while a snapshot is being written. It is not replicated state. */
  frozen: FrozenEntries | undefined;
}

/**
 * A chunk of adjacent entries, kept in the encoded form in which the last snapshot stored them. A key that was created
 * later may sort between these entries, but is stored outside the page.
 */
export interface Page {
  readonly firstKey: string;
  readonly lastKey: string;
  /** An encoded list of packed entries, in key order. */
  readonly bytes: Uint8Array;
  /** One hash per entry, to rule out a key without decoding the page. */
  readonly keyHashes: Int32Array;
  readonly minCreateRevision: number;
  readonly maxCreateRevision: number;
}

/**
 * A copy-on-write view of a store's entries, read incrementally in key order while the store keeps changing. Creating
 * the view copies nothing. A key's entry is saved only when the key first changes, and only if the key has not been
 * read yet.
 */
export interface FrozenEntries {
  /** The last key read, or '' before the first. */
  readTo: string;
  /**
   * The original entries of keys that changed before the snapshot reader reached them. The value is null if the key did
   * not exist.
   */
  readonly before: Map<string, KeyValue | null>;
  /**
   * The keys in `before` that existed when this view was created. The reader needs this list to find keys that have
   * since been deleted from the store.
   */
  readonly changedKeys: SortedKeys;
}

/** A superseded version. It was current from `entry.modRevision` until revision `until` overwrote or deleted it. */
export type PastVersion = {
  readonly entry: KeyValue;
  readonly until: number;
};

export interface Lease {
  readonly ttlMs: number;
  /** The remaining TTL at the last checkpoint. It is the full TTL after a grant or a keep-alive. */
  remainingMs: number;
  readonly keys: Set<string>;
}

/** The events of one revision, at most one per key. An event's index is its sub-revision. */
export type Change = {
  readonly revision: number;
  readonly events: readonly WatchEvent[];
};

/** The deduplication table. See `requests.ts`. */
export interface Requests {
  /** The stored results of each client, least recently seen client first. */
  readonly clients: Map<string, ClientRequests>;
}

export interface ClientRequests {
  /** The results by request id, in the order in which the requests were applied. */
  readonly results: Map<string, Outcome>;
  /** The highest sequence number whose result was dropped; -1 if none was. */
  forgotten: number;
}

/** The part of a store that is needed to serve watches. */
export type ChangeHistory = Pick<Store, 'limits' | 'revision' | 'compactedRevision' | 'history' | 'historyEvents'>;

export function emptyStore(limits: Partial<StoreLimits> = {}): Store {
  return {
    limits: { ...defaultStoreLimits, ...limits },
    revision: 0,
    compactedRevision: 0,
    keys: emptyKeys(),
    entries: new Map(),
    pages: new Map(),
    pageEnds: emptyKeys(),
    pagedCount: 0,
    entryBytes: 0,
    past: new Map(),
    pastKeys: emptyKeys(),
    superseded: [],
    leases: new Map(),
    leasesGranted: 0,
    history: [],
    historyEvents: 0,
    changeBytes: [],
    historyBytes: 0,
    pendingBytes: 0,
    requests: { clients: new Map() },
    frozen: undefined,
  };
}
