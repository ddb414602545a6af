import { assert } from '../../runtime/assert.js';
import type { WatchEvent } from '../coordinator/index.js';
import { changeIndexFrom, firstKeptRevision } from './history/history.js';
import { plainSizeBytes } from '../../runtime/schema/plain-value.js';
import { hasPrefix, isWithin, type Span } from './data/sorted-keys.js';
import type { Change, ChangeHistory } from './store.js';

/**
 * Tracks the position of each watch on a store, as plain data. A position is a revision and an event index within that
 * revision. Each batch of events states its start and end positions, and consecutive batches have no gap or overlap. A
 * receiver can thus detect a lost, duplicate or late batch and resume from its own position.
 */
export interface WatchHub {
  readonly watches: Map<string, Watch>;
  /** Watch ids by prefix, so that an event need not be tested against every watch. */
  readonly byPrefix: Map<string, Set<string>>;
  /** The number of prefixes of each length. */
  readonly prefixLengths: Map<number, number>;
}

/** A watch's filter: a range of keys, and the event kinds to omit. */
export interface WatchInterest extends Span {
  readonly without?: readonly WatchEvent['kind'][];
}

export interface Watch {
  readonly interest: WatchInterest;
  /** The first revision that has not been fully delivered. */
  nextRevision: number;
  /** The index of the next event to examine within revision `nextRevision`. */
  nextEvent: number;
}

export interface WatchBatch {
  readonly fromRevision: number;
  /** The index of the batch's first event within its revision. Defaults to 0. */
  readonly fromEvent?: number;
  readonly nextRevision: number;
  readonly nextEvent?: number;
  /**
   * The matching events, grouped by revision and in order. Revisions without a matching event are omitted. The first
   * and last revision may be incomplete.
   */
  readonly changes: readonly Change[];
}

export function emptyHub(): WatchHub {
  return { watches: new Map(), byPrefix: new Map(), prefixLengths: new Map() };
}

/**
 * Adds a watch, or replaces the one with the same id. `wanted` is a filter or a prefix. If `fromRevision` is 0, the
 * watch starts after the current revision.
 */
export function addWatch(
  hub: WatchHub,
  store: ChangeHistory,
  watchId: string,
  wanted: string | WatchInterest,
  fromRevision: number,
  fromEvent = 0,
): Watch {
  removeWatch(hub, watchId);
  const interest = typeof wanted === 'string' ? { prefix: wanted } : wanted;
  const nextRevision = fromRevision === 0 ? store.revision + 1 : fromRevision;
  const watch: Watch = { interest, nextRevision, nextEvent: fromEvent };
  hub.watches.set(watchId, watch);
  const { prefix } = interest;
  const sharing = hub.byPrefix.get(prefix);
  if (sharing !== undefined) {
    sharing.add(watchId);
  } else {
    hub.byPrefix.set(prefix, new Set([watchId]));
    hub.prefixLengths.set(prefix.length, (hub.prefixLengths.get(prefix.length) ?? 0) + 1);
  }
  return watch;
}

export function removeWatch(hub: WatchHub, watchId: string): void {
  const watch = hub.watches.get(watchId);
  if (watch === undefined) return;
  hub.watches.delete(watchId);
  const { prefix } = watch.interest;
  const sharing = hub.byPrefix.get(prefix);
  assert(sharing !== undefined && sharing.has(watchId), 'a watch must be indexed under its prefix');
  sharing.delete(watchId);
  if (sharing.size > 0) return;
  hub.byPrefix.delete(prefix);
  const count = hub.prefixLengths.get(prefix.length) ?? 0;
  assert(count > 0, 'the length of a watched prefix must be counted');
  if (count === 1) hub.prefixLengths.delete(prefix.length);
  else hub.prefixLengths.set(prefix.length, count - 1);
}

/** Returns the distinct ids of the watches that match any of these events, ordered by first matching event. */
export function watchesOf(hub: WatchHub, events: readonly WatchEvent[]): string[] {
  const lengths = [...hub.prefixLengths.keys()];
  return hub.watches.size <= WATCHES_SCANNED_MAX ? scanEach(hub, events, lengths) : lookUpEach(hub, events, lengths);
}

/**
 * With up to this many watches, each watch is tested against the events. With more, the watches for each event are
 * looked up by key prefix.
 */
const WATCHES_SCANNED_MAX = 48;

