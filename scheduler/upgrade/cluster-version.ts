import { clusterVersionOf, type Compare } from '../../protocols/coordinator/index.js';
import type { StoreClient, StoreContext, Transaction } from '../../protocols/recipes/client/client.js';
import { entriesOf, isFilled, openMirror } from '../../protocols/recipes/client/mirror.js';
import type { Execution } from '../model/execution/records.js';
import { cancelInPlace } from '../store/cancellation-hold.js';
import { withEndListed } from '../store/ended-runs.js';
import { KEYS } from '../store/keys.js';
import { isUnchanged } from '../store/operations.js';
import type { RecordForm, StoredPlaced } from '../store/places.js';
import { withScheduleResult } from '../store/schedule-results.js';
import { releaseVersionOf, VERSION_11, VERSION_12, VERSION_13, VERSION_14 } from '../model/cluster-versions.js';
import type { SchedulerOptions } from '../options.js';
import { cancelsItself } from '../model/durable/durable-run.js';
import { markIfUnread, requestCancellation } from '../store/inbox.js';
import { withExpandedInput, withOpaqueInput } from '../model/values/opaque.js';
import type { TaskDefinition } from '../model/task.js';

export const VERSION_MIRROR = 'cluster-version';
const RESYNC_MS = 30_000;

export function followVersion(context: StoreContext, store: StoreClient): void {
  openMirror(context, store, VERSION_MIRROR, KEYS.clusterVersion, { resyncMs: RESYNC_MS });
}

export function isVersionKnown(store: StoreClient): boolean {
  return isFilled(store, VERSION_MIRROR);
}

/** Whether a dispatcher assigns tasks, as far as this actor knows. Once true, it stays true. */
export function isAssigning(store: StoreClient): boolean {
  return hasReached(store, VERSION_11);
}

/** The format in which new runs are stored. */
export function recordFormOf(store: StoreClient): RecordForm {
  return isAssigning(store) ? 'packed' : 'fields';
}

/** Converts a run's input to the form that all nodes can read. The store must belong to a cluster with a dispatcher. */
export function withStorableInput(store: StoreClient, task: TaskDefinition): TaskDefinition {
  return hasReached(store, VERSION_13) ? withOpaqueInput(task) : withExpandedInput(task);
}

/** Whether the cluster has reached a version, as far as this actor knows. */
export function hasReached(store: StoreClient, version: number): boolean {
  return releaseVersionOf(knownVersion(store)) >= version;
}

/** The stored version as this actor last saw it; 1 until the actor has read it. */
export function knownVersion(store: StoreClient): number {
  return clusterVersionOf(entriesOf(store, VERSION_MIRROR).get(KEYS.clusterVersion)?.value ?? null);
}

/** Whether this actor is still waiting to see the cluster reach `version`. False if it does not watch the version. */
export function lagsBehind({ store }: { readonly store?: StoreClient }, version: number): boolean {
  if (store?.mirrors.has(VERSION_MIRROR) !== true) return false;
  return !isVersionKnown(store) || knownVersion(store) < version;
}

/** A transaction condition that fails if the cluster version has changed since this actor last saw it. */
export function isVersionUnchanged(store: StoreClient): Compare {
  const entry = entriesOf(store, VERSION_MIRROR).get(KEYS.clusterVersion);
  return isUnchanged(KEYS.clusterVersion, entry?.modRevision ?? 0);
}

/**
 * Completes a transaction that stores `after`. From version 12, a run that has ended is listed in an index, and among
 * the results of its schedule.
 */
export function listingEnd(store: StoreClient, after: Execution, transaction: Transaction): Transaction {
  if (!hasReached(store, VERSION_12)) return transaction;
  return withEndListed(withScheduleResult(transaction, after), after, hasReached(store, VERSION_14));
}

/**
 * Cancels a run. From version 12, a running attempt keeps its slot until it has stopped (`cancellation-hold.ts`). Without
 * `force`, a durable run that has started only gets a message.
 */
export function cancelPlaced(
  { store, options }: { readonly store: StoreClient; readonly options: SchedulerOptions },
  before: StoredPlaced,
  after: Execution,
  { reason = 'cancelled by its schedule', force = false } = {},
): Transaction {
  if (!force && cancelsItself(before.value.execution))
    return requestCancellation(after.executionId, after.finishedMs, reason);
  const mayHold = options.abortGraceMs !== undefined && hasReached(store, VERSION_12);
  const move = listingEnd(store, after, cancelInPlace(before, after, mayHold));
  return after.task.durable === true ? { ...move, then: [...move.then, markIfUnread(after.executionId)] } : move;
}
