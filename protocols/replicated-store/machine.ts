import { NEVER_MUTATES, type Plain } from '../../runtime/schema/data.js';
import {
  CLUSTER_VERSION_KEY,
  clusterVersionOf,
  type KeyValue,
  type Operation,
  type OperationResult,
  type StoreUsage,
  type WatchEvent,
} from '../coordinator/index.js';
import type { ImageInParts, StateMachine } from '../raft/index.js';
import {
  applyCommand,
  checkpointLeases,
  countEntries,
  DEFAULT_MAX_STATE_BYTES,
  emptyStore,
  freezeEntries,
  imageOfStore,
  imageWithoutEntries,
  LISTED_MAX,
  packEntry,
  packOutcome,
  packTransaction,
  readFrozenPage,
  readStore,
  revisionToCompact,
  skipToClock,
  storeOfImage,
  thawEntries,
  unpackTransaction,
  versionBefore,
  type Applied,
  type Change,
  type LeaseCheckpoint,
  type PackedTransaction,
  type Store,
  type StoreCommand,
  type StoreEntry,
  type StoreImage,
  type StoreLimits,
  type Transaction,
} from '../store/index.js';

/** A linearizable query to a replica. Its operations must be read-only and already validated. */
export type StoreQuery =
  | { readonly kind: 'read'; readonly operations: readonly Operation[] }
  | { readonly kind: 'lease'; readonly leaseId: string; readonly keys: boolean }
  | { readonly kind: 'leases' }
  | { readonly kind: 'revision' };

export type QueryAnswer =
  | { readonly kind: 'read'; readonly revision: number; readonly results: readonly OperationResult[] }
  | { readonly kind: 'lease'; readonly ttlMs: number; readonly keys: readonly string[]; readonly more: boolean }
  | { readonly kind: 'no-lease' }
  | { readonly kind: 'leases'; readonly leases: readonly string[]; readonly more: boolean }
  | { readonly kind: 'revision'; readonly revision: number };

/**
 * The notification that a replica sends to its subscriber (an actor on the same node) after applying the log entry at
 * `index`. A transaction's operations and results are omitted.
 */
export type StoreNotice =
  | {
      readonly kind: 'applied';
      readonly index: number;
      readonly command: StoreCommand;
      readonly applied: Applied;
      readonly usage: StoreUsage;
      /** Set if the history is too large, and should be compacted at this revision. */
      readonly compactAt?: number;
    }
  | { readonly kind: 'noted'; readonly index: number; readonly checkpoint: LeaseCheckpoint };

/** The state that the subscriber receives after a snapshot is restored, instead of one notification per log entry. */
export type StoreSummary = {
  readonly revision: number;
  readonly compactedRevision: number;
  readonly history: readonly Change[];
  readonly historyEvents: number;
  readonly leases: readonly { readonly leaseId: string; readonly ttlMs: number; readonly remainingMs: number }[];
  readonly usage: StoreUsage;
  /** The entries under the `summarized` prefixes. */
  readonly entries: readonly KeyValue[];
};

export interface ReplicatedStoreOptions {
  readonly limits?: Partial<StoreLimits>;
  /** Whether notifications to the subscriber include each key's previous entry, for watches that request it. */
  readonly reportsPrevious?: boolean;
  /** The key prefixes whose entries are sent to the subscriber after a snapshot is restored. Default: none. */
  readonly summarized?: readonly string[];
  /** Whether to pack transactions for the log. The proposer then gets a packed outcome. Default false. */
  readonly packs?: boolean;
  /** The store's capacity. Default: 1 GiB. */
  readonly maxStateBytes?: number | undefined;
}

/**
 * The store as a Raft state machine, with the same log entries as the single-node store. Raft deduplicates requests
 * before applying them, so the store's own deduplication table stays empty.
 */
export function replicatedStore(options: ReplicatedStoreOptions = {}): StateMachine<Store> {
  return Object.freeze({
    [NEVER_MUTATES]: true,
    init: () => emptyStore(options.limits),
    toImage(store: Store) {
      const image = imageOfStore(store);
      return { ...image, entries: image.entries.map(packEntry) };
    },
    ofImage: (image: Plain) => storeOfImage(image as StoreImage),
    inParts: storeInParts,
    summary: (store: Store) => summaryOf(store, options),
    apply: (store: Store, command: Plain, index: number, original?: Plain) =>
      applyEntry(store, command as StoreEntry | PackedTransaction, original as Transaction | undefined, index, options),
    pack(_store: Store, command: Plain) {
      const entry = command as StoreEntry | PackedTransaction;
      return options.packs === true && entry.kind === 'txn' ? packTransaction(entry) : undefined;
    },
    hasVersion15,
    openingCommand: skipToClock,
    query: (store: Store, query: Plain) => answerQuery(store, query as StoreQuery),
  });
}

