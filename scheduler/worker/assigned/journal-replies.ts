import type { JournalCall } from '../../model/durable/protocol.js';
import type { JournalReplies } from '../../model/worker-messages.js';
import { findAttempt } from '../attempt/state.js';
import type { AssignedAttempt, RunnerContext, RunnerState } from './state.js';

type CallId = Pick<JournalCall, 'executionId' | 'fencingToken' | 'callId'>;

export function idOf({ executionId, fencingToken, callId }: CallId): CallId {
  return { executionId, fencingToken, callId };
}

/** The attempt that made a call, if it is still running. */
export function attemptOfCall(state: RunnerState, { executionId, fencingToken }: CallId): AssignedAttempt | undefined {
  return findAttempt(state, { executionId, token: fencingToken }, 'running');
}

export function refuse({ journal }: RunnerState, call: CallId, message: string): void {
  journal.replies.push({ kind: 'refused', ...idOf(call), code: 'invalid', message });
}

export function refuseAsLost({ journal }: RunnerState, call: CallId): void {
  const message = 'the run no longer belongs to this attempt';
  journal.replies.push({ kind: 'refused', ...idOf(call), code: 'lost', message });
}

/** Sends the collected replies to this node's executor. The session of a remote worker takes them itself. */
export function sendReplies(context: RunnerContext, { journal: { replies, executor } }: RunnerState): void {
  if (executor === null || replies.length === 0) return;
  context.send(executor, { type: 'journal-replies', replies: replies.splice(0) } satisfies JournalReplies);
}
