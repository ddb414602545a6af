import type { EndOfRun, Monitor } from '../../sim/properties/property.js';
import {
  isObservedOfInterest,
  leaseObservation,
  ObservedStore,
  STORE_TYPES,
  type WatchInterest,
} from '../../sim/protocol-checks/lease/observed-store.js';
import { ObservedWatches } from '../../sim/protocol-checks/lease/watches.js';
import { withExemptions } from '../exemptions.js';
import type { RangeObservation } from './workloads/range-watcher.js';

const CATCH_UP_MS = 2000;

/** Checks that, after the faults are healed, every watch receives its events promptly. */
export function watchesCatchUp(): Monitor {
  const observed = new ObservedWatches();
  return withExemptions((excuses) => ({
    watches: [...STORE_TYPES, 'watch-started', 'watch-ended', 'watch-delivered', 'node-started'],
    observe(record) {
      observed.observe(record);
      const observation = leaseObservation(record);
      if (record.observation.type === 'node-started') {
        for (const [name, { node }] of observed.watches) if (node === record.node) observed.watches.delete(name);
      } else if (observation?.type === 'watch-delivered') {
        const watch = observed.watches.get(observation.watch);
        if (watch !== undefined) watch.next = Math.max(watch.next, observation.revision + 1);
      }
      return undefined;
    },
    end(end: EndOfRun) {
      for (const [name, watch] of observed.watches) {
        if (excuses('node not healed', !end.core.includes(watch.node))) continue;
        const firstUndelivered = observed.firstUndelivered(watch, observed.store.revision + 1);
        if (firstUndelivered === undefined) continue;
        const lateMs = end.simulatedMs - firstUndelivered.atUs / 1000;
        if (lateMs > CATCH_UP_MS)
          return `${name} has not received revision ${firstUndelivered.revision}, created ${lateMs} ms before the end of the run`;
      }
      return undefined;
    },
  }));
}

/**
 * Checks the first delivery of a watch that has a start revision. The watch must not skip any matching revision from
 * that point on.
 */
export function watchesStartWhereRequested(): Monitor {
  const store = new ObservedStore();
  const asked = new Map<string, { prefix: string; fromRevision: number }>();
  return {
    watches: [...STORE_TYPES, 'watcher-asked', 'watcher-got-first'],
    observe(record) {
      store.observe(record);
      const { node, observation } = record;
      const name = `${node} ${String(observation['watchId'])}`;
      if (observation.type === 'watcher-asked') {
        const fromRevision = Number(observation['fromRevision']);
        asked.set(name, { prefix: String(observation['prefix']), fromRevision });
      }
      if (observation.type !== 'watcher-got-first') return undefined;
      const { prefix, fromRevision } = asked.get(name) ?? { prefix: '', fromRevision: 0 };
      if (fromRevision === 0) return undefined;
      const revision = Number(observation['revision']);
      const expected = store.firstOf({ prefix }, fromRevision, store.revision + 1)?.revision;
      return revision === expected
        ? undefined
        : `the watch ${name} from revision ${fromRevision} started with revision ${revision}, expected ${String(expected)}`;
    },
  };
}

interface GivenWatch {
  readonly interest: WatchInterest;
  next: number;
  bookmark: number;
}

/**
 * Checks that a range watch delivers exactly the requested events, with correct previous values. A progress
 * notification comes after all the events that it covers.
 */
export function rangesWatched(): Monitor {
  const store = new ObservedStore();
  const watches = new Map<string, GivenWatch>();
  return {
    watches: [...STORE_TYPES, 'range-asked', 'range-started', 'range-given', 'range-progress'],
    observe(record) {
      store.observe(record);
      const given = record.observation as RangeObservation;
      const name = `${record.node} ${String(record.observation['watchId'])}`;
      switch (given.type) {
        case 'range-asked':
          watches.delete(name);
          if (given.fromRevision > 0) watches.set(name, { interest: given, next: given.fromRevision, bookmark: 0 });
          return undefined;
        case 'range-started':
          if (!watches.has(name)) watches.set(name, { interest: given, next: given.fromRevision, bookmark: 0 });
          return undefined;
        case 'range-given':
          return findMisgiven(store, watches.get(name), given);
        case 'range-progress':
          return findEarlyProgress(store, watches.get(name), given.revision);
      }
    },
  };
}

function findMisgiven(
  store: ObservedStore,
  watch: GivenWatch | undefined,
  { revision, events }: Extract<RangeObservation, { type: 'range-given' }>,
): string | undefined {
  if (watch === undefined) return `revision ${revision} was delivered to a watch that had not started`;
  if (revision <= watch.bookmark)
    return `revision ${revision} was delivered after a progress notification for revision ${watch.bookmark}`;
  const expected = store.firstOf(watch.interest, watch.next, store.revision + 1);
  if (expected?.revision !== revision)
    return `revision ${revision} was delivered, expected revision ${expected?.revision}`;
  watch.next = revision + 1;
  const wanted = expected.events.filter((event) => isObservedOfInterest(watch.interest, event));
  const keys = events.map(({ kind, key }) => `${kind} ${key}`).join();
  if (keys !== wanted.map(({ kind, key }) => `${kind} ${key}`).join())
    return `revision ${revision} was delivered with the wrong events: "${keys}"`;
  for (const { key, before } of events) {
    // `before` is the mod revision of the key's previous value. It is -1 if the event has no previous value to check,
    // because the watch did not request one or it was compacted.
    if (before >= 0 && before !== store.lastChange(key, revision - 1)) {
      return `the event for ${key} at revision ${revision} has the previous value from revision ${before}, expected revision ${store.lastChange(key, revision - 1)}`;
    }
  }
  return undefined;
}

function findEarlyProgress(store: ObservedStore, watch: GivenWatch | undefined, revision: number): string | undefined {
  if (watch === undefined) return undefined;
  const firstUndelivered = store.firstOf(watch.interest, watch.next, revision + 1);
  if (firstUndelivered !== undefined)
    return `a progress notification covers revision ${revision}, but revision ${firstUndelivered.revision} had not been delivered`;
  watch.bookmark = Math.max(watch.bookmark, revision);
  watch.next = Math.max(watch.next, revision + 1);
  return undefined;
}
