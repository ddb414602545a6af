import { formOf } from '../model/values/opaque.js';
import { jsonLength } from '../model/values/value-types.js';
import { SESSION_LIMITS } from './limits.js';
import type { RemoteProgress, RemoteResult, SessionHandle, WorkerRequest } from './protocol.js';
import { keepAbandoned, timeoutMsOf } from './slow-cluster.js';
import type { RemoteWorker, RemoteWorkerPort } from './state.js';

/** A report waits for the store. A few in flight keep slots from waiting for the previous report. */
const REPORTS_IN_FLIGHT = 8;

/** Sends every request that is due, except for reports. */
export function sendDueRequests(port: RemoteWorkerPort, worker: RemoteWorker, nowMs: number): void {
  const { handle, leaseMs, cursor } = worker;
  if (handle === null) return nowMs >= worker.nextMs ? connect(port, worker) : undefined;
  if (nowMs >= worker.nextMs) {
    worker.nextMs = Infinity;
    send(port, worker, { type: 'heartbeat', ...handle }, timeoutMsOf(worker));
  }
  // Without a lease the worker could not start what it receives.
  if (worker.confirmedMs === -Infinity || countPending(worker, 'poll') > 0) return;
  const { waitMs } = SESSION_LIMITS;
  send(port, worker, { type: 'poll', ...handle, cursor, waitMs }, waitMs + leaseMs);
}

function connect(port: RemoteWorkerPort, worker: RemoteWorker): void {
  const { name, leaseMs, session, settings, failover } = worker;
  worker.nextMs = Infinity;
  worker.hasNewSettings = false;
  // A slow cluster gets more time once the lease has expired, because no attempt is left to save.
  const timeoutMs = timeoutMsOf(worker) * (worker.confirmedMs === -Infinity ? Math.min(1 + failover.failures, 4) : 1);
  if (session === '') return send(port, worker, { type: 'open', name, leaseMs, ...settings }, timeoutMs);
  const attempts = [...worker.attempts.values()].map(({ id }) => id);
  // A worker that receives no responses resumes for ever. Its lease must still end, so that its runs are reassigned.
  const heartbeat = worker.confirmedMs > -Infinity;
  const fields = { session, epoch: ++worker.epoch, attempts, ...(heartbeat && { heartbeat }), ...settings };
  send(port, worker, { type: 'resume', ...fields }, timeoutMs);
}

export function canReport(worker: RemoteWorker): boolean {
  return worker.handle !== null && worker.unsent.size > 0 && countPending(worker, 'report') < REPORTS_IN_FLIGHT;
}

export function sendReport(port: RemoteWorkerPort, worker: RemoteWorker, handle: SessionHandle): void {
  const results: RemoteResult[] = [];
  const progress: RemoteProgress[] = [];
  const workIds: number[] = [];
  let length = 0;
  for (const workId of worker.unsent) {
    if (length >= SESSION_LIMITS.batchLength || results.length + progress.length >= worker.resultsMax) break;
    worker.unsent.delete(workId);
    const attempt = worker.attempts.get(workId);
    if (attempt?.result) {
      const { value = null, types, progress: last = null, error = '', strippedInput } = attempt.result;
      length += formOf(types) === 'json' ? (value as string).length : jsonLength(value);
      length += jsonLength(last) + error.length + (strippedInput === undefined ? 0 : jsonLength(strippedInput));
      results.push(attempt.result);
      workIds.push(workId);
    } else if (attempt?.progress) {
      length += jsonLength(attempt.progress.value);
      progress.push(attempt.progress);
    }
  }
  // A large report may be slow. The heartbeats detect a dead member sooner.
  send(port, worker, { type: 'report', ...handle, results, progress, wantsOutcomes: true }, worker.leaseMs, workIds);
}

export function send(
  port: RemoteWorkerPort,
  worker: RemoteWorker,
  request: WorkerRequest,
  timeoutMs: number,
  workIds: readonly number[] = [],
): void {
  const sentMs = port.nowMs();
  const items = request.type === 'report' ? workIds.length + (request.progress?.length ?? 0) : 0;
  worker.pending.set(++worker.lastId, {
    type: request.type,
    sentMs,
    deadlineMs: sentMs + timeoutMs,
    workIds,
    items,
    ...(request.type === 'call' && { calls: request.calls }),
  });
  port.send(worker.lastId, worker.failover.current, request);
}

/** Ignores the responses to all requests in flight. They belong to an epoch that the next `resume` ends. */
export function disconnect(port: RemoteWorkerPort, worker: RemoteWorker, reconnectInMs: number): void {
  for (const requestId of worker.pending.keys()) port.abandon(requestId);
  keepAbandoned(worker, port.nowMs());
  worker.pending.clear();
  worker.handle = null;
  worker.nextMs = port.nowMs() + reconnectInMs;
}

export function countPending({ pending }: RemoteWorker, type: WorkerRequest['type']): number {
  let count = 0;
  for (const request of pending.values()) if (request.type === type) count++;
  return count;
}
