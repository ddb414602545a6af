import { askCoordinator } from '../../protocols/recipes/client/client.js';
import type { ReplyTo } from '../../runtime/actor/context.js';
import { plainEqual } from '../../runtime/schema/plain-value.js';
import { afterGrace, finishingMs, OVERDUE_GRACE_MS, stillRunning } from '../model/executors/work.js';
import { lastPartOf } from '../store/keys.js';
import { release } from '../worker/assigned/reports.js';
import { finishAttempt } from '../worker/assigned/runner.js';
import { timedOut } from '../worker/attempt/machine.js';
import { sessionContext } from './session-context.js';
import { endedMessage } from './connect.js';
import {
  askTag,
  findSession,
  refOf,
  refuse,
  respond,
  type Heartbeat,
  type Session,
  type SessionsContext,
  type SessionsState,
} from './state.js';

/** A heartbeat waits at most this fraction of its lease, so that the renewals of many sessions share a disk write. */
const WAIT_FRACTION = 60;
const WAIT_MS_MAX = 250;
/**
 * A renewal is repeated at the first fraction of its lease, and refused after the second. A refusal makes the worker
 * resume. If all workers did so during an election, they would overload the new leader.
 */
const REPEAT_FRACTION = 20;
const GIVE_UP_FRACTION = 2;

/** Only the worker's heartbeats renew a session's lease, so the lease ends when the worker does. */
export function heartbeat(context: SessionsContext, state: SessionsState, session: Session, replyTo: ReplyTo): void {
  const { leaseId, record } = session;
  const earlier = state.heartbeats.get(session.session);
  if (earlier !== undefined) renewLease(context, earlier);
  const received = { ...refOf(session), replyTo, leaseId, leaseMs: record.leaseMs, sinceMs: context.nowMs() };
  state.heartbeats.set(session.session, { ...received, dueMs: 0 });
  renewAt(context, state, received.sinceMs + Math.min(WAIT_MS_MAX, Math.floor(record.leaseMs / WAIT_FRACTION)));
}

export function renewLeases(context: SessionsContext, state: SessionsState): void {
  const nowMs = context.nowMs();
  state.renewMs = Infinity;
  for (const [session, waiting] of state.heartbeats) {
    const { replyTo, leaseMs, sinceMs, dueMs } = waiting;
    if (dueMs > 0 && nowMs - sinceMs >= leaseMs / GIVE_UP_FRACTION) {
      state.heartbeats.delete(session);
      refuse(context, replyTo, 'unavailable', `${context.node} could not renew the lease in the cluster's store`);
      continue;
    }
    if (dueMs <= nowMs) {
      renewLease(context, waiting);
      state.heartbeats.set(session, { ...waiting, dueMs: nowMs + leaseMs / REPEAT_FRACTION });
    }
    renewAt(context, state, state.heartbeats.get(session)!.dueMs);
  }
}

function renewAt(context: SessionsContext, state: SessionsState, atMs: number): void {
  if (atMs >= state.renewMs) return;
  state.renewMs = atMs;
  context.setTimer('renew', Math.max(1, Math.ceil(atMs - context.nowMs())), { type: 'renew-leases' });
}

/** An earlier request stays pending. It may be slow and not lost, and the first response counts. */
function renewLease(context: SessionsContext, heartbeat: Heartbeat): void {
  const { leaseId, leaseMs } = heartbeat;
  askCoordinator(context, { type: 'lease-keep-alive', leaseId }, leaseMs, askTag.make({ for: 'heartbeat', heartbeat }));
}

/** Call when the store has renewed the lease, or has reported that the lease has ended. */
export function renewalSettled(
  context: SessionsContext,
  state: SessionsState,
  heartbeat: Heartbeat,
  isRenewed: boolean,
): void {
  const { session, replyTo } = heartbeat;
  if (plainEqual(state.heartbeats.get(session)?.replyTo ?? null, replyTo)) state.heartbeats.delete(session);
  const poll = findSession(state, heartbeat)?.outbox.poll ?? null;
  if (isRenewed) respond(context, replyTo, { type: 'renewed', isPolling: poll !== null });
  else refuse(context, replyTo, 'ended', endedMessage(session));
}

/**
 * Ends the attempts that the worker should have ended. The worker enforces timeouts, because a member cannot tell a
 * slow attempt from a result that is delayed. Call this only on a heartbeat. A worker resumes within one lease of
 * losing a report, so a heartbeat in the same epoch shows that no older result is on its way.
 */
export function endOverdueAttempts(context: SessionsContext, session: Session): void {
  const { runner, holds, outbox, record, sinceMs } = session;
  if (runner.running + holds.size === 0) return;
  const worker = sessionContext(context, session);
  const nowMs = context.nowMs();
  const { abortGraceMs = 0 } = runner.options;
  const waitMs = abortGraceMs + 3 * record.leaseMs;
  for (const attempt of runner.attempts.values()) {
    if (attempt.phase !== 'running' || session.deferredResults.has(attempt.token)) continue;
    const { token: fencingToken, execution, abortedMs, startedMs, timeoutMs } = attempt;
    const lateMs = nowMs - (abortedMs ?? startedMs + timeoutMs) - OVERDUE_GRACE_MS;
    if (lateMs < waitMs) continue;
    outbox.commands.push({ kind: 'cancel', executionId: execution.executionId, fencingToken });
    finishAttempt(worker, runner, attempt, stillRunning(timedOut(attempt), afterGrace(abortGraceMs)));
  }
  if (nowMs - sinceMs < finishingMs(abortGraceMs)) return;
  for (const [fencingToken, { mayFinish, ...hold }] of holds) {
    if (mayFinish !== true) continue;
    outbox.commands.push({ kind: 'abort', executionId: lastPartOf(hold.key), fencingToken });
    holds.set(fencingToken, hold);
  }
  if (nowMs - sinceMs < waitMs) return;
  for (const [fencingToken, hold] of holds) {
    outbox.commands.push({ kind: 'cancel', executionId: lastPartOf(hold.key), fencingToken });
    release(worker, runner, hold, true);
  }
  holds.clear();
}
