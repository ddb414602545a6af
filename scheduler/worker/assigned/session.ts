import { sendToCoordinator, transact, type Settled } from '../../../protocols/recipes/client/client.js';
import type { Compare, Operation } from '../../../protocols/coordinator/index.js';
import { readMirror } from '../../../protocols/recipes/client/mirror.js';
import { plainEqual } from '../../../protocols/store/index.js';
import { DEFAULT_LEASE_MS } from '../../model/fields.js';
import type { Offer } from '../../model/routing/offer.js';
import { observe } from '../../observations.js';
import { shortLeaseKey, workerKey } from '../../store/keys.js';
import type { Announcement } from '../../model/run/records.js';
import { dropLease, leaseFor, resumeRenewals, revoke, revokeAll } from '../attempt/leases.js';
import { endExpiredAttempts, isRejoining, resumeAssignments } from './assignments.js';
import { machine } from './reports.js';
import { WORK_MIRROR, type AnnounceContinuation, type RunnerContext, type RunnerState } from './state.js';

/** Ensures that the worker is registered in the store, under a lease with the TTL that its tasks require. */
export function keepSession(context: RunnerContext, state: RunnerState): void {
  if (state.remote !== undefined) return;
  const lease = leaseFor(context, state, state.ttlMs);
  if (lease === undefined || lease.leaseId === state.announcedUnder) return;
  state.announcedUnder = lease.leaseId;
  if (!state.registrationLeases.includes(lease)) state.registrationLeases.push(lease);
  const { session, offer, slots } = state;
  state.announcedOffer = offer;
  const prefetch = state.prefetch.depth;
  const { leaseId } = lease;
  const announcement: Announcement = { session, slots, offer, ...(prefetch > 0 && { prefetch }) };
  const put: Operation = { kind: 'put', key: workerKey(context.node), value: announcement, leaseId };
  const write = {
    compare: [isNotOvertaken(context, state)],
    then: [put, ...recordLease(context, state)],
    else: [],
  };
  transact(context, state.store, write, { kind: 'announce', leaseId, slots, prefetch, offer });
}

/**
 * Records the lease if it is shorter than the default or replaces an earlier one. The record outlives the lease, so the
 * dispatcher can tell how long to wait for a missing worker, and whether the worker has returned in the meantime.
 */
function recordLease({ node }: RunnerContext, state: RunnerState): readonly Operation[] {
  const { session, ttlMs, registrationLeases } = state;
  if (ttlMs >= DEFAULT_LEASE_MS && registrationLeases.length === 1) return [];
  return [{ kind: 'put', key: shortLeaseKey(node), value: { session, ttlMs }, leaseId: '' }];
}

/** Stops a delayed registration write from overwriting a newer registration. That would leave some runs stranded. */
function isNotOvertaken({ node }: RunnerContext, { store, announcedRevision }: RunnerState): Compare {
  const known = Math.max(announcedRevision, store.mirrors.get(WORK_MIRROR)?.revision ?? 0);
  return { key: workerKey(node), target: 'mod', operator: '<', operand: known + 1 };
}

/** Publishes the worker's labels, queues and task types if they have changed. */
export function offerWork(context: RunnerContext, state: RunnerState, offer: Offer): void {
  state.offer = offer;
  if (!plainEqual(offer, state.announcedOffer)) offerSlots(context, state, state.slots);
}

export function announcementSettled(
  context: RunnerContext,
  state: RunnerState,
  { leaseId, slots, prefetch, offer }: AnnounceContinuation,
  settled: Settled,
): void {
  if (settled.kind !== 'failed') state.announcedRevision = Math.max(state.announcedRevision, settled.revision);
  if (settled.kind === 'done') observe(context, { type: 'work-offered', revision: settled.revision });
  if (state.isDraining && slots === 0 && settled.kind === 'done') state.closedRevision ||= settled.revision;
  if (settled.kind === 'done') confirmRegistration(context, state, leaseId, settled.revision);
  if (state.announcedUnder !== leaseId) return;
  // The worker has since sent a newer registration. The response to that write decides whether to retry.
  if (slots !== state.slots || prefetch !== state.prefetch.depth || !plainEqual(offer, state.announcedOffer)) return;
  if (settled.kind === 'done') return revokeLongerLeases(context, state, leaseId);
  state.announcedUnder = '';
  if (settled.kind === 'failed' && settled.error === 'lease-not-found') dropLease(state, leaseId);
  keepSession(context, state);
}

