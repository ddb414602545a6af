import type { Monitor } from '../../sim/properties/property.js';
import { tokenOfRequest } from './workloads/lock-worker.js';
import { leaseObservation, ObservedStore, STORE_TYPES, checkingStore } from './observed-store.js';

/**
 * Checks that revisions increase by one. No revision is created twice, and a crash never loses or changes an observed
 * revision.
 */
export function revisionsMonotone(): Monitor {
  const store = new ObservedStore();
  return {
    watches: [...STORE_TYPES, 'store-opened'],
    observe(record) {
      const problem = store.observe(record);
      if (problem !== undefined) return problem;
      const observation = leaseObservation(record);
      if (observation?.type !== 'store-opened' || observation.revision >= store.revision) return undefined;
      return `the store restarted at revision ${observation.revision}, but had already reached revision ${store.revision}`;
    },
  };
}

/** Checks that a transaction takes effect at most once per requestId. */
export function transactionsOnce(): Monitor {
  const applied = new Map<string, number>();
  const changed = new Map<string, number>();
  return checkingStore(['revision-made', 'txn-applied'], (observation) => {
    if (observation.type === 'revision-made') {
      const { cause, revision } = observation;
      const before = changed.get(cause) ?? revision;
      changed.set(cause, revision);
      return before === revision ? undefined : `"${cause}" took effect twice: in revisions ${before} and ${revision}`;
    }
    const { requestId, recovered, logIndex = 0 } = observation;
    const first = applied.get(requestId);
    if (first === undefined) return void applied.set(requestId, logIndex);
    // Seeing a transaction again is fine if it is the same log entry: either another replica applied it at the same
    // `logIndex`, or an unreplicated store (`logIndex` 0) replayed its log after a restart.
    const isSameEntry = first === logIndex && (logIndex !== 0 || recovered);
    return isSameEntry ? undefined : `transaction "${requestId}" was applied twice`;
  });
}

/**
 * Checks that clients receive the true outcome of each transaction. The outcome must remain true even after the store
 * crashes.
 */
export function acknowledgedSurvives(): Monitor {
  const applied = new Map<string, { revision: number; succeeded: boolean }>();
  let acknowledged = 0;
  return checkingStore(['txn-applied', 'txn-acknowledged', 'store-opened'], (observation) => {
    if (observation.type === 'txn-applied') return void applied.set(observation.requestId, observation);
    if (observation.type === 'store-opened') {
      if (observation.revision >= acknowledged) return undefined;
      return `revision ${acknowledged} was acknowledged, but the store restarted at revision ${observation.revision}`;
    }
    const { requestId, revision, succeeded } = observation;
    acknowledged = Math.max(acknowledged, revision);
    const effect = applied.get(requestId);
    if (effect === undefined) return `"${requestId}" was acknowledged, but the store never applied it`;
    if (effect.revision === revision && effect.succeeded === succeeded) return undefined;
    return `"${requestId}" was acknowledged at revision ${revision} (succeeded: ${succeeded}), but applied at revision ${effect.revision} (succeeded: ${effect.succeeded})`;
  });
}

/**
 * Checks that reads match the store's history and are never stale. Once any client has seen a revision, every later
 * read must reflect it.
 */
export function readsLinearizable(): Monitor {
  const store = new ObservedStore();
  const asked = new Map<string, { key: string; acknowledged: number }>();
  let acknowledged = 0;
  return {
    watches: [...STORE_TYPES, 'txn-acknowledged', 'read-asked', 'read-answered'],
    observe(record) {
      store.observe(record);
      const observation = leaseObservation(record);
      if (observation?.type === 'txn-acknowledged') acknowledged = Math.max(acknowledged, observation.revision);
      const { type } = record.observation;
      const id = `${record.node} ${String(record.observation['id'])}`;
      if (type === 'read-asked') asked.set(id, { key: String(record.observation['key']), acknowledged });
      if (type !== 'read-answered') return undefined;
      const revision = Number(record.observation['revision']);
      const request = asked.get(id);
      if (request === undefined) return `read ${id} completed, but was never invoked`;
      if (revision < request.acknowledged) {
        return `read ${id} saw revision ${revision}, but revision ${request.acknowledged} had been acknowledged before it started`;
      }
      acknowledged = Math.max(acknowledged, revision);
      const expected = store.lastChange(request.key, revision);
      const got = Number(record.observation['modRevision']);
      return got === expected
        ? undefined
        : `read ${id} at revision ${revision} saw ${request.key} with mod revision ${got}, expected ${expected}`;
    },
  };
}

/**
 * Checks that writes with a fencing token take effect in token order, both in the store and at the simulated external
 * resource (the sink).
 */
export function olderTokensRefused(): Monitor {
  let highestInStore = 0;
  let highestAtSink = 0;
  let known = 0;
  return {
    watches: ['revision-made', 'sink-took'],
    observe(record) {
      const observation = leaseObservation(record);
      if (observation?.type === 'revision-made' && observation.revision > known) {
        known = observation.revision;
        const token = tokenOfRequest('guarded', observation.cause) ?? highestInStore;
        if (token < highestInStore)
          return `a write with token ${token} took effect after a write with token ${highestInStore}`;
        highestInStore = token;
      }
      if (record.observation.type === 'sink-took') {
        const token = Number(record.observation['token']);
        if (token < highestAtSink) return `the sink accepted token ${token} after token ${highestAtSink}`;
        highestAtSink = token;
      }
      return undefined;
    },
  };
}
