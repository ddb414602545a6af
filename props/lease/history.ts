import type { Monitor } from '../../sim/properties/property.js';
import { leaseObservation, ObservedStore, STORE_TYPES } from '../../sim/protocol-checks/lease/observed-store.js';
import { tokenOfRequest } from './workloads/lock-worker.js';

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
