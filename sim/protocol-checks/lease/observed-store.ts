import type { Declared, ObservedRecord } from '../../../runtime/actor/observation.js';
import { append } from '../../../runtime/collections/lists.js';
import type { LeaseObservation, ObservedEvent } from '../../../runtime/observations/lease.js';
import type { ReplicaObservation } from '../../../runtime/observations/replicated-lease.js';
import type { Monitor, Observer } from '../../properties/property.js';
import { COORDINATOR_ACTOR, LEASE_STORE_ACTOR } from '../watching.js';

/** The keys and the kinds of events that a watch asks for. */
export type WatchInterest = Pick<Declared<LeaseObservation, 'watch-started'>, 'prefix' | 'from' | 'end' | 'without'>;

/** What a lease store and its members report. */
export type StoreObservation = LeaseObservation | ReplicaObservation;

/** Returns the observation if it comes from a lease store or one of its members, otherwise undefined. */
export function leaseObservation({ actor, observation }: ObservedRecord): StoreObservation | undefined {
  return actor === LEASE_STORE_ACTOR || actor === COORDINATOR_ACTOR ? (observation as StoreObservation) : undefined;
}

/** Like `watching`, for the observations of a lease store and its members. */
export function checkingStore<const Type extends StoreObservation['type']>(
  types: readonly Type[],
  check: (observation: Declared<StoreObservation, Type>, record: ObservedRecord) => string | undefined,
): Monitor {
  return {
    watches: types,
    observe: (record) => leaseObservation(record) && check(record.observation as never, record),
  };
}

/** Like `checkingStore`, but also keeps a model up to date. `check` sees the model as it was before the observation. */
export function checkingAgainst<const Type extends StoreObservation['type']>(
  model: Required<Observer>,
  types: readonly Type[],
  check: (observation: Declared<StoreObservation, Type>, record: ObservedRecord) => string | undefined,
): Monitor {
  return {
    watches: [...new Set([...model.watches, ...types])],
    observe(record) {
      const isChecked = types.includes(leaseObservation(record)?.type as Type);
      const problem = isChecked ? check(record.observation as never, record) : undefined;
      model.observe(record);
      return problem;
    },
  };
}

export interface ObservedRevision {
  readonly revision: number;
  readonly atUs: number;
  readonly cause: string;
  readonly events: readonly ObservedEvent[];
}

export const STORE_TYPES = ['revision-made', 'replica-restored'] as const;

/**
 * Reconstructs a store's history from its observations. The same revision can be observed again after recovery, on
 * another replica or in a snapshot, and must then be identical. Recovery can also reveal a revision that the store
 * wrote but did not report before it crashed.
 */
export class ObservedStore {
  /** In order. They are consecutive, except that a store skips to a revision without events. */
  private readonly revisions: ObservedRevision[] = [];
  /** An index of the changes to each key. It is built lazily and covers the first `indexed` entries of `revisions`. */
  private readonly changesOf = new Map<string, { readonly revision: number; readonly isPut: boolean }[]>();
  private indexed = 0;

  /** Adds a record to the history. Returns a violation message if it is inconsistent with the history so far. */
  observe(record: ObservedRecord): string | undefined {
    const observation = leaseObservation(record);
    if (observation?.type === 'replica-restored') return this.takeHistory(record.atUs, observation.changes);
    if (observation?.type !== 'revision-made') return undefined;
    const { revision, cause, events, recovered } = observation;
    if (events.length === 0) {
      if (revision > this.revision) this.revisions.push({ revision, atUs: record.atUs, cause, events });
      return undefined;
    }
    const known = this.at(revision);
    if (known !== undefined) {
      if (!recovered) return `revision ${revision} was created twice: by "${known.cause}", then by "${cause}"`;
      return sameEvents(known.events, events)
        ? undefined
        : `revision ${revision} was created by "${known.cause}", but was recovered from disk with different events from "${cause}"`;
    }
    if (revision !== this.revision + 1) {
      return `revision ${revision} was created directly after revision ${this.revision}, so the revisions in between are lost`;
    }
    this.revisions.push({ revision, atUs: record.atUs, cause, events });
    return undefined;
  }

  private takeHistory(
    atUs: number,
    changes: readonly { readonly revision: number; readonly events: readonly ObservedEvent[] }[],
  ): string | undefined {
    for (const { revision, events } of changes) {
      const known = this.at(revision);
      if (known === undefined) {
        if (revision === this.revision + 1) this.revisions.push({ revision, atUs, cause: '', events });
      } else if (!sameEvents(known.events, events)) {
        return `revision ${revision}, created by "${known.cause}", has different events in a snapshot`;
      }
    }
    return undefined;
  }

  get revision(): number {
    return this.revisions.at(-1)?.revision ?? 0;
  }

  at(revision: number): ObservedRevision | undefined {
    const made = this.revisions[this.indexFrom(revision)];
    return made?.revision === revision ? made : undefined;
  }

  /** The index of the first revision at or after `revision`. Counting back is exact after the last skip. */
  private indexFrom(revision: number): number {
    let index = Math.max(0, this.revisions.length - 1 - (this.revision - revision));
    while ((this.revisions[index]?.revision ?? Infinity) < revision) index++;
    return index;
  }

  /** Returns a key's mod revision as of revision `upto`, or 0 if the key did not exist then. */
  lastChange(key: string, upto: number): number {
    this.indexKeys();
    const change = this.changesOf.get(key)?.findLast(({ revision }) => revision <= upto);
    return change?.isPut === true ? change.revision : 0;
  }

  /** Returns all keys that ever existed under a prefix, sorted. */
  keysUnder(prefix: string): string[] {
    this.indexKeys();
    return [...this.changesOf.keys()].filter((key) => key.startsWith(prefix)).sort();
  }

  private indexKeys(): void {
    for (; this.indexed < this.revisions.length; this.indexed++) {
      const { revision, events } = this.revisions[this.indexed] as ObservedRevision;
      for (const { key, kind } of events) {
        append(this.changesOf, key, { revision, isPut: kind === 'put' });
      }
    }
  }

  /** Returns the first revision in the range [from, below) that has an event matching the watch. */
  firstOf(interest: WatchInterest, from: number, below: number): ObservedRevision | undefined {
    for (let index = this.indexFrom(from); ; index++) {
      const made = this.revisions[index];
      if (made === undefined || made.revision >= below) return undefined;
      if (made.events.some((event) => isObservedOfInterest(interest, event))) return made;
    }
  }
}

export function sameEvents(left: readonly ObservedEvent[], right: readonly ObservedEvent[]): boolean {
  const isSame = (event: ObservedEvent, index: number): boolean =>
    (Object.keys(event) as (keyof ObservedEvent)[]).every((name) => event[name] === right[index]?.[name]);
  return left.length === right.length && left.every(isSame);
}

export function isObservedOfInterest(interest: WatchInterest, { key, kind }: ObservedEvent): boolean {
  const { prefix, from = '', end, without = [] } = interest;
  return key.startsWith(prefix) && key >= from && (end === undefined || key < end) && !without.includes(kind);
}
