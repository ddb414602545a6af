import { assert } from '../../../runtime/assert.js';
import type { CoordinatorAnswer } from '../../coordinator/index.js';
import type { Outcome } from '../../store/index.js';
import type { StoreAnswer, StoreRequest } from '../messages.js';
import type { MemberObservation } from '../../../runtime/observations/lease.js';
import { endCandidacies, enterWaiting } from './elections.js';
import { endLease, register } from './membership.js';
import { executeOwn, probePosition } from './requests.js';
import { leadingServer, rotateIfSilent } from './servers.js';
import { liveSession, type LiveSession, type Member, type MemberContext, type Pending } from './state.js';

const ATTEMPTS_REMEMBERED = 16;
const GRANT_AGAIN_AFTER_MS = 1000;

function observe(context: MemberContext, observation: MemberObservation): void {
  context.observe(observation);
}

/** Requests the session lease, to which all of this member's keys are attached. Retries until the lease is granted. */
export function startSession(context: MemberContext, member: Member): void {
  assert(member.session.phase !== 'live', 'a session cannot start while another is live');
  member.session = { phase: 'granting' };
  const ttlMs = member.options.sessionTtlMs;
  executeOwn(context, member, (requestId) => ({ kind: 'lease-grant', requestId, ttlMs }), { for: 'session' });
}

export function handleSessionGrant(context: MemberContext, member: Member, pending: Pending, outcome: Outcome): void {
  if (outcome.kind !== 'lease-granted') {
    // The store has reached its lease limit, which is temporary.
    member.session = { phase: 'none' };
    context.setTimer('session-again', GRANT_AGAIN_AFTER_MS, { type: 'session-again' });
    return;
  }
  const { leaseId, ttlMs } = outcome;
  // Count the TTL from the first attempt. This response may belong to a retry, but the first attempt may have created
  // the lease.
  const deadlineMs = deadlineOf(member, pending.firstSentMs, ttlMs);
  const remainingMs = deadlineMs - context.nowMs();
  if (remainingMs <= 0) {
    endLease(context, member, leaseId);
    member.session = { phase: 'none' };
    startSession(context, member);
    return;
  }
  const session: LiveSession = { phase: 'live', leaseId, ttlMs, deadlineMs, sentMs: new Map(), registeredRevision: 0 };
  member.session = session;
  observe(context, { type: 'session-started', leaseId, remainingMs });
  armDeadline(context, session);
  sendKeepAlive(context, member);
  register(context, member, session);
  enterWaiting(context, member);
}

/**
 * Returns the local deadline of a lease that was requested at `sentMs`. The member must not rely on the lease after
 * that time.
 */
function deadlineOf(member: Member, sentMs: number, ttlMs: number): number {
  return Math.floor(sentMs + ttlMs - (ttlMs * member.options.clockMarginPercent) / 100);
}

function armDeadline(context: MemberContext, session: LiveSession): void {
  const delayMs = Math.max(0, session.deadlineMs - context.nowMs());
  context.setTimer('session-deadline', delayMs, { type: 'session-deadline' });
}

export function sendKeepAlive(context: MemberContext, member: Member): void {
  context.setTimer('keep-alive', member.options.keepAliveEveryMs, { type: 'keep-alive-due' });
  probePosition(context, member);
  const session = liveSession(member);
  if (session === undefined) return;
  const lastSentMs = [...session.sentMs.values()].at(-1);
  if (lastSentMs !== undefined) rotateIfSilent(context, member, lastSentMs);
  member.counter += 1;
  const attempt = member.counter;
  session.sentMs.set(attempt, context.nowMs());
  for (const oldest of session.sentMs.keys()) {
    if (session.sentMs.size <= ATTEMPTS_REMEMBERED) break;
    session.sentMs.delete(oldest);
  }
  const message: StoreRequest = { type: 'store-keep-alive', leaseId: session.leaseId, attempt };
  context.send(leadingServer(member), message);
}

/** Extends the session deadline after a keep-alive, counting from when the keep-alive was sent. */
export function handleKept(
  context: MemberContext,
  member: Member,
  { leaseId, attempt, ttlMs }: Extract<StoreAnswer, { type: 'store-kept' }>,
): void {
  const session = liveSession(member);
  const sentMs = session?.sentMs.get(attempt);
  if (session?.leaseId !== leaseId || sentMs === undefined) return;
  const deadlineMs = deadlineOf(member, sentMs, ttlMs);
  if (deadlineMs <= session.deadlineMs) return;
  session.deadlineMs = deadlineMs;
  observe(context, { type: 'session-extended', leaseId, remainingMs: deadlineMs - context.nowMs() });
  armDeadline(context, session);
}

export function handleLeaseGone(context: MemberContext, member: Member, leaseId: string): void {
  if (liveSession(member)?.leaseId === leaseId) loseSession(context, member, 'gone');
}

/**
 * Ends the session if its deadline has passed. Call this before handling any message, so that a member that was paused
 * does not act on an expired lease.
 */
export function checkDeadline(context: MemberContext, member: Member): void {
  const session = liveSession(member);
  if (session !== undefined && context.nowMs() >= session.deadlineMs) loseSession(context, member, 'deadline');
}

/** Handles the deadline timer, and re-arms it if it fired slightly early. */
export function onDeadlineTimer(context: MemberContext, member: Member): void {
  checkDeadline(context, member);
  const session = liveSession(member);
  if (session !== undefined && !context.hasTimer('session-deadline')) armDeadline(context, session);
}

/** Ends the session, along with its candidacies and requests, and then starts a new session. */
export function loseSession(context: MemberContext, member: Member, reason: 'deadline' | 'gone'): void {
  const session = liveSession(member);
  if (session === undefined) return;
  member.session = { phase: 'none' };
  context.cancelTimer('session-deadline');
  observe(context, { type: 'session-lost', leaseId: session.leaseId, reason });
  dropRequestsOfSession(context, member);
  endCandidacies(context, member);
  if (reason === 'deadline') endLease(context, member, session.leaseId);
  startSession(context, member);
}

function dropRequestsOfSession(context: MemberContext, member: Member): void {
  for (const [id, { continuation }] of member.pending) {
    switch (continuation.for) {
      case 'entry':
      case 'check':
      case 'refresh':
      case 'registration':
        member.pending.delete(id);
        break;
      case 'resignation':
        // The candidate key is deleted together with the lease, so the request is no longer needed.
        member.pending.delete(id);
        for (const reply of continuation.replies) {
          context.answer<CoordinatorAnswer>(reply, { type: 'resigned', election: continuation.election });
        }
        break;
      case 'client':
      case 'session':
      case 'roll-call':
      case 'clean-up':
        break;
    }
  }
}
