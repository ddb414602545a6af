import { PERMANENT_FAILURE } from '../model/retry/failure-classes.js';
import { failOver } from './failover.js';
import { SESSION_LIMITS } from './limits.js';
import type { RefusalCode, WorkerCommand, WorkerResponse } from './protocol.js';
import { disconnect } from './requests.js';
import { timeoutMsOf } from './slow-cluster.js';
import type { HeldAttempt, PendingRequest, RemoteWorker, RemoteWorkerPort } from './state.js';
import { callsRefused, dropCalls, takeReply } from './calls.js';

export function handleResponse(
  port: RemoteWorkerPort,
  worker: RemoteWorker,
  request: PendingRequest,
  response: WorkerResponse,
): void {
  switch (response.type) {
    case 'session':
      return connected(port, worker, request, response);
    case 'renewed':
      confirm(worker, request);
      if (response.isPolling) return;
      for (const poll of worker.pending.values()) {
        if (poll.type === 'poll') poll.deadlineMs = Math.min(poll.deadlineMs, port.nowMs() + timeoutMsOf(worker));
      }
      return;
    case 'commands':
      worker.cursor = response.cursor;
      for (const command of response.commands) obey(port, worker, command);
      return;
    case 'reported':
      for (const workId of request.workIds) worker.attempts.delete(workId);
      if (worker.unsent.size === 0) worker.resultsMax = SESSION_LIMITS.batchItems;
      if (response.stored.length > 0) port.emit({ type: 'stored', results: response.stored });
      return;
    case 'refused':
      if (request.type === 'report' && response.code === 'invalid')
        return reportRefused(worker, request, response.message);
      if (request.calls !== undefined && response.code === 'invalid')
        return callsRefused(port, worker, request.calls, response.message);
      return requestFailed(port, worker, response.code, response.message);
    case 'called':
      if (worker.unsent.size + worker.unsentCalls.size === 0) worker.resultsMax = SESSION_LIMITS.batchItems;
      return;
    case 'closed':
      return;
  }
}

function connected(
  port: RemoteWorkerPort,
  worker: RemoteWorker,
  request: PendingRequest,
  { session, epoch, member, isRenewed }: Extract<WorkerResponse, { type: 'session' }>,
): void {
  worker.handle = { session, epoch, member };
  worker.session = session;
  worker.epoch = epoch;
  worker.cursor = 0;
  if (request.type === 'open' || isRenewed === true) confirm(worker, request);
  else worker.nextMs = -Infinity;
  // The previous member may have stopped before it stored what it had received.
  for (const { workId, result, progress } of worker.attempts.values()) {
    if (result !== null || progress !== null) worker.unsent.add(workId);
  }
  for (const key of worker.calls.keys()) worker.unsentCalls.add(key);
  port.emit({ type: 'connected', ...worker.handle });
}

/** The store starts counting after the request was sent, so the lease always expires on the worker first. */
function confirm(worker: RemoteWorker, { sentMs }: PendingRequest): void {
  worker.confirmedMs = sentMs;
  worker.nextMs = sentMs + worker.leaseMs / 3;
  worker.failover.failures = 0;
}

function obey(port: RemoteWorkerPort, worker: RemoteWorker, command: WorkerCommand): void {
  if (command.kind === 'reply') return takeReply(port, worker, command.reply);
  if (command.kind === 'start') {
    const { executionId, fencingToken, timeoutMs } = command.work;
    const timeoutAtMs = port.nowMs() + timeoutMs;
    const workId = ++worker.lastId;
    worker.attempts.set(workId, {
      id: { executionId, fencingToken },
      workId,
      timeoutAtMs,
      result: null,
      progress: null,
    });
    const { details, options, isInSaga, isFinal, graphId, defaults, keepsEffects } = command;
    let { work } = command;
    if (isInSaga === true) work = { ...work, isInSaga };
    if (isFinal === true) work = { ...work, isFinal };
    if (graphId !== undefined) work = { ...work, graphId };
    if (defaults !== undefined) work = { ...work, defaults };
    if (keepsEffects === true && work.failure) work = { ...work, failure: { ...work.failure, keepsEffects } };
    return port.startWork(
      workId,
      details && options ? { details, options, ...work } : { ...work, ...(details && { details }) },
    );
  }
  for (const attempt of worker.attempts.values()) {
    const { id, workId, result } = attempt;
    if (id.fencingToken !== command.fencingToken || id.executionId !== command.executionId || result !== null) continue;
    if (command.kind === 'abort') port.abortWork(workId);
    else cancel(port, worker, attempt, 'timed-out', 'the attempt timed out, or the run no longer belongs to it');
  }
}

/** Stops an attempt. The attempt gets a result, because a member would start it again if the worker forgot it. */
function cancel(
  port: RemoteWorkerPort,
  worker: RemoteWorker,
  attempt: HeldAttempt,
  outcome: 'timed-out' | 'lost',
  error: string,
): void {
  port.cancelWork(attempt.workId, error);
  dropCalls(worker, attempt);
  attempt.result = { ...attempt.id, ok: false, error, outcome };
  worker.unsent.add(attempt.workId);
}

/** Stops all running attempts, because the dispatcher may assign their runs to other workers. */
export function loseLease(port: RemoteWorkerPort, worker: RemoteWorker, reason: string): void {
  worker.confirmedMs = -Infinity;
  for (const attempt of worker.attempts.values()) {
    if (attempt.result === null) cancel(port, worker, attempt, 'lost', reason);
  }
}

export function requestFailed(port: RemoteWorkerPort, worker: RemoteWorker, code: RefusalCode, message: string): void {
  port.emit({ type: 'disconnected', address: worker.failover.current, code, message });
  if (code === 'ended') {
    loseLease(port, worker, message);
    worker.session = '';
    worker.attempts.clear();
    worker.unsent.clear();
  }
  disconnect(port, worker, failOver(worker.failover, port.random()));
}

/** Sends the results one at a time, and replaces the one that is refused. Running its work again would not help. */
function reportRefused(worker: RemoteWorker, { workIds, items }: PendingRequest, message: string): void {
  worker.resultsMax = 1;
  for (const workId of workIds) {
    const attempt = worker.attempts.get(workId);
    if (attempt === undefined) continue;
    const error = `the cluster refused the attempt's result: ${message}`;
    if (items === 1) attempt.result = { ...attempt.id, ok: false, error, classes: [PERMANENT_FAILURE] };
    worker.unsent.add(workId);
  }
}
