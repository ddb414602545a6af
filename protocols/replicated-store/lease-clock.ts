import { assert } from '../../runtime/assert.js';
import {
  awaitNextCheckpoint,
  dueLeases,
  isCheckpointDue,
  leaseClockMs,
  rearm,
  rearmCheckpoint,
  setDeadline,
  timeLeftMs,
  timesLeft,
  timesToNote,
  type LeaseCheckpoint,
} from '../store/index.js';
import { propose, query } from './raft-requests.js';
import type { Lessor, LessorContext, LessorContinuation } from './lessor.js';
import type { LessorObservation } from '../../runtime/observations/replicated-lease.js';

const AGAIN_AFTER_MS = 100;
const PROMOTION_TIMER = 'promotion';
const EXPIRY_AGAIN_TIMER = 'expiry-again';

/*
 * The lease lifecycle, as in etcd's lessor (server/lease/lessor.go). Leases expire through log entries, so all replicas
 * agree on each expiry. Only the primary lessor, on the Raft leader's node, tracks deadlines and proposes expiries. The
 * primary periodically writes the remaining TTLs to the log, so that the next primary can resume from those values.
 */

export function handleStatus(
  context: LessorContext,
  lessor: Lessor,
  status: Pick<Lessor, 'role' | 'term' | 'leader'>,
): void {
  const { role, term, leader } = status;
  if (lessor.office !== 'none' && (role !== 'leader' || term !== lessor.term)) demote(context, lessor);
  Object.assign(lessor, { role, term, leader });
  if (role === 'leader' && lessor.office === 'none') awaitPromotion(context, lessor);
}

/**
 * Starts promoting the lessor after this node has become the Raft leader. The lessor becomes primary once all entries
 * of earlier terms are applied.
 */
function awaitPromotion(context: LessorContext, lessor: Lessor): void {
  lessor.office = 'awaiting';
  query(context, lessor, { kind: 'revision' }, { for: 'promotion', term: lessor.term });
}

/**
 * Schedules another attempt to become the primary lessor, if Raft could not confirm this node's leadership but the node
 * has not stepped down.
 */
export function promotionFailed(context: LessorContext, lessor: Lessor, term: number): void {
  if (lessor.office !== 'awaiting' || lessor.term !== term) return;
  context.setTimer(PROMOTION_TIMER, AGAIN_AFTER_MS, { type: 'promotion-due' });
}

export function promotionDue(context: LessorContext, lessor: Lessor): void {
  if (lessor.office === 'awaiting') awaitPromotion(context, lessor);
}

/**
 * Makes the lessor primary now that Raft has confirmed leadership in `term`. Every entry from an earlier primary has
 * either been applied or will never commit, so no such entry can conflict with this primary's deadlines. Each lease
 * gets its checkpointed TTL plus `extendMs`.
 */
export function promote(context: LessorContext, lessor: Lessor, term: number): void {
  if (lessor.office !== 'awaiting' || lessor.term !== term) return;
  assert(
    lessor.role === 'leader' && lessor.deadlines.size === 0,
    'a node being promoted must be the leader and have no deadlines',
  );
  lessor.office = 'primary';
  const { extendMs, checkpointEveryMs } = lessor.options;
  for (const [leaseId, lease] of lessor.store.leases) {
    lease.notesUnderWay = 0;
    setDeadline(context, lessor, leaseId, lease.remainingMs + extendMs);
  }
  const leases = timesLeft(context, lessor).map(({ leaseId, leftMs }) => ({ leaseId, remainingMs: leftMs }));
  const taken = { term, logIndex: lessor.applied, leases, extendedMs: extendMs, checkpointEveryMs };
  observe(context, { type: 'primary-promoted', ...taken, atMs: context.nowMs() });
}

/** Drops all deadlines because this node is no longer the leader. */
function demote(context: LessorContext, lessor: Lessor): void {
  if (lessor.office === 'primary') observe(context, { type: 'primary-demoted', term: lessor.term });
  lessor.office = 'none';
  lessor.ending.clear();
  lessor.deadlines.clear();
  lessor.ringsAtMs = undefined;
  lessor.checkpointAtMs = undefined;
  for (const timer of ['expiry', 'checkpoint', PROMOTION_TIMER, EXPIRY_AGAIN_TIMER]) context.cancelTimer(timer);
}

/** Sets a lease's remaining time, if this node is the primary. */
export function setTimeLeft(context: LessorContext, lessor: Lessor, leaseId: string, remainingMs: number): void {
  if (lessor.office === 'primary') setDeadline(context, lessor, leaseId, remainingMs);
}

/**
 * Like `setTimeLeft`, but never shortens a lease. A lease can have more time left if it was extended when this node
 * became primary.
 */
export function extendToAtLeast(context: LessorContext, lessor: Lessor, leaseId: string, remainingMs: number): void {
  if ((timeLeftMs(context, lessor, leaseId) ?? 0) <= remainingMs) setTimeLeft(context, lessor, leaseId, remainingMs);
}

/**
 * Stops a lease's countdown, and returns false if the lease has none. Only this primary knows about the pin, so the
 * lease expires as usual after a restart or a leader change.
 */
export function pinLease(context: LessorContext, lessor: Lessor, leaseId: string): boolean {
  if (!lessor.deadlines.has(leaseId)) return false;
  lessor.deadlines.set(leaseId, Infinity);
  rearm(context, lessor);
  return true;
}

