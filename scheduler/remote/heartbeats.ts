import { askCoordinator } from '../../protocols/recipes/client/client.js';
import type { ReplyTo } from '../../runtime/actor/context.js';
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

/** This is the only way in which a session's lease is renewed, so the lease ends when the worker does. */
export function heartbeat(context: SessionsContext, state: SessionsState, session: Session, replyTo: ReplyTo): void {
  const earlier = state.heartbeats.get(session.session);
  state.heartbeats.set(session.session, { ...refOf(session), replyTo });
  if (earlier !== undefined) renewLease(context, state, earlier);
  const waitMs = Math.min(WAIT_MS_MAX, Math.floor(session.record.leaseMs / WAIT_FRACTION));
  const renewMs = context.nowMs() + waitMs;
  if (renewMs >= state.renewMs) return;
  state.renewMs = renewMs;
  context.setTimer('renew', waitMs, { type: 'renew-leases' });
}

export function renewLeases(context: SessionsContext, state: SessionsState): void {
  for (const waiting of state.heartbeats.values()) renewLease(context, state, waiting);
  state.heartbeats.clear();
  state.renewMs = Infinity;
}

function renewLease(context: SessionsContext, state: SessionsState, heartbeat: Heartbeat): void {
  const session = findSession(state, heartbeat);
  if (session === undefined) return refuse(context, heartbeat.replyTo, 'moved', 'the session was resumed or has ended');
  const timeoutMs = Math.max(state.options.store.askTimeoutMs, session.record.leaseMs / 5);
  const tag = askTag.make({ for: 'heartbeat', heartbeat });
  askCoordinator(context, { type: 'lease-keep-alive', leaseId: session.leaseId }, timeoutMs, tag);
}

export function leaseRenewed(context: SessionsContext, state: SessionsState, heartbeat: Heartbeat): void {
  const poll = findSession(state, heartbeat)?.outbox.poll ?? null;
  respond(context, heartbeat.replyTo, { type: 'renewed', isPolling: poll !== null });
}
