import type { Lookout, Properties } from '../../sim/properties/property.js';
import {
  leaseObservation,
  ObservedStore,
  STORE_TYPES,
  type StoreObservation,
} from '../../sim/protocol-checks/lease/observed-store.js';
import { reachedBy, watching } from '../watching.js';
import type { ObservedRecord } from '../../runtime/actor/observation.js';

// `sometimes` properties: situations that at least one seed must reach. Otherwise the other properties would pass
// without testing anything.

/** Detects an observation of this type from the store or one of its members. */
export function storeReports<T extends StoreObservation['type']>(
  type: T,
  isWanted: (observation: Extract<StoreObservation, { readonly type: T }>, record: ObservedRecord) => boolean = () =>
    true,
): Lookout {
  return {
    watches: [type],
    observe: (record) => leaseObservation(record)?.type === type && isWanted(record.observation as never, record),
  };
}

/** Detects that a restarted store restored a lease whose TTL had partly elapsed. */
function leaseTimeRestored(): Lookout {
  const ttlMs = new Map<string, number>();
  return {
    watches: ['lease-granted', 'lease-times-restored'],
    observe(record) {
      const observation = leaseObservation(record);
      if (observation?.type === 'lease-granted') ttlMs.set(observation.leaseId, observation.ttlMs);
      if (observation?.type !== 'lease-times-restored') return false;
      return observation.leases.some(({ leaseId, remainingMs }) => remainingMs < (ttlMs.get(leaseId) ?? 0));
    },
  };
}

/**
 * Builds a `sometimes` property that is satisfied when two different nodes emit an observation of `type` with the same
 * `keyOf` value. For example, two nodes have each won the same election.
 */
export function onAnotherNode<T extends StoreObservation['type']>(
  type: T,
  keyOf: (observation: Extract<StoreObservation, { readonly type: T }>) => string,
): () => Lookout {
  return () => {
    const nodes = new Map<string, string>();
    return storeReports(type, (observation, { node }) => {
      const key = keyOf(observation);
      const before = nodes.get(key);
      nodes.set(key, node);
      return before !== undefined && before !== node;
    });
  };
}

/**
 * Detects that a lock holder was paused until its lease expired. When the holder resumed, the external resource (the
 * sink) rejected its write because of the stale fencing token.
 */
function lateWriteRefused(): Lookout {
  const holding = new Map<string, number>();
  const paused = new Map<string, number>();
  return {
    watches: ['lock-held', 'node-paused', 'lock-released', 'sink-refused'],
    observe({ node, observation }) {
      const token = Number(observation['token']);
      if (observation.type === 'lock-held') holding.set(node, token);
      else if (observation.type === 'node-paused') paused.set(node, holding.get(node) ?? 0);
      else if (observation.type === 'lock-released') holding.delete(node);
      else if (observation.type === 'sink-refused') return paused.get(String(observation['worker'])) === token;
      return false;
    },
  };
}

/**
 * Detects that the store crashed during a disk write. This left a partially written record at the end of its log, or a
 * revision that the store had not reported.
 */
function crashedWithUnsyncedWrites(): Lookout {
  const store = new ObservedStore();
  const stores = new Set<string>();
  return {
    watches: [...STORE_TYPES, 'store-opened', 'node-started'],
    observe(record) {
      const observation = leaseObservation(record);
      const before = store.revision;
      store.observe(record);
      if (observation?.type === 'store-opened') stores.add(record.node);
      if (observation?.type === 'revision-made' && observation.recovered) return store.revision > before;
      const { observation: own } = record;
      return own.type === 'node-started' && stores.has(record.node) && Number(own['tornBytes']) > 0;
    },
  };
}

/** Detects that an existing watch was resumed a second time. */
function watchResumed(): Lookout {
  const seen = new Set<string>();
  return storeReports('watch-resumed', ({ session, watchId }) => {
    const isAgain = seen.has(`${session}/${watchId}`);
    seen.add(`${session}/${watchId}`);
    return isAgain;
  });
}

/** Detects that a client emitted an observation of this type whose field has this value. */
function clientReports(type: string, field: string, value: boolean): () => Lookout {
  return () => ({ watches: [type], observe: ({ observation }) => observation[field] === value });
}

export const leaseCoverage: Properties['sometimes'] = Object.freeze({
  'lease-expired': () => storeReports('lease-expired'),
  'lease-revoked': () => storeReports('lease-revoked'),
  'lease-time-restored': leaseTimeRestored,
  'holder-changed': onAnotherNode('elected', ({ election }) => election),
  'proclamation-observed': clientReports('leader-watched', 'proclaims', true),
  // The holder had lost the lock without knowing it.
  'proclamation-refused': reachedBy('lock-proclaim-refused'),
  'try-lock-refused': clientReports('lock-tried', 'got', false),
  'try-lock-granted': clientReports('lock-tried', 'got', true),
  'late-write-refused': lateWriteRefused,
  // A later holder had already written to the external resource (the sink).
  'slow-write-refused': reachedBy('sink-refused'),
  'guarded-write-refused': reachedBy('guarded-write-refused'),
  'put-refused-without-lease': () => storeReports('txn-applied', ({ error }) => error === 'lease-not-found'),
  'session-lost': reachedBy('session-lost'),
  'store-crashed-with-unsynced-writes': crashedWithUnsyncedWrites,
  'store-took-snapshot': () => storeReports('store-snapshot'),
  'request-deduplicated': () => storeReports('request-repeated'),
  'request-given-up': () => storeReports('request-given-up'),
  'watch-resumed': watchResumed,
  'watch-compacted': () => storeReports('watch-ended', ({ error }) => error === 'compacted'),
  'watch-told-progress': reachedBy('range-progress'),
  'past-read': () =>
    watching(['tree-read'], ({ revision, at, found }) => revision > 0 && revision < at && found.length > 0),
  // The read's revision had been compacted.
  'past-read-refused': reachedBy('tree-refused'),
  'watch-told-previous': () => watching(['range-given'], ({ events }) => events.some(({ before }) => before > 0)),
  'revision-came-in-fragments': () => storeReports('watch-delivered', ({ fragments }) => fragments === true),
});
