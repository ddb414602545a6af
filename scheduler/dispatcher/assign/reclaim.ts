import type { Compare } from '../../../protocols/coordinator/index.js';
import type { Outcome, Transaction } from '../../../protocols/recipes/client/client.js';
import { transactTogether } from '../../../protocols/recipes/client/lanes.js';
import { closeMirror, entriesOf, isFilled, openMirror, type Change } from '../../../protocols/recipes/client/mirror.js';
import { clusterMs } from '../../clock/cluster-time-user.js';
import { workerLost } from '../../model/run/run.js';
import { announcementType, decode, shortLeaseType, type Claim } from '../../model/run/records.js';
import { DEFAULT_LEASE_MS } from '../../model/fields.js';
import type { TaskDefinition } from '../../model/task.js';
import { isRemoteWorker } from '../../model/worker-messages.js';
import { lostAttemptOf, observe } from '../../observations.js';
import { crashOf, reportCrash } from '../../rollouts/choice.js';
import { holdIn, releaseHold, withCutOff, type StoredHold } from '../../store/cancellation-hold.js';
import { KEYS, shortLeaseKey, workerKey } from '../../store/keys.js';
import { isUnchanged } from '../../store/operations.js';
import { decodePlaced, moveOn, placeOf, type StoredPlaced } from '../../store/places.js';
import { MIRRORS, type LeaderWith } from '../base-state.js';
import type { DispatcherContext, ReclaimContinuation } from '../messages.js';
import { listingEnd } from '../../store/end-run.js';

interface Absence {
  /** When the dispatcher first noticed that the run's worker was gone (monotonic time). */
  readonly sinceMs: number;
  /** The revision of the watch cache of workers at that time. */
  readonly revision: number;
}

export interface Reclaims {
  /** The runs whose worker is gone, by store key. */
  readonly abandoned: Map<string, Absence>;
  /** The registrations that have ended since the last check, as the worker's store key and session. */
  readonly departures: Set<string>;
  /** The store keys of the runs whose reclaim transaction is in flight. */
  readonly inFlight: Set<string>;
  /** The crashes that have been counted. A worker's death counts once for a version, however many attempts it had. */
  readonly crashes: Set<string>;
}

type State = LeaderWith<{ readonly reclaims: Reclaims }>;

export const SHORT_LEASES_MIRROR = 'short-leases';

export function newReclaims(): Reclaims {
  return { abandoned: new Map(), departures: new Set(), inFlight: new Set(), crashes: new Set() };
}

/** Records ended registrations. If a worker returns and leaves between two checks, its grace period must restart. */
export function noteWorkerChanges({ abandoned, departures }: Reclaims, changes: readonly Change[]): void {
  if (abandoned.size === 0) return;
  for (const { key, before } of changes)
    if (before !== undefined) departures.add(`${key} ${decode(announcementType, before)?.value.session}`);
}

/** Reclaims the runs of workers that are gone. Each run is retried, or fails if it has no attempts left. */
export function reclaimAbandoned(context: DispatcherContext, state: State): void {
  const { abandoned, departures, inFlight, crashes } = state.leadership.reclaims;
  const work = entriesOf(state.store, MIRRORS.work);
  const workers = entriesOf(state.store, MIRRORS.workers);
  const revision = state.store.mirrors.get(MIRRORS.workers)?.revision ?? 0;
  for (const key of abandoned.keys()) if (!work.has(key)) abandoned.delete(key);
  if (abandoned.size === 0) closeMirror(context, state.store, SHORT_LEASES_MIRROR);
  if (abandoned.size === 0 && inFlight.size === 0) crashes.clear();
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
    const absence = abandoned.get(key) ?? { sinceMs: context.nowMs(), revision };
    abandoned.set(key, absence);
    const graceMs = hold === undefined ? Infinity : (state.options.abortGraceMs ?? 0);
    // A worker that has restarted is no longer running its old attempts, so they can be reclaimed immediately.
    const waitMs = session === undefined ? graceMsOf(context, state, task, claim) : 0;
    const isOver = context.nowMs() - absence.sinceMs >= Math.min(graceMs, waitMs);
    if (!isOver || inFlight.has(key)) continue;
    const isStillGone = [isUnchanged(workerKey(claim.worker), workerEntry?.modRevision ?? 0)];
    if (session === undefined) isStillGone.push(hasNotReturned(claim, absence));
    if (placed !== undefined) reclaim(context, state, placed, isStillGone);
    else if (hold !== undefined) release(context, state, hold, isStillGone);
  }
  departures.clear();
}