function scanEach(hub: WatchHub, events: readonly WatchEvent[], lengths: readonly number[]): string[] {
  const found: { readonly watchId: string; readonly place: number }[] = [];
  for (const [prefix, watchIds] of hub.byPrefix) {
    let first = 0;
    while (first < events.length && !hasPrefix(events[first]!.entry.key, prefix)) first++;
    if (first === events.length) continue;
    for (const watchId of watchIds) {
      const { interest } = hub.watches.get(watchId)!;
      const at = events.findIndex((event, index) => index >= first && isOfInterest(interest, event));
      // Compute a sort key that gives the same order as `lookUpEach`: by first matching event, then by the position of
      // the prefix's length in `lengths`.
      if (at >= 0) found.push({ watchId, place: at * lengths.length + lengths.indexOf(prefix.length) });
    }
  }
  return found.sort((left, right) => left.place - right.place).map(({ watchId }) => watchId);
}

function lookUpEach(hub: WatchHub, events: readonly WatchEvent[], lengths: readonly number[]): string[] {
  const found = new Set<string>();
  for (const event of events) {
    const { key } = event.entry;
    for (const length of lengths) if (length <= key.length) addInterested(found, hub, key.slice(0, length), event);
  }
  return [...found];
}

function addInterested(found: Set<string>, hub: WatchHub, prefix: string, event: WatchEvent): void {
  for (const watchId of hub.byPrefix.get(prefix) ?? []) {
    if (found.has(watchId)) continue;
    const interest = hub.watches.get(watchId)?.interest;
    if (interest !== undefined && isOfInterest(interest, event)) found.add(watchId);
  }
}

export function isOfInterest(interest: WatchInterest, { kind, entry }: WatchEvent): boolean {
  return isWithin(interest, entry.key) && interest.without?.includes(kind) !== true;
}

/**
 * Whether the watch needs events that have been compacted. The client must then read the current state and start a new
 * watch.
 */
export function isCompacted(store: ChangeHistory, watch: Watch): boolean {
  return watch.nextRevision < firstKeptRevision(store);
}

/**
 * Returns a watch's next batch and advances the watch, or returns undefined if it is up to date. The watch must not
 * need compacted events. A batch has up to about `maxEvents` events and ends at a revision boundary. If `fragmentBytes`
 * is set, the batch is also cut at that size, even within a revision, but never within an event. An empty batch reports
 * progress.
 */
export function takeBatch(
  hub: WatchHub,
  store: ChangeHistory,
  watchId: string,
  maxEvents: number,
  fragmentBytes = Infinity,
): WatchBatch | undefined {
  const watch = hub.watches.get(watchId);
  assert(watch !== undefined, 'the watch must exist');
  assert(!isCompacted(store, watch), 'a compacted watch must have been ended');
  if (watch.nextRevision > store.revision) return undefined;
  const { nextRevision: fromRevision, nextEvent: fromEvent } = watch;
  const changes: Change[] = [];
  const room = { events: maxEvents, bytes: fragmentBytes, isEmpty: true };
  let index = changeIndexFrom(store, fromRevision);
  let sub = fromEvent;
  for (; index < store.history.length && room.events > 0; index++) {
    const change = store.history[index] as Change;
    const { events, next } = cutChange(watch.interest, change, sub, room);
    if (events.length > 0) changes.push({ revision: change.revision, events });
    sub = next;
    if (next < change.events.length) break;
    sub = 0;
  }
  watch.nextRevision = index < store.history.length ? (store.history[index] as Change).revision : store.revision + 1;
  watch.nextEvent = sub;
  return {
    fromRevision,
    nextRevision: watch.nextRevision,
    changes,
    ...(fromEvent > 0 ? { fromEvent } : {}),
    ...(sub > 0 ? { nextEvent: sub } : {}),
  };
}

/**
 * Returns as many matching events of one revision as fit into the batch, starting at sub-revision `from`. `next` is the
 * first event that was not examined.
 */
function cutChange(
  interest: WatchInterest,
  change: Change,
  from: number,
  room: { events: number; bytes: number; isEmpty: boolean },
): { readonly events: readonly WatchEvent[]; readonly next: number } {
  const events: WatchEvent[] = [];
  let next = from;
  for (; next < change.events.length; next++) {
    const event = change.events[next] as WatchEvent;
    if (!isOfInterest(interest, event)) continue;
    if (room.bytes !== Infinity) {
      const bytes = sizeOfEvent(event);
      if (bytes > room.bytes && !room.isEmpty) break;
      room.bytes -= bytes;
    }
    room.events -= 1;
    room.isEmpty = false;
    events.push(event);
  }
  return { events, next };
}

function sizeOfEvent({ entry }: WatchEvent): number {
  const FIXED_BYTES = 64;
  return FIXED_BYTES + 2 * (entry.key.length + entry.leaseId.length) + plainSizeBytes(entry.value);
}
