import type { Monitor } from '../../sim/properties/property.js';
import {
  leaseObservation,
  ObservedStore,
  STORE_TYPES,
  checkingStore,
} from '../../sim/protocol-checks/lease/observed-store.js';
import { TREE_PAIR, TREE_PREFIX, type TreeObservation } from './workloads/tree-client.js';

type TreeRead = Extract<TreeObservation, { type: 'tree-read' }>;

/**
 * Checks that a range read at a past revision matches the store's history, including sort order, limit and count. An
 * acknowledged revision is never rejected as a future revision, and a compacted revision cannot be read.
 */
export function pastReadTruly(): Monitor {
  const store = new ObservedStore();
  const askedAfter = new Map<string, number>();
  let compacted = 0;
  return {
    watches: [...STORE_TYPES, 'history-compacted', 'tree-read-asked', 'tree-refused', 'tree-read'],
    observe(record) {
      store.observe(record);
      const observation = leaseObservation(record);
      if (observation?.type === 'history-compacted') compacted = Math.max(compacted, observation.revision);
      const tree = record.observation as TreeObservation;
      if (tree.type === 'tree-read-asked') askedAfter.set(tree.id, compacted);
      if (tree.type === 'tree-refused' && tree.error !== 'compacted') {
        return `a read at the acknowledged revision ${tree.revision} was rejected with "${tree.error}"`;
      }
      if (tree.type !== 'tree-read') return undefined;
      const before = askedAfter.get(tree.id) ?? 0;
      if (tree.revision > 0 && tree.revision < before) {
        return `a read at revision ${tree.revision} succeeded after compaction up to revision ${before}`;
      }
      return findMisread(store, tree);
    },
  };
}

function findMisread(store: ObservedStore, read: TreeRead): string | undefined {
  const revision = read.revision === 0 ? read.at : read.revision;
  const all = store
    .keysUnder(TREE_PREFIX)
    .map((key) => ({ key, modRevision: store.lastChange(key, revision) }))
    .filter(({ modRevision }) => modRevision > 0);
  if (read.newestFirst) all.sort((left, right) => right.modRevision - left.modRevision);
  const cut = read.limit > 0 ? all.slice(0, read.limit) : all;
  const expected = JSON.stringify({ found: cut, more: cut.length < all.length, count: all.length });
  const { found, more, count } = read;
  const got = JSON.stringify({ found: found.map(({ key, modRevision }) => ({ key, modRevision })), more, count });
  return got === expected ? undefined : `a range read at revision ${revision} returned ${got}, expected ${expected}`;
}

/** Checks that all changes of one transaction have the same revision. */
export function transactionsAtomic(): Monitor {
  const [left, right] = TREE_PAIR;
  return checkingStore(['revision-made'], ({ revision, events }) => {
    const hasLeft = events.some(({ key }) => key === left);
    const hasRight = events.some(({ key }) => key === right);
    if (hasLeft === hasRight) return undefined;
    return `revision ${revision} changed ${hasLeft ? left : right} without the other key of the same transaction`;
  });
}