/** The watch can miss a worker that returns and leaves again, but the record of its new lease stays in the store. */
function hasNotReturned({ worker }: Claim, { revision }: Absence): Compare {
  return { key: shortLeaseKey(worker), target: 'mod', operator: '<', operand: revision + 1 };
}

/** How long an attempt may keep running after its worker's lease has expired. */
function graceMsOf(context: DispatcherContext, state: State, { leaseMs }: TaskDefinition, claim: Claim): number {
  // All attempts of a remote worker stop with its lease, whatever their tasks say.
  if (isRemoteWorker(claim.worker)) return state.options.reapGraceMs;
  if (leaseMs > DEFAULT_LEASE_MS) return leaseMs;
  return Math.max(0, leaseMs - (workerLeaseMs(context, state, claim) ?? -Infinity)) + state.options.reapGraceMs;
}

function reclaim(
  context: DispatcherContext,
  state: State,
  before: StoredPlaced,
  isStillGone: readonly Compare[],
): void {
  const { execution } = before.value;
  const after = workerLost(execution, clusterMs(context, state), context.random('retry-jitter'));
  const transaction = listingEnd(after, moveOn(before, after, 0, [state.leadership.guard, ...isStillGone]));
  const { worker, session } = execution.claim!;
  const message = crashOf(execution);
  const crash = message && { id: [worker, session, message.name, message.outcome.version].join(' '), message };
  send(context, state, transaction, {
    kind: 'reclaim',
    key: placeOf(execution),
    lost: lostAttemptOf(after),
    ...(crash && { crash }),
  });
}

function release(context: DispatcherContext, state: State, hold: StoredHold, isStillGone: readonly Compare[]): void {
  const transaction = releaseHold(withCutOff(hold), false);
  const compare = [...transaction.compare, ...isStillGone];
  send(context, state, { ...transaction, compare }, { kind: 'reclaim', key: hold.key });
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
  { key, lost, crash }: ReclaimContinuation,
  settled: Outcome,
): void {
  leadership.reclaims.inFlight.delete(key);
  // Any failed compare restarts the grace period, because it may mean that the worker has returned.
  if (settled.kind === 'lost') leadership.reclaims.abandoned.delete(key);
  if (settled.kind !== 'done' || lost === undefined) return;
  observe(context, { type: 'execution-taken-back', token: leadership.token, revision: settled.revision, ...lost });
  if (crash === undefined || leadership.reclaims.crashes.has(crash.id)) return;
  leadership.reclaims.crashes.add(crash.id);
  reportCrash(context, crash.message);
}

/*
 * A worker's lease lasts only as long as the shortest `leaseMs` of its tasks. Attempts of other tasks may therefore
 * still be running when the lease expires. The worker stores the lease duration in a permanent key. The dispatcher
 * watches these keys only while a worker is missing.
 */

/** The duration of a missing worker's lease, or undefined until it has been read from the store. */
function workerLeaseMs(context: DispatcherContext, { store }: State, claim: Claim): number | undefined {
  if (!store.mirrors.has(SHORT_LEASES_MIRROR)) openMirror(context, store, SHORT_LEASES_MIRROR, KEYS.shortLeases);
  if (!isFilled(store, SHORT_LEASES_MIRROR)) return undefined;
  const entry = entriesOf(store, SHORT_LEASES_MIRROR).get(shortLeaseKey(claim.worker));
  const lease = entry && decode(shortLeaseType, entry)?.value;
  return lease?.session === claim.session ? lease.ttlMs : DEFAULT_LEASE_MS;
}
