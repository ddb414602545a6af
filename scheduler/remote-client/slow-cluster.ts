import type { WorkerResponse } from './protocol.js';
import type { PendingRequest, RemoteWorker } from './state.js';

/*
 * A slow cluster looks like a dead member until a response arrives. Resuming elsewhere only adds to its load. So a late
 * response still renews the lease, and makes the worker wait longer next time.
 */

/** A heartbeat is sent after a third of the lease. The usual timeout leaves time to try two more members. */
export function timeoutMsOf({ leaseMs, latencyMs }: RemoteWorker): number {
  return Math.min(Math.max(leaseMs / 5, 3 * latencyMs), leaseMs * 0.4);
}

function isForLease({ type }: PendingRequest): boolean {
  return type === 'heartbeat' || type === 'resume' || type === 'open';
}

/** Call before the requests in flight are forgotten. */
export function keepAbandoned({ pending, abandoned, session, leaseMs }: RemoteWorker, nowMs: number): void {
  for (const [requestId, { sentMs }] of abandoned) if (nowMs - sentMs >= leaseMs) abandoned.delete(requestId);
  for (const [requestId, request] of pending)
    if (isForLease(request)) abandoned.set(requestId, { session, sentMs: request.sentMs });
}

/** Call with each response of a member, while its request is still listed. */
export function noteResponse(worker: RemoteWorker, requestId: number, response: WorkerResponse, nowMs: number): void {
  const request = worker.pending.get(requestId);
  const late = worker.abandoned.get(requestId);
  worker.abandoned.delete(requestId);
  const sentMs = request !== undefined && isForLease(request) ? request.sentMs : late?.sentMs;
  // A member that cannot reach the store is slow to say so, although other members may be fast.
  if (sentMs === undefined || (response.type === 'refused' && response.code !== 'moved')) return;
  worker.latencyMs = Math.max(nowMs - sentMs, worker.latencyMs / 2);
  for (const other of worker.pending.values())
    other.deadlineMs = Math.max(other.deadlineMs, other.sentMs + timeoutMsOf(worker));
  const isRenewed = response.type === 'renewed' || (response.type === 'session' && response.isRenewed === true);
  if (isRenewed && late?.session === worker.session && worker.confirmedMs > -Infinity)
    worker.confirmedMs = Math.max(worker.confirmedMs, sentMs);
}
