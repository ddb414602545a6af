import type { WatchEvent } from '../../coordinator/index.js';
import { failed, type Outcome } from '../command.js';
import type { Change, ChangeHistory, Store } from '../store.js';
import { forgetVersions } from './versions.js';

/** Appends the newest revision's events to the history and trims it if it is too long. Returns the dropped changes. */
export function recordChange(store: ChangeHistory, events: readonly WatchEvent[]): readonly Change[] {
  store.history.push({ revision: store.revision, events });
  store.historyEvents += events.length;
  if (store.historyEvents <= store.limits.historyEvents) return [];
  // Drop a quarter of the history at a time, to amortise the cost of shifting the array.
  const target = store.limits.historyEvents - (store.limits.historyEvents >>> 2);
  let left = store.historyEvents;
  let dropped = 0;
  while (left > target && dropped < store.history.length - 1) {
    left -= (store.history[dropped] as Change).events.length;
    dropped += 1;
  }
  return dropOldest(store, dropped);
}

/** Creates a revision from the events, unless there are none. */
export function commitEvents(store: Store, events: readonly WatchEvent[]): void {
  if (events.length === 0) return;
  store.revision += 1;
  store.changeBytes.push(store.pendingBytes);
  store.historyBytes += store.pendingBytes;
  store.pendingBytes = 0;
  forgetDropped(store, recordChange(store, events));
}

/** Compacts as etcd does. Reads and watches at `revision` and later still work. */
export function compactHistory(store: Store, revision: number): Outcome {
  if (revision > store.revision) {
    return failed('future-revision', `revision: ${revision} is yet to come; the store is at ${store.revision}`);
  }
  if (revision <= store.compactedRevision) {
    return failed('compacted', `revision: ${revision} is gone already; compacted up to ${store.compactedRevision}`);
  }
  forgetDropped(store, compactChanges(store, revision));
  return { kind: 'compacted', revision };
}

/** Drops the changes before `revision` and returns them. */
export function compactChanges(store: ChangeHistory, revision: number): readonly Change[] {
  const dropped = dropOldest(store, changeIndexFrom(store, revision));
  store.compactedRevision = revision;
  return dropped;
}

function dropOldest(store: ChangeHistory, count: number): readonly Change[] {
  const dropped = store.history.splice(0, count);
  for (const change of dropped) store.historyEvents -= change.events.length;
  const first = store.history[0];
  if (dropped.length > 0 && first !== undefined) store.compactedRevision = first.revision;
  return dropped;
}

/**
 * Drops old key versions after a compaction. A version that was replaced in the oldest retained revision is dropped
 * too. It was last visible one revision earlier, and that revision is gone.
 */
function forgetDropped(store: Store, dropped: readonly Change[]): void {
  if (dropped.length === 0) return;
  for (const bytes of store.changeBytes.splice(0, dropped.length)) store.historyBytes -= bytes;
  forgetVersions(store, [...dropped, ...store.history.slice(0, 1)]);
}

/** The first revision whose events are retained. A revision that the store has skipped has none. */
export function firstKeptRevision(store: ChangeHistory): number {
  return Math.max(1, store.compactedRevision);
}

/** The history index of the first change at or after `revision`, or the history's length if there is none. */
export function changeIndexFrom({ history }: ChangeHistory, revision: number): number {
  let [low, high] = [0, history.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((history[middle] as Change).revision < revision) low = middle + 1;
    else high = middle;
  }
  return low;
}
