import type { Plain } from '../../runtime/schema/data.js';
import type { AttemptResult } from '../model/executors/work.js';
import { storedValue, type ValueTypes } from '../model/values/value-types.js';
import type { WorkerResponse, WorkerSettings } from './protocol.js';
import { canReport, disconnect, send, sendDueRequests, sendReport } from './requests.js';
import { handleResponse, loseLease, requestFailed } from './responses.js';
import { noteResponse, timeoutMsOf } from './slow-cluster.js';
import type { RemoteWorker, RemoteWorkerPort } from './state.js';
import { handleUndelivered, type Undelivered } from './undelivered.js';
import type { JournalCall } from '../model/durable/protocol.js';
import { addCall, canCall, dropCalls, sendCalls } from './calls.js';

/*
 * The inputs of a remote worker's state machine. The worker recovers from every failure in the same way: it ignores all
 * requests in flight, and resumes its session at the next address with a higher epoch.
 */

/** Call once to connect, and then whenever the port's timer fires. */
export function wakeWorker(port: RemoteWorkerPort, worker: RemoteWorker): void {
  worker.timerMs = Infinity;
  checkLease(port, worker);
  const nowMs = port.nowMs();
  const late = [...worker.pending.values()].find(({ deadlineMs }) => deadlineMs <= nowMs);
  if (late?.type === 'close') return endClosing(port, worker);
  if (late !== undefined) {
    const message = `no response to the "${late.type}" request after ${Math.round(nowMs - late.sentMs)} ms`;
    requestFailed(port, worker, 'unavailable', message);
  }
  while (worker.handle !== null && canCall(worker)) sendCalls(port, worker, worker.handle);
  while (worker.handle !== null && canReport(worker)) sendReport(port, worker, worker.handle);
  proceed(port, worker);
}

export function receiveResponse(
  port: RemoteWorkerPort,
  worker: RemoteWorker,
  requestId: number,
  response: WorkerResponse | Undelivered,
): void {
  // The process may have been paused, so that this response is handled before an overdue timer.
  checkLease(port, worker);
  if (response.type !== 'undelivered') noteResponse(worker, requestId, response, port.nowMs());
  const request = worker.pending.get(requestId);
  worker.pending.delete(requestId);
  if (request?.type === 'close') return endClosing(port, worker);
  if (request !== undefined) {
    if (response.type === 'undelivered') handleUndelivered(port, worker, request, response);
    else handleResponse(port, worker, request, response);
  }
  proceed(port, worker);
}

export function finishWork(port: RemoteWorkerPort, worker: RemoteWorker, workId: number, result: AttemptResult): void {
  const attempt = worker.attempts.get(workId);
  if (attempt === undefined || attempt.result !== null) return;
  const { stalledMs = 0, amendment, ...rest } = result;
  const fields = amendment === undefined ? rest : { ...rest, value: amendment };
  // A failure after the timeout counts as a timeout. Only the worker knows how long the attempt ran.
  const hasTimedOut = !result.ok && result.outcome === undefined && port.nowMs() - stalledMs >= attempt.timeoutAtMs;
  attempt.result = { ...attempt.id, ...fields, ...(hasTimedOut && { outcome: 'timed-out', mayHaveHappened: true }) };
  worker.unsent.add(workId);
  dropCalls(worker, attempt);
  setTimer(port, worker);
}

/** Makes a call for a running attempt of a durable run. The port gets one reply, unless the attempt ends first. */
export function callJournal(port: RemoteWorkerPort, worker: RemoteWorker, workId: number, call: JournalCall): void {
  const attempt = worker.attempts.get(workId);
  if (attempt === undefined || attempt.result !== null) return;
  addCall(worker, attempt, call);
  setTimer(port, worker);
}

/** Only the latest progress of an attempt is sent. */
export function reportProgress(
  port: RemoteWorkerPort,
  worker: RemoteWorker,
  workId: number,
  value: Plain,
  types?: ValueTypes,
): void {
  const attempt = worker.attempts.get(workId);
  if (attempt === undefined || attempt.result !== null) return;
  attempt.progress = { ...attempt.id, sequence: (attempt.progress?.sequence ?? 0) + 1, ...storedValue(value, types) };
  worker.unsent.add(workId);
  setTimer(port, worker);
}

/** Changes the slots or the offer. Running attempts continue. With 0 slots, the worker drains and emits `drained`. */
export function configureWorker(port: RemoteWorkerPort, worker: RemoteWorker, settings: WorkerSettings): void {
  worker.settings = settings;
  worker.hasNewSettings = true;
  if (worker.phase === 'drained') worker.phase = 'working';
  proceed(port, worker);
}

/** Cancels the running attempts and ends the session. Emits `closed`, even if no member responds. */
export function closeWorker(port: RemoteWorkerPort, worker: RemoteWorker): void {
  if (isClosing(worker)) return;
  const { handle } = worker;
  worker.phase = 'closing';
  loseLease(port, worker, 'the worker was stopped');
  disconnect(port, worker, Infinity);
  if (handle === null) return endClosing(port, worker);
  send(port, worker, { type: 'close', ...handle }, timeoutMsOf(worker));
  setTimer(port, worker);
}

function isClosing({ phase }: RemoteWorker): boolean {
  return phase === 'closing' || phase === 'closed';
}

function endClosing(port: RemoteWorkerPort, worker: RemoteWorker): void {
  disconnect(port, worker, Infinity);
  worker.phase = 'closed';
  port.emit({ type: 'closed' });
}

function checkLease(port: RemoteWorkerPort, worker: RemoteWorker): void {
  const { confirmedMs, leaseMs } = worker;
  const silentMs = port.nowMs() - confirmedMs;
  if (confirmedMs === -Infinity || silentMs < leaseMs) return;
  const reason = `the worker lost its lease: no heartbeat was acknowledged for ${Math.round(silentMs)} ms, and its lease is ${leaseMs} ms`;
  loseLease(port, worker, reason);
  // The session may still be alive in the store. Resuming it then saves the results that are not stored yet.
  if (worker.handle !== null) requestFailed(port, worker, 'unavailable', reason);
}

function proceed(port: RemoteWorkerPort, worker: RemoteWorker): void {
  if (!isClosing(worker)) {
    if (worker.hasNewSettings && worker.handle !== null) disconnect(port, worker, 0);
    sendDueRequests(port, worker, port.nowMs());
    if (worker.phase === 'working' && isDrained(worker)) {
      worker.phase = 'drained';
      port.emit({ type: 'drained' });
    }
  }
  setTimer(port, worker);
}

function isDrained({ settings, attempts, session, handle }: RemoteWorker): boolean {
  return settings.slots === 0 && attempts.size === 0 && (handle !== null || session === '');
}

/** Results wait for the timer, so that those of one event loop turn share a report. */
function setTimer(port: RemoteWorkerPort, worker: RemoteWorker): void {
  const nowMs = port.nowMs();
  let atMs = canReport(worker) || canCall(worker) ? nowMs : worker.nextMs;
  if (worker.confirmedMs > -Infinity) atMs = Math.min(atMs, worker.confirmedMs + worker.leaseMs);
  for (const { deadlineMs } of worker.pending.values()) atMs = Math.min(atMs, deadlineMs);
  if (atMs >= worker.timerMs) return;
  worker.timerMs = atMs;
  port.setTimer(Math.max(0, Math.ceil(atMs - nowMs)));
}
