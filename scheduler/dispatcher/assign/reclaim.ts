import type { Outcome, Transaction } from '../../../protocols/recipes/client/client.js';
import { transactTogether } from '../../../protocols/recipes/client/lanes.js';
import { closeMirror, entriesOf, isFilled, openMirror, type Change } from '../../../protocols/recipes/client/mirror.js';
import { clusterMs } from '../../clock/cluster-time-user.js';
import { VERSION_12 } from '../../model/cluster-versions.js';
import { workerLost } from '../../model/execution/execution.js';
import { announcementType, decode, shortLeaseType, type Claim } from '../../model/execution/records.js';
import { DEFAULT_LEASE_MS } from '../../model/fields.js';
import type { TaskDefinition } from '../../model/task.js';
import { isRemoteWorker } from '../../model/worker-messages.js';
import { lostAttemptOf, observed } from '../../observations.js';
import { holdIn, releaseHold } from '../../store/cancellation-hold.js';
import { KEYS, shortLeaseKey, workerKey } from '../../store/keys.js';
import { isUnchanged } from '../../store/operations.js';
import { decodePlaced, moveOn, placeOf, type StoredPlaced } from '../../store/places.js';
import { hasReached, listingEnd } from '../../upgrade/cluster-version.js';
import { MIRRORS, type LeaderWith } from '../base-state.js';
import type { DispatcherContext, ReclaimContinuation } from '../messages.js';

export interface Reclaims {
  /** When the dispatcher first noticed that each run's worker was gone (monotonic time), by store key. */
  readonly abandoned: Map<string, number>;
  /** The registrations that have ended since the last check, as the worker's store key and session. */
  readonly departures: Set<string>;
  /** The store keys of the runs whose reclaim transaction is in flight. */
  readonly inFlight: Set<string>;
}

type State = LeaderWith<{ readonly reclaims: Reclaims }>;

export const SHORT_LEASES_MIRROR = 'short-leases';

export function newReclaims(): Reclaims {
  return { abandoned: new Map(), departures: new Set(), inFlight: new Set() };
}

/** Records ended registrations. If a worker returns and leaves between two checks, its grace period must restart. */
export function noteWorkerChanges({ abandoned, departures }: Reclaims, changes: readonly Change[]): void {
  if (abandoned.size === 0) return;
  for (const { key, before } of changes)
    if (before !== undefined) departures.add(`${key} ${decode(announcementType, before)?.value.session}`);
}

/** Reclaims the runs of workers that are gone. Each run is retried, or fails if it has no attempts left. */
export function reclaimAbandoned(context: DispatcherContext, state: State): void {
  const { abandoned, departures, inFlight } = state.leadership.reclaims;
  const work = entriesOf(state.store, MIRRORS.work);
  const workers = entriesOf(state.store, MIRRORS.workers);
  for (const key of abandoned.keys()) if (!work.has(key)) abandoned.delete(key);
  if (abandoned.size === 0) closeMirror(context, state.store, SHORT_LEASES_MIRROR);
  for (const [key, entry] of work) {
    const placed = decodePlaced(entry);
    const hold = holdIn(entry);
    const { claim, task } = placed?.value.execution ?? hold?.execution ?? {};
    if (task === undefined || claim === undefined || claim === null) continue;
    const workerEntry = workers.get(workerKey(claim.worker));
    const session = workerEntry && decode(announcementType, workerEntry)?.value.session;
    // On a single node the worker starts together with the dispatcher, so it will register in the store shortly.
    const isAboutToAnnounce = session === undefined && state.options.isSole === true && claim.worker === context.node;
    if (session === claim.session || isAboutToAnnounce) {
      abandoned.delete(key);
      continue;
    }
    if (departures.has(`${workerKey(claim.worker)} ${claim.session}`)) abandoned.delete(key);
    const sinceMs = abandoned.get(key) ?? context.nowMs();
    abandoned.set(key, sinceMs);
    const graceMs = hold === undefined ? Infinity : (state.options.abortGraceMs ?? 0);
    // A worker that has restarted is no longer running its old attempts, so they can be reclaimed immediately.
    const waitMs = session === undefined ? graceMsOf(context, state, task, claim) : 0;
    const isOver = context.nowMs() - sinceMs >= Math.min(graceMs, waitMs);
    if (!isOver || inFlight.has(key)) continue;
    if (placed !== undefined) reclaim(context, state, placed, workerEntry?.modRevision ?? 0);
    else if (hold !== undefined) send(context, state, releaseHold(hold, false), { kind: 'reclaim', key: hold.key });
  }
  departures.clear();
}

/** How long an attempt may keep running after its worker's lease has expired. */
function graceMsOf(context: DispatcherContext, state: State, { leaseMs }: TaskDefinition, claim: Claim): number {
  // All attempts of a remote worker stop with its lease, whatever their tasks say.
  if (isRemoteWorker(claim.worker)) return state.options.reapGraceMs;
  if (leaseMs > DEFAULT_LEASE_MS) return leaseMs;
  return Math.max(0, leaseMs - (workerLeaseMs(context, state, claim) ?? -Infinity)) + state.options.reapGraceMs;
}

function reclaim(context: DispatcherContext, state: State, before: StoredPlaced, workerRevision: number): void {
  const { execution } = before.value;
  const after = workerLost(execution, clusterMs(context, state), context.random('retry-jitter'));
  const isStillGone = isUnchanged(workerKey(execution.claim?.worker ?? ''), workerRevision);
  const transaction = listingEnd(state.store, after, moveOn(before, after, 0, [state.leadership.guard, isStillGone]));
  send(context, state, transaction, { kind: 'reclaim', key: placeOf(execution), lost: lostAttemptOf(after) });
}

function send(
  context: DispatcherContext,
  state: State,
  transaction: Transaction,
  continuation: ReclaimContinuation,
): void {
  state.leadership.reclaims.inFlight.add(continuation.key);
  transactTogether(context, state.store, 'take-back', transaction, continuation);
}

export function reclaimSettled(
  context: DispatcherContext,
  { leadership }: State,
  { key, lost }: ReclaimContinuation,
  settled: Outcome,
): void {
  leadership.reclaims.inFlight.delete(key);
  if (settled.kind !== 'done' || lost === undefined) return;
  context.observe(observed.executionTakenBack(leadership.token, settled.revision, lost));
}

/*
 * A worker's lease lasts only as long as the shortest `leaseMs` of its tasks. Attempts of other tasks may therefore
 * still be running when the lease expires. The worker stores the lease duration in a permanent key. The dispatcher
 * watches these keys only while a worker is missing.
 */

/** The duration of a missing worker's lease, or undefined until it has been read from the store. */
function workerLeaseMs(context: DispatcherContext, { store }: State, claim: Claim): number | undefined {
  if (!hasReached(store, VERSION_12)) return DEFAULT_LEASE_MS;
  if (!store.mirrors.has(SHORT_LEASES_MIRROR)) openMirror(context, store, SHORT_LEASES_MIRROR, KEYS.shortLeases);
  if (!isFilled(store, SHORT_LEASES_MIRROR)) return undefined;
  const entry = entriesOf(store, SHORT_LEASES_MIRROR).get(shortLeaseKey(claim.worker));
  const lease = entry && decode(shortLeaseType, entry)?.value;
  return lease?.session === claim.session ? lease.ttlMs : DEFAULT_LEASE_MS;
}
