import type { Plain } from '../../../runtime/schema/data.js';
import type { WatchEvent } from '../../coordinator/index.js';
import { observe } from '../observations.js';
import { commitBatch } from '../registers/exchange.js';
import { OWN_PREFIX, type Register } from '../registers/register.js';
import { startBatch, writeInBatch, type Batch, type Change } from '../registers/replica.js';
import { keyOfLease, leaseIdOfKey } from './keys.js';
import { keyValueOf, notify, type CoordinatorContext, type CoordinatorState, type Revision } from './state.js';

export function write(
  context: CoordinatorContext,
  state: CoordinatorState,
  batch: Batch,
  { key, value, leaseId = '' }: { readonly key: string; readonly value: Plain; readonly leaseId?: string },
): void {
  observeWrite(context, batch, writeInBatch(state.replica, batch, { key, value, deleted: false, leaseId }));
}

/** Adds a deletion to a batch. Returns the number of keys deleted: 0 or 1. */
export function remove(context: CoordinatorContext, state: CoordinatorState, batch: Batch, key: string): number {
  const held = state.replica.held.get(key);
  if (held === undefined || held.register.deleted) return 0;
  observeWrite(context, batch, writeInBatch(state.replica, batch, { key, value: null, deleted: true, leaseId: '' }));
  return 1;
}

function observeWrite(
  context: CoordinatorContext,
  { revision }: Batch,
  { key, counter, writer, deleted, overCounter, overWriter }: Register,
): void {
  observe(context, { type: 'register-written', key, counter, writer, deleted, overCounter, overWriter, revision });
}

/** Commits a batch of local writes and publishes the changes. Both local and merged changes go through `publish`. */
export function commit(context: CoordinatorContext, state: CoordinatorState, batch: Batch): Change[] {
  return publish(context, state, commitBatch(context, state, batch));
}

/** Notifies watches and deletes keys whose lease has ended. Returns all changes, including those deletions. */
export function publish(context: CoordinatorContext, state: CoordinatorState, changes: Change[]): Change[] {
  notifyWatches(context, state, changes);
  const orphans = findOrphans(state, changes);
  if (orphans.size === 0) return changes;
  const batch = startBatch(state.replica, context.wallMs());
  for (const key of orphans) remove(context, state, batch, key);
  const removed = commitBatch(context, state, batch);
  notifyWatches(context, state, removed);
  return [...changes, ...removed];
}

/**
 * Finds keys that still exist although their lease has ended. When a node ends a lease, it may not have received all of
 * the lease's keys yet. Each replica therefore deletes any leftover keys itself. Several nodes may then write a
 * tombstone for the same key. That is harmless: a later write wins if its node has seen one of those tombstones.
 */
function findOrphans(state: CoordinatorState, changes: readonly Change[]): Set<string> {
  const orphans = new Set<string>();
  for (const { after } of changes) {
    const { key, deleted, leaseId } = after.register;
    const endedLease = deleted ? leaseIdOfKey(key) : undefined;
    if (endedLease !== undefined)
      for (const attached of state.replica.keysOfLease.get(endedLease) ?? []) orphans.add(attached);
    const isAttached = !deleted && leaseId !== '';
    if (isAttached && state.replica.held.get(keyOfLease(leaseId))?.register.deleted === true) orphans.add(key);
  }
  return orphans;
}

function notifyWatches(context: CoordinatorContext, state: CoordinatorState, changes: readonly Change[]): void {
  const events = changes.map(eventOf).filter((event) => event !== undefined);
  if (events.length === 0) return;
  const revision: Revision = { revision: state.replica.revision, events };
  state.history.push(revision);
  if (state.history.length > 2 * state.options.historyRevisions) {
    const dropped = state.history.splice(0, state.options.historyRevisions);
    state.compactedRevision = dropped.at(-1)?.revision ?? state.compactedRevision;
  }
  for (const { client, watchId, prefix, firstRevision } of state.watches.values()) {
    const seen = revision.revision < firstRevision ? [] : eventsUnder(revision, prefix);
    if (seen.length > 0) {
      notify(context, client, { type: 'watch-events', watchId, revision: revision.revision, events: seen });
    }
  }
}

/**
 * Returns the events of a revision under a prefix. Reserved keys are included only if the prefix is itself reserved.
 */
export function eventsUnder({ events }: Revision, prefix: string): WatchEvent[] {
  const seesOwn = prefix.startsWith(OWN_PREFIX);
  return events.filter(({ entry: { key } }) => key.startsWith(prefix) && (seesOwn || !key.startsWith(OWN_PREFIX)));
}

function eventOf({ before, after }: Change): WatchEvent | undefined {
  if (!after.register.deleted) return { kind: 'put', entry: keyValueOf(after) };
  if (before === undefined || before.register.deleted) return undefined;
  return { kind: 'delete', entry: { ...keyValueOf(before), value: null, modRevision: after.modRevision } };
}
