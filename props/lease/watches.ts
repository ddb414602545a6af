import type { WatchInterest } from '../../protocols/store/index.js';
import type { EndOfRun, Monitor } from '../../sim/properties/property.js';
import {
  isObservedOfInterest,
  leaseObservation,
  ObservedStore,
  STORE_TYPES,
  sameEvents,
  type ObservedRevision,
} from './observed-store.js';
import type { RangeObservation } from './workloads/range-watcher.js';
import { withExemptions } from '../exemptions.js';
import type { ObservedRecord } from '../../runtime/actor/observation.js';

interface ObservedWatch {
  readonly node: string;
  readonly interest: WatchInterest;
  next: number;
}

/** Tracks every member's watches together with the store's history. */
class ObservedWatches {
  readonly store = new ObservedStore();
  readonly watches = new Map<string, ObservedWatch>();

  /** Follows the store's history, and the start and end of each watch. */
  observe(record: ObservedRecord): void {
    this.store.observe(record);
    const observation = leaseObservation(record);
    if (observation?.type === 'watch-ended') this.watches.delete(observation.watch);
    if (observation?.type !== 'watch-started') return;
    const { watch, fromRevision } = observation;
    this.watches.set(watch, { node: record.node, interest: observation, next: fromRevision });
  }

  /** Returns the first revision below `below` that the watch has yet to receive. */
  firstUndelivered({ interest, next }: ObservedWatch, below: number): ObservedRevision | undefined {
    return this.store.firstOf(interest, next, below);
  }
}

/**
 * Checks etcd's watch guarantees: ordered, unique (no duplicate events), atomic (a revision is never split), reliable
 * (no missing events), resumable and bookmarkable (progress notifications are accurate). Together they mean that a
 * watch receives exactly the store's history under its prefix, from its start revision on.
 */
export function watchGuarantees(): Monitor {
  const observed = new ObservedWatches();
  return {
    watches: [...STORE_TYPES, 'watch-started', 'watch-ended', 'watch-delivered', 'watch-caught-up'],
    observe(record) {
      observed.observe(record);
      const observation = leaseObservation(record);
      if (observation?.type === 'watch-delivered')
        return takeDelivery(observed, observation.watch, observation.revision, observation.events);
      if (observation?.type !== 'watch-caught-up') return undefined;
      const watch = observed.watches.get(observation.watch);
      if (watch === undefined) return undefined;
      const missing = observed.firstUndelivered(watch, observation.nextRevision);
      watch.next = Math.max(watch.next, observation.nextRevision);
      if (missing === undefined) return undefined;
      return `${observation.watch} is reported as caught up below revision ${observation.nextRevision}, but has not received revision ${missing.revision}`;
    },
  };
}

function takeDelivery(
  observed: ObservedWatches,
  name: string,
  revision: number,
  events: ObservedRevision['events'],
): string | undefined {
  const watch = observed.watches.get(name);
  if (watch === undefined) return `${name} received revision ${revision}, but was never started`;
  if (revision < watch.next)
    return `${name} received revision ${revision} again; the next expected revision was ${watch.next}`;
  const missing = observed.firstUndelivered(watch, revision);
  if (missing !== undefined) return `${name} received revision ${revision}, but skipped revision ${missing.revision}`;
  const made = observed.store.revisions[revision - 1];
  if (made === undefined) return `${name} received revision ${revision}, which the store never created`;
  const expected = made.events.filter((event) => isObservedOfInterest(watch.interest, event));
  watch.next = revision + 1;
  return sameEvents(events, expected)
    ? undefined
    : `${name} received events for revision ${revision} that differ from the store's`;
}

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
