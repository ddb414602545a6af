import type { JournalCall, JournalReply } from '../model/durable/protocol.js';
import { jsonLength } from '../model/values/value-types.js';
import { SESSION_LIMITS } from './limits.js';
import type { SessionHandle } from './protocol.js';
import { countPending, send } from './requests.js';
import type { HeldAttempt, RemoteWorker, RemoteWorkerPort } from './state.js';

/* The worker keeps each call of a durable attempt until it has the reply, and repeats it after every resume. */

const REQUESTS_IN_FLIGHT = 4;

function callKey({ fencingToken, callId }: JournalCall | JournalReply): string {
  return `${fencingToken} ${callId}`;
}

export function addCall(worker: RemoteWorker, attempt: HeldAttempt, call: JournalCall): void {
  const key = callKey(call);
  const keys = (attempt.callKeys ??= new Set());
  // The member never replies to an `inbox` call that a later one has replaced.
  for (const earlier of call.kind === 'inbox' ? keys : []) {
    if (worker.calls.get(earlier)?.call.kind !== 'inbox') continue;
    keys.delete(earlier);
    forget(worker, earlier);
  }
  keys.add(key);
  worker.calls.set(key, { workId: attempt.workId, call });
  worker.unsentCalls.add(key);
}

export function dropCalls(worker: RemoteWorker, { callKeys }: HeldAttempt): void {
  if (callKeys !== undefined) for (const key of callKeys) forget(worker, key);
}

function forget({ calls, unsentCalls }: RemoteWorker, key: string): void {
  calls.delete(key);
  unsentCalls.delete(key);
}

export function canCall(worker: RemoteWorker): boolean {
  return worker.handle !== null && worker.unsentCalls.size > 0 && countPending(worker, 'call') < REQUESTS_IN_FLIGHT;
}

export function sendCalls(port: RemoteWorkerPort, worker: RemoteWorker, handle: SessionHandle): void {
  const calls: JournalCall[] = [];
  let length = 0;
  for (const key of worker.unsentCalls) {
    if (length >= SESSION_LIMITS.batchLength || calls.length >= worker.resultsMax) break;
    worker.unsentCalls.delete(key);
    const { call } = worker.calls.get(key)!;
    length += jsonLength(call);
    calls.push(call);
  }
  send(port, worker, { type: 'call', ...handle, calls }, worker.leaseMs);
}

/** Sends the calls one at a time, so that only the invalid one fails. */
export function callsRefused(
  port: RemoteWorkerPort,
  worker: RemoteWorker,
  calls: readonly JournalCall[],
  message: string,
): void {
  worker.resultsMax = 1;
  for (const call of calls) {
    const { executionId, fencingToken, callId } = call;
    if (calls.length === 1)
      takeReply(port, worker, { kind: 'refused', executionId, fencingToken, callId, code: 'invalid', message });
    else if (worker.calls.has(callKey(call))) worker.unsentCalls.add(callKey(call));
  }
}

export function takeReply(port: RemoteWorkerPort, worker: RemoteWorker, reply: JournalReply): void {
  const key = callKey(reply);
  const workId = worker.calls.get(key)?.workId;
  if (workId === undefined) return;
  forget(worker, key);
  worker.attempts.get(workId)?.callKeys?.delete(key);
  port.journalReplied?.(workId, reply);
}
