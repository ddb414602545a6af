import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import type { Monitor } from '../../properties/property.js';
import {
  isObservedOfInterest,
  leaseObservation,
  ObservedStore,
  sameEvents,
  STORE_TYPES,
  type ObservedRevision,
  type WatchInterest,
} from './observed-store.js';

interface ObservedWatch {
  readonly node: string;
  readonly interest: WatchInterest;
  next: number;
}

/** Tracks every member's watches together with the store's history. */
export class ObservedWatches {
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
  const made = observed.store.at(revision);
  if (made === undefined) return `${name} received revision ${revision}, which the store never created`;
  const expected = made.events.filter((event) => isObservedOfInterest(watch.interest, event));
  watch.next = revision + 1;
  return sameEvents(events, expected)
    ? undefined
    : `${name} received events for revision ${revision} that differ from the store's`;
}
