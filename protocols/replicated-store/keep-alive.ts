import { timeLeftMs } from '../store/index.js';
import { propose, query } from './raft-requests.js';
import type { KeepAlive, Lessor, LessorContext } from './lessor.js';
import { extendToAtLeast, setTimeLeft, processDueLeases, observe } from './lease-clock.js';

/** Callbacks that send the result of a keep-alive to the lease's holder. */
export interface KeepAliveReplies {
  /** The lease is valid for at least `ttlMs` from when the keep-alive was sent. */
  kept(context: LessorContext, asked: KeepAliveRequest, ttlMs: number): void;
  /** The lease has ended or never existed. */
  gone(context: LessorContext, asked: KeepAliveRequest): void;
  /**
   * This node is not the primary, the node that tracks lease deadlines. The lease holder should ask the Raft leader.
   */
  elsewhere(context: LessorContext, lessor: Lessor, asked: KeepAliveRequest): void;
}

type KeepAliveRequest = Pick<KeepAlive, 'replyTo' | 'leaseId' | 'attempt'>;

/**
 * Renews a lease. Only the primary (the lease manager on the Raft leader) can do this, and the renewal must survive a
 * leader change. So the primary confirms its leadership with a Raft read before it replies. Any later leader then
 * starts its countdown after the request arrived.
 *
 * A new leader counts down from the remaining TTL that was last written to the log. If that value is below the full
 * TTL, the primary writes the full TTL to the log instead of doing the read.
 */
export function keepAlive(
  context: LessorContext,
  lessor: Lessor,
  asked: KeepAliveRequest,
  holder: KeepAliveReplies,
): void {
  const { leaseId } = asked;
  if (lessor.role !== 'leader') return holder.elsewhere(context, lessor, asked);
  processDueLeases(context, lessor);
  const { term } = lessor;
  const continuation: KeepAlive = { for: 'keep-alive', ...asked, term, sinceMs: context.nowMs() };
  if (lessor.ending.has(leaseId)) {
    // This node has already proposed that the lease expire, and cannot withdraw the proposal. To find out whether the
    // expiry committed, propose a checkpoint after it and reply once the checkpoint is applied.
    return checkpointFullTtl(context, lessor, continuation);
  }
  const lease = lessor.store.leases.get(leaseId);
  // Keep the lease from expiring while the Raft request is pending.
  if (lease !== undefined) extendToAtLeast(context, lessor, leaseId, lease.ttlMs);
  if (hasShortCheckpoint(lessor, leaseId)) checkpointFullTtl(context, lessor, continuation);
  else query(context, lessor, { kind: 'revision' }, continuation);
}

/**
 * Whether the log may hold a checkpoint with less than this lease's full TTL. The next leader would count down from
 * that value.
 */
function hasShortCheckpoint({ office: role, store }: Lessor, leaseId: string): boolean {
  const lease = store.leases.get(leaseId);
  if (role !== 'primary' || lease === undefined) return false;
  return lease.remainingMs < lease.ttlMs || lease.notesUnderWay > 0;
}

function checkpointFullTtl(context: LessorContext, lessor: Lessor, continuation: KeepAlive): void {
  const { leaseId } = continuation;
  const remainingMs = lessor.store.leases.get(leaseId)?.ttlMs ?? 0;
  const note = { kind: 'lease-checkpoint', leases: [{ leaseId, remainingMs }] } as const;
  propose(context, lessor, context.uniqueId(), note, continuation, { direct: true });
}

/**
 * Continues a keep-alive after Raft has confirmed this node's leadership. `isCheckpointed` is true if the confirmation
 * was an applied checkpoint, and false if it was a read.
 */
export function afterKeepAlive(
  context: LessorContext,
  lessor: Lessor,
  continuation: KeepAlive,
  isCheckpointed: boolean,
  holder: KeepAliveReplies,
): void {
  const { leaseId, term, sinceMs } = continuation;
  if (lessor.office !== 'primary' || lessor.term !== term) return holder.elsewhere(context, lessor, continuation);
  // After a pause, Raft's response can be handled before the overdue expiry timer.
  if (timeLeftMs(context, lessor, leaseId) === 0) processDueLeases(context, lessor);
  // The lease is about to expire, but the expiry has not been applied yet. Send no reply; the lease holder will retry.
  if (lessor.ending.has(leaseId)) return;
  const lease = lessor.store.leases.get(leaseId);
  if (lease === undefined) return holder.gone(context, continuation);
  const { ttlMs } = lease;
  const leftMs = timeLeftMs(context, lessor, leaseId) ?? 0;
  // `wasGiven` is true if the deadline is already a full TTL after the keep-alive arrived. It can be false if this node
  // was not yet tracking deadlines when the request arrived. The log may then hold a shorter remaining TTL, which must
  // be overwritten before the reply is sent.
  const wasGiven = context.nowMs() + leftMs >= sinceMs + ttlMs;
  if (!(isCheckpointed && wasGiven) && hasShortCheckpoint(lessor, leaseId)) {
    if (!wasGiven) extendToAtLeast(context, lessor, leaseId, ttlMs);
    return checkpointFullTtl(context, lessor, continuation);
  }
  setTimeLeft(context, lessor, leaseId, ttlMs);
  const place = { term, logIndex: lessor.applied };
  observe(context, { type: 'lease-kept-alive', ...place, leaseId, ttlMs, leftMs, sinceMs, atMs: context.nowMs() });
  holder.kept(context, continuation, ttlMs);
}