function confirmRegistration(context: RunnerContext, state: RunnerState, leaseId: string, revision: number): void {
  const index = state.registrationLeases.findIndex((lease) => lease.leaseId === leaseId);
  if (index <= 0) return;
  const wasRejoining = isRejoining(state);
  state.registrationLeases.splice(0, index);
  if (!wasRejoining) return;
  state.rejoinedRevision = revision;
  resumeAssignments(context, state);
}

/** The worker's registration has moved to a shorter lease, so its longer leases are no longer needed. */
function revokeLongerLeases(context: RunnerContext, state: RunnerState, leaseId: string): void {
  for (const lease of [...state.leases.values()]) {
    if (lease.leaseId === leaseId || lease.leaseId === '' || lease.ttlMs <= state.ttlMs) continue;
    dropLease(state, lease.leaseId);
    context.cancelTimer(`lease/${lease.ttlMs}`);
    revoke(context, lease.leaseId);
  }
}

/** Called after every lease message. Registers the worker again if its lease has changed. */
export function onLease(context: RunnerContext, state: RunnerState): void {
  for (const { confirmedMs } of state.leases.values()) state.confirmedMs = Math.max(state.confirmedMs, confirmedMs);
  if (![...state.leases.values()].some(({ leaseId }) => leaseId === state.announcedUnder)) state.announcedUnder = '';
  keepSession(context, state);
  endExpiredAttempts(context, state);
}

/**
 * Call when a standalone node gains peers. The worker replaces its long lease with a normal one. No peer can have
 * reclaimed its runs yet.
 */
export function stopBeingSole(context: RunnerContext, state: RunnerState): void {
  if (!state.isSole) return;
  state.isSole = false;
  resumeRenewals(context, state);
  state.confirmedMs = context.nowMs();
  const leasesMs = [...state.attempts.values()].map(({ execution }) => execution.task.leaseMs);
  state.ttlMs = Math.min(DEFAULT_LEASE_MS, ...leasesMs);
  offerSlots(context, state, state.slots);
  machine.endOverdue(context, state);
}

export function offerSlots(context: RunnerContext, state: RunnerState, slots: number): void {
  state.slots = slots;
  if (!state.store.mirrors.has(WORK_MIRROR)) return;
  state.announcedUnder = '';
  keepSession(context, state);
}

/**
 * Publishes a slot count of zero, so that the dispatcher assigns nothing more. Returns true once that count is stored
 * and all earlier assignments have arrived. Call it repeatedly until then.
 */
export function drain(context: RunnerContext, state: RunnerState): boolean {
  if (!state.isDraining) offerSlots(context, state, 0);
  state.isDraining = true;
  const work = state.store.mirrors.get(WORK_MIRROR);
  if (work === undefined) return true;
  if (state.closedRevision === 0) return false;
  if (work.revision >= state.closedRevision) return true;
  // A watch is silent when nothing changes, so only a read can advance the cache's revision.
  if (work.reading === undefined) readMirror(context, state.store, work);
  return false;
}

/** Announces that the worker has stopped, so that its runs can be reclaimed without waiting for its lease to expire. */
export function leave(context: RunnerContext, state: RunnerState): void {
  if (state.announcedUnder === '') return;
  const announcement: Announcement = { session: '', slots: 0 };
  const put: Operation = { kind: 'put', key: workerKey(context.node), value: announcement, leaseId: '' };
  const requestId = `${context.uniqueId()}#1`;
  sendToCoordinator(context, { type: 'txn', requestId, compare: [], then: [put], else: [] });
  revokeAll(context, state);
}