const storeInParts: ImageInParts<Store> = Object.freeze({
  begin(store: Store) {
    freezeEntries(store);
    return { image: imageWithoutEntries(store), list: 'entries', length: countEntries(store) };
  },
  next(store: Store) {
    const page = readFrozenPage(store);
    return page === undefined ? [] : { encoded: page.bytes, length: page.keyHashes.length };
  },
  end: thawEntries,
  restoring: {
    list: 'entries',
    restore: (image: Plain, parts: readonly Uint8Array[]) => storeOfImage(image as StoreImage, parts),
  },
});

function hasVersion15(store: Store): boolean {
  const [read] = readStore(store, [{ kind: 'get', key: CLUSTER_VERSION_KEY }]);
  return read?.kind === 'get' && clusterVersionOf(read.found?.value ?? null) >= 15;
}

function applyEntry(
  store: Store,
  entry: StoreEntry | PackedTransaction,
  original: Transaction | undefined,
  index: number,
  options: ReplicatedStoreOptions,
): { result: Plain; notice: Plain } {
  if (entry.kind === 'lease-checkpoint') {
    checkpointLeases(store, entry);
    const noted: StoreNotice = { kind: 'noted', index, checkpoint: entry };
    return { result: null, notice: noted };
  }
  const command = entry.kind === 'packed-txn' ? (original ?? unpackTransaction(entry)) : entry;
  const applied = applyCommand(store, 'requestId' in command ? { ...command, requestId: '' } : command);
  const events = eventsForNotice(store, applied.events, options);
  const summary: Applied = { ...applied, outcome: withoutResults(applied), events };
  const usage = usageOf(store, options);
  const compactAt = revisionToCompact(store, usage.maxBytes);
  const usual = { kind: 'applied', index, command: withoutOperations(command), applied: summary, usage } as const;
  const notice: StoreNotice = compactAt === undefined ? usual : { ...usual, compactAt };
  return { result: entry.kind === 'packed-txn' ? packOutcome(applied.outcome) : applied.outcome, notice };
}

function usageOf(
  { entryBytes }: Store,
  { maxStateBytes = DEFAULT_MAX_STATE_BYTES }: ReplicatedStoreOptions,
): StoreUsage {
  return { bytes: entryBytes, maxBytes: maxStateBytes };
}

function withoutResults({ outcome }: Applied): Applied['outcome'] {
  return outcome.kind === 'txn-done' ? { ...outcome, results: [] } : outcome;
}

function withoutOperations(command: StoreCommand): StoreCommand {
  return command.kind === 'txn' ? { ...command, compare: [], then: [], else: [] } : command;
}

function eventsForNotice(
  store: Store,
  events: readonly WatchEvent[],
  { reportsPrevious = false }: ReplicatedStoreOptions,
): readonly WatchEvent[] {
  if (!reportsPrevious) return events;
  return events.map((event) => {
    const previous = versionBefore(store, event);
    return previous === undefined ? event : { ...event, previous };
  });
}

function summaryOf(store: Store, options: ReplicatedStoreOptions): StoreSummary {
  const { revision, compactedRevision, history, historyEvents, leases } = store;
  const asked = (options.summarized ?? []).map((prefix): Operation => ({ kind: 'range', prefix, limit: 0 }));
  return {
    revision,
    compactedRevision,
    history: history.map((change) => ({ ...change, events: eventsForNotice(store, change.events, options) })),
    historyEvents,
    leases: [...leases].map(([leaseId, { ttlMs, remainingMs }]) => ({ leaseId, ttlMs, remainingMs })),
    usage: usageOf(store, options),
    entries: readStore(store, asked).flatMap((result) => (result.kind === 'range' ? result.found : [])),
  };
}

function answerQuery(store: Store, query: StoreQuery): QueryAnswer {
  switch (query.kind) {
    case 'read':
      return { kind: 'read', revision: store.revision, results: readStore(store, query.operations) };
    case 'lease': {
      const lease = store.leases.get(query.leaseId);
      if (lease === undefined) return { kind: 'no-lease' };
      const keys = query.keys ? [...lease.keys].sort().slice(0, LISTED_MAX) : [];
      return { kind: 'lease', ttlMs: lease.ttlMs, keys, more: query.keys && lease.keys.size > LISTED_MAX };
    }
    case 'leases': {
      const all = [...store.leases.keys()];
      return { kind: 'leases', leases: all.slice(0, LISTED_MAX), more: all.length > LISTED_MAX };
    }
    case 'revision':
      return { kind: 'revision', revision: store.revision };
  }
}