/** If the lease is pinned, restarts its countdown from the full TTL. */
export function unpinLease(context: LessorContext, lessor: Lessor, leaseId: string): void {
  const lease = lessor.deadlines.get(leaseId) === Infinity ? lessor.store.leases.get(leaseId) : undefined;
  if (lease !== undefined) setDeadline(context, lessor, leaseId, lease.ttlMs);
}

/**
 * Proposes any TTL checkpoints and lease expiries that are due. Call this before every request, so that an overdue
 * expiry precedes the request in the log.
 */
export function processDueLeases(context: LessorContext, lessor: Lessor): void {
  if (lessor.office !== 'primary') return;
  if (isCheckpointDue(context, lessor)) {
    for (const leases of timesToNote(context, lessor, lessor.options.checkpointEveryMs / 2)) {
      checkpointTimes(context, lessor, leases);
    }
    awaitNextCheckpoint(context, lessor);
  }
  const due = dueLeases(context, lessor);
  if (due === undefined) return;
  for (const leaseId of due) proposeExpiry(context, lessor, leaseId);
  rearm(context, lessor);
}

/** Handles the timer for the earliest lease deadline. Re-arms the timer if it fired early or the lease was renewed. */
export function onDeadlineTimer(context: LessorContext, lessor: Lessor): void {
  processDueLeases(context, lessor);
  if (lessor.office === 'primary') rearm(context, lessor);
}

export function onCheckpointTimer(context: LessorContext, lessor: Lessor): void {
  processDueLeases(context, lessor);
  if (lessor.office === 'primary') rearmCheckpoint(context, lessor);
}

/**
 * Proposes a lease's expiry. The lease then has no deadline and cannot be renewed, since the proposal may commit at any
 * time.
 */
function proposeExpiry(context: LessorContext, lessor: Lessor, leaseId: string): void {
  const { term } = lessor;
  const proposalId = lessor.ending.get(leaseId) ?? context.uniqueId();
  lessor.ending.set(leaseId, proposalId);
  lessor.deadlines.delete(leaseId);
  observe(context, { type: 'lease-due', term, leaseId, atMs: leaseClockMs(context) });
  const continuation = { for: 'expiry', leaseId, proposalId, term } as const;
  propose(context, lessor, proposalId, { kind: 'lease-expire', leaseId }, continuation, { direct: true });
}

/** Retries the pending expiries with their original request ids. */
export function retryExpiries(context: LessorContext, lessor: Lessor): void {
  if (lessor.office !== 'primary') return;
  for (const leaseId of lessor.ending.keys()) proposeExpiry(context, lessor, leaseId);
}

export function expiryFailed(context: LessorContext, lessor: Lessor, leaseId: string, term: number): void {
  if (lessor.office !== 'primary' || lessor.term !== term || !lessor.ending.has(leaseId)) return;
  context.setTimer(EXPIRY_AGAIN_TIMER, AGAIN_AFTER_MS, { type: 'expiry-again' });
}

/** Proposes a checkpoint of remaining TTLs, skipping leases whose previous checkpoint is still in flight. */
function checkpointTimes(context: LessorContext, lessor: Lessor, times: LeaseCheckpoint['leases']): void {
  const leases = times.filter(({ leaseId }) => lessor.store.leases.get(leaseId)?.notesUnderWay === 0);
  for (const { leaseId } of leases) countCheckpoints(lessor, leaseId, 1);
  proposeCheckpoint(context, lessor, leases);
}

function proposeCheckpoint(context: LessorContext, lessor: Lessor, leases: LeaseCheckpoint['leases']): void {
  if (leases.length === 0) return;
  const { term } = lessor;
  observe(context, { type: 'leases-noted', term, leases, atMs: context.nowMs() });
  const continuation = { for: 'note', leaseIds: leases.map(({ leaseId }) => leaseId), term } as const;
  propose(context, lessor, context.uniqueId(), { kind: 'lease-checkpoint', leases }, continuation, { direct: true });
}

/**
 * Handles a checkpoint proposal that timed out and may or may not commit. Proposes the current remaining TTLs of the
 * same leases. The new entry follows the old one in the log, so once the new entry is applied, the old one no longer
 * matters.
 */
export function replaceTimedOutCheckpoint(
  context: LessorContext,
  lessor: Lessor,
  { leaseIds, term }: Extract<LessorContinuation, { for: 'note' }>,
): void {
  if (lessor.office !== 'primary' || lessor.term !== term) return;
  const leases = leaseIds.map((leaseId) => ({ leaseId, remainingMs: timeLeftMs(context, lessor, leaseId) ?? 0 }));
  // Skip overdue leases, because they are about to be expired.
  proposeCheckpoint(
    context,
    lessor,
    leases.filter(({ remainingMs }) => remainingMs > 0),
  );
}

/** Records that a checkpoint was applied or never will be. */
export function finishCheckpoint(lessor: Lessor, leaseIds: readonly string[], term: number): void {
  if (lessor.office !== 'primary' || lessor.term !== term) return;
  for (const leaseId of leaseIds) countCheckpoints(lessor, leaseId, -1);
}

function countCheckpoints({ store }: Lessor, leaseId: string, by: number): void {
  const lease = store.leases.get(leaseId);
  if (lease !== undefined) lease.notesUnderWay += by;
}

export function observe(context: LessorContext, observation: LessorObservation): void {
  context.observe(observation);
}
