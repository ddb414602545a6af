import { addressOf, isNodeId, type Address } from '../../runtime/actor/address.js';
import { SESSIONS_ACTOR } from '../model/worker-messages.js';
import type { WorkerRequest } from '../remote-client/protocol.js';
import { advance } from './advance.js';
import { markAbsent, poll } from './commands.js';
import { connect, endedMessage, isOwner } from './connect.js';
import { endOverdueAttempts, heartbeat } from './heartbeats.js';
import { report } from './reports.js';
import { responseTimeoutMs, type SessionRequest } from './requests.js';
import { askTag, findSession, refuse, type SessionsContext, type SessionsState } from './state.js';
import { validateRequest } from './validation.js';
import { call } from './calls.js';

type MessageOfType<Type> = Extract<SessionRequest, { type: Type }>;

const NO_DISPATCHER =
  'remote workers need a dispatcher, and this cluster has none; use the raft, lease or etcd coordinator instead of gossip';

/** Passes a worker's request to its session, on this member or on another. */
export function routeRequest(
  context: SessionsContext,
  state: SessionsState,
  message: MessageOfType<'worker-request'>,
): void {
  const { type: _type, request, ...token } = message;
  const replyTo = context.replyTo();
  const error = validateRequest(request);
  if (error !== undefined) return refuse(context, replyTo, 'invalid', error);
  if (!state.options.assigns) return refuse(context, replyTo, 'unsupported', NO_DISPATCHER);
  if (request.type === 'open' || request.type === 'resume')
    return connect(context, state, { ...token, replyTo }, request);
  const { member } = request;
  if (member !== context.node) {
    const tag = askTag.make({ for: 'forward', replyTo, member });
    return void context.ask(sessionsOn(member), message, { timeoutMs: forwardTimeoutMs(request), tag });
  }
  const session = findSession(state, request);
  if (session === undefined || session.connecting !== null || !isOwner(session.record, token)) {
    return refuse(
      context,
      replyTo,
      'moved',
      `${member} does not hold session ${request.session} at epoch ${request.epoch}; resume it`,
    );
  }
  if (session.isRevoked) return refuse(context, replyTo, 'ended', endedMessage(session.session));
  session.clusterVersion = state.clusterVersion;
  if (request.type === 'heartbeat') {
    heartbeat(context, state, session, replyTo);
    endOverdueAttempts(context, session);
  } else if (request.type === 'poll') poll(context, session, replyTo, request);
  else if (request.type === 'report') report(context, state, session, replyTo, request);
  else if (request.type === 'call') call(context, state, session, replyTo, request.calls);
  else session.closing = replyTo;
  advance(context, state, session);
}

export function pollAbandoned(
  context: SessionsContext,
  state: SessionsState,
  message: MessageOfType<'poll-abandoned'>,
): void {
  if (message.member !== context.node) {
    if (isNodeId(message.member)) context.send(sessionsOn(message.member), message);
    return;
  }
  const session = findSession(state, message);
  if (session?.record.owner !== message.owner) return;
  markAbsent(context, session);
  advance(context, state, session);
}

/** The leases are left to expire, because the workers may still be running attempts. */
export function keepOwners(
  context: SessionsContext,
  state: SessionsState,
  { owners }: MessageOfType<'keep-owners'>,
): void {
  for (const session of state.sessions.values()) {
    if (owners.includes(session.record.owner)) continue;
    session.isRevoked = true;
    const { outbox } = session;
    if (outbox.poll !== null) refuse(context, outbox.poll, 'ended', 'the token of this session was revoked');
    outbox.poll = null;
    advance(context, state, session);
  }
}

function sessionsOn(member: string): Address<SessionRequest> {
  return addressOf<SessionRequest>(member, SESSIONS_ACTOR);
}

/** Shorter than the caller's timeout, so that the caller learns which member did not respond. */
function forwardTimeoutMs(request: WorkerRequest): number {
  return responseTimeoutMs(request) - 1_000;
}
