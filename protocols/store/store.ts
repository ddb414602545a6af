import type { KeyValue, WatchEvent } from '../coordinator/index.js';
import type { Outcome } from './command.js';
import { defaultStoreLimits, type StoreLimits } from './limits.js';
import { emptyKeys, type SortedKeys } from './sorted-keys.js';

/**
 * A multi-version key-value store with leases, as plain data (with Map and Set). It changes through `applyCommand` only, which
 * decides by nothing but the store and the command: the same commands in the same order make the same store everywhere.
 *
 * Invariants: `revision` grows by one for each command that changes a key, and by nothing else; an entry's `leaseId`, where not '',
 * names a lease that lives and whose `keys` hold the entry's key; `history` holds all events of the revisions in
 * `compactedRevision .. revision`, in order; `past` and `superseded` hold what is needed to tell the state at any of these, and no more: of each key the
 * versions that were superseded after `compactedRevision`, oldest first.
 */
export interface Store {
  readonly limits: StoreLimits;
  /** Of the last change; 0 as long as nothing was ever written. */
  revision: number;
  /** What was before this revision is gone: its events, and the states in between. 0: nothing is. */
  compactedRevision: number;
  /** Those of `entries`. */
  readonly keys: SortedKeys;
  /** The entries that are in no page. They are never changed in place: events and answers share them. */
  readonly entries: Map<string, KeyValue>;
  /** In key order; no two overlap. `entries.ts` reads them and `entries` as one. */
  readonly pages: Page[];
  /** Entries in all pages together. */
  pagedCount: number;
  /** Superseded versions by key, oldest first; no list is empty. */
  readonly past: Map<string, PastVersion[]>;
  /** The keys of `past` that are not there now. */
  readonly pastKeys: SortedKeys;
  /** Versions that belong into `past` and are not filed there yet, oldest first; see `indexPast`. */
  readonly superseded: PastVersion[];
  readonly leases: Map<string, Lease>;
  /** Lease ids ever drawn; the next one follows from it. */
  leasesGranted: number;
  history: Change[];
  /** Events in `history`, all revisions together. */
  historyEvents: number;
  readonly requests: Requests;
  /** Not part of what the store holds: where its entries are being read as of an earlier moment. */
  frozen: FrozenEntries | undefined;
}

/** Neighbouring entries as the bytes that a snapshot has of them. Newer keys may lie between them, outside the page. */
export interface Page {
  readonly firstKey: string;
  readonly lastKey: string;
  /** An encoded list of packed entries, in key order. */
  readonly bytes: Uint8Array;
  /** One for each entry: they tell without decoding that a key is not here. */
  readonly keyHashes: Int32Array;
  readonly minCreateRevision: number;
  readonly maxCreateRevision: number;
}

/**
 * The entries of a store as they were at one moment, read in key order and in parts while the store goes on changing. To begin costs nothing,
 * and a change costs something only the first time that a key changes which has not been read yet.
 */
export interface FrozenEntries {
  /** Whether the store could be packed at that moment. */
  readonly mayPack: boolean;
  /** All keys up to this one have been read; '' before the first. */
  readTo: string;
  /** What keys beyond that had, where they have changed since; null: nothing. */
  readonly before: Map<string, KeyValue | null>;
  /** Those of them that had an entry: they may be gone. */
  readonly changedKeys: SortedKeys;
}

/**
 * A version that is no longer the present one: it was so at the revisions `entry.modRevision` .. `until - 1`. At `until` the key was put
 * anew or deleted.
 */
export type PastVersion = {
  readonly entry: KeyValue;
  readonly until: number;
};

export interface Lease {
  readonly ttlMs: number;
  /** What it had left when that was last noted; all of it when it was granted, and when it was kept alive after a note. */
  remainingMs: number;
  /** Keys attached to it. */
  readonly keys: Set<string>;
}

/** What one revision changed: at most one event for each key. The place of an event in it is its sub-revision, from 0. */
export type Change = {
  readonly revision: number;
  readonly events: readonly WatchEvent[];
};

/** First results by request, so that a retry takes effect once: see `requests.ts`. */
export interface Requests {
  /** Least recently heard first. */
  readonly clients: Map<string, ClientRequests>;
}

export interface ClientRequests {
  /** In the order in which they were applied. */
  readonly results: Map<string, Outcome>;
  /** The highest sequence number whose result was dropped; -1 if none was. */
  forgotten: number;
}

/** The part of a store that watches need: a replica of the changes alone serves them as well. */
export type ChangeHistory = Pick<Store, 'limits' | 'revision' | 'compactedRevision' | 'history' | 'historyEvents'>;

export function emptyStore(limits: Partial<StoreLimits> = {}): Store {
  return {
    limits: { ...defaultStoreLimits, ...limits },
    revision: 0,
    compactedRevision: 0,
    keys: emptyKeys(),
    entries: new Map(),
    pages: [],
    pagedCount: 0,
    past: new Map(),
    pastKeys: emptyKeys(),
    superseded: [],
    leases: new Map(),
    leasesGranted: 0,
    history: [],
    historyEvents: 0,
    requests: { clients: new Map() },
    frozen: undefined,
  };
}
