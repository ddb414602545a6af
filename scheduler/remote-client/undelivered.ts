import { skipBusyAddresses } from './failover.js';
import { handleResponse, requestFailed } from './responses.js';
import type { HeldAttempt, PendingRequest, RemoteWorker, RemoteWorkerPort } from './state.js';

/** A request got no verdict: the network failed, a proxy responded, or a member asked the worker to wait. */
export interface Undelivered {
  readonly type: 'undelivered';
  readonly message: string;
  /** Set if a proxy refused the request for its size. */
  readonly isTooLarge?: boolean | undefined;
  readonly retryAfterMs?: number | undefined;
}

/** A value counts as too large for a proxy once the proxy has refused it this many times, when it was sent alone. */
export const TOO_LARGE_TRIES = 4;

export function handleUndelivered(
  port: RemoteWorkerPort,
  worker: RemoteWorker,
  request: PendingRequest,
  { message, isTooLarge, retryAfterMs }: Undelivered,
): void {
  if (isTooLarge === true && sendLess(port, worker, request, message)) return;
  const { failover, confirmedMs, leaseMs, attempts } = worker;
  const nowMs = port.nowMs();
  if (retryAfterMs !== undefined) {
    // Waiting until the lease ends would abort the running attempts.
    const maxMs = attempts.size > 0 && confirmedMs > -Infinity ? (confirmedMs + leaseMs - nowMs) / 2 : Infinity;
    failover.notBeforeMs[failover.current] = nowMs + Math.min(retryAfterMs, maxMs);
  }
  requestFailed(port, worker, 'unavailable', message);
  worker.nextMs = Math.max(worker.nextMs, nowMs + skipBusyAddresses(failover, nowMs));
}

/** Splits a batch, or gives up on its only value. Returns false if the request should be sent again as it is. */
function sendLess(port: RemoteWorkerPort, worker: RemoteWorker, request: PendingRequest, message: string): boolean {
  const { type, workIds, calls = [], items } = request;
  if (type !== 'report' && type !== 'call') return false;
  const isSender = ({ workId, id }: HeldAttempt): boolean =>
    workId === workIds[0] || id.fencingToken === calls[0]?.fencingToken;
  const attempt = items + calls.length === 1 ? [...worker.attempts.values()].find(isSender) : undefined;
  if (attempt !== undefined) {
    attempt.tooLargeCount = ((attempt.tooLargeCount ?? 0) + 1) % TOO_LARGE_TRIES;
    if (attempt.tooLargeCount > 0) return false;
  }
  if (type === 'report' && attempt?.result?.strippedInput !== undefined) {
    const { strippedInput: _left, ...outcome } = attempt.result;
    attempt.result = outcome;
    worker.unsent.add(attempt.workId);
  } else if (type === 'report' && attempt?.result?.ok === true) {
    // The handler has succeeded, so its run must too.
    attempt.result = { ...attempt.id, ok: true, value: { notKept: message } };
    worker.unsent.add(attempt.workId);
  } else handleResponse(port, worker, request, { type: 'refused', code: 'invalid', message });
  return true;
}
