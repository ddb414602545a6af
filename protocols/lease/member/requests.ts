import { assert } from '../../../runtime/assert.js';
import {
  doubtAbout,
  LATE_REQUEST,
  mayHaveApplied,
  recordAttempt,
  recordRefusal,
  requestIdAfter,
  UNKNOWN_POSITION,
} from '../../coordinator/index.js';
import type { Outcome, StoreCommand } from '../../store/index.js';
import type { StoreRequest } from '../messages.js';
import { addresseeOf, leadingServer, rotateIfSilent } from './servers.js';
import { nextRequestId, type Member, type MemberContext, type Pending, type Continuation } from './state.js';

/**
 * Sends a request to the store, and retries with the same id until a response arrives or the request times out. The
 * store deduplicates by id, so the response to any copy is valid.
 */
export function request(
  context: MemberContext,
  member: Member,
  id: string,
  message: StoreRequest,
  continuation: Continuation,
  giveUpAfterMs: number | undefined,
): void {
  assert(!member.pending.has(id), `request ${id} is already in flight`);
  const nowMs = context.nowMs();
  const { retryAfterMs } = member.options;
  const pending: Pending = {
    id,
    request: message,
    continuation,
    firstSentMs: nowMs,
    lastSentMs: nowMs,
    nextSendMs: nowMs,
    retryAfterMs,
    attempts: 0,
    giveUpMs: giveUpAfterMs === undefined ? undefined : nowMs + giveUpAfterMs,
  };
  member.pending.set(id, pending);
  transmit(context, member, pending);
}

/**
 * Sends a write that the member makes for itself rather than for a client. The write is retried until a response
 * arrives or the session ends.
 */
export function executeOwn(
  context: MemberContext,
  member: Member,
  command: (requestId: string) => StoreCommand,
  continuation: Continuation,
  giveUpAfterMs?: number,
): void {
  const requestId = nextRequestId(member);
  const message: StoreRequest = { type: 'store-execute', command: command(requestId) };
  request(context, member, requestId, message, continuation, giveUpAfterMs);
}

/**
 * Retries one of the member's internal transactions after an `unknown` or `unavailable` error. The transaction may have
 * created a candidate key. If the member gave up, that key would block the election until the session ends. Internal
 * transactions are idempotent, so retrying under a new id is safe. Returns true if a retry was scheduled.
 */
export function retryIfUnknown(context: MemberContext, member: Member, pending: Pending, outcome: Outcome): boolean {
  const isInDoubt = outcome.kind === 'failed' && (outcome.error === 'unknown' || outcome.error === 'unavailable');
  if (!isInDoubt || pending.continuation.for === 'client' || pending.request.type !== 'store-execute') return false;
  const { command } = pending.request;
  if (command.kind !== 'txn') return false;
  const id = nextRequestId(member);
  const again: StoreRequest = { type: 'store-execute', command: { ...command, requestId: id } };
  const nextSendMs = Math.ceil(context.nowMs() + pending.retryAfterMs);
  member.pending.set(id, { ...pending, id, request: again, nextSendMs, attempts: 0 });
  armRetry(context, member, nextSendMs);
  return true;
}

export function readOwn(context: MemberContext, member: Member, prefix: string, continuation: Continuation): void {
  const readId = nextRequestId(member);
  const message: StoreRequest = { type: 'store-read', readId, operations: [{ kind: 'range', prefix, limit: 0 }] };
  request(context, member, readId, message, continuation, undefined);
}

function transmit(context: MemberContext, member: Member, pending: Pending): void {
  if (pending.attempts > 0) rotateIfSilent(context, member, pending.lastSentMs);
  if (!isHeld(member, pending)) {
    sendCopy(context, member, pending);
    pending.attempts += 1;
  }
  const quarter = Math.floor(pending.retryAfterMs / 4);
  const jitterMs = context.random('retry').between(0, 2 * quarter) - quarter;
  // Round to an integer, so that the retry timer can fire at exactly this time.
  pending.nextSendMs = Math.ceil(context.nowMs() + pending.retryAfterMs + jitterMs);
  pending.retryAfterMs = Math.min(pending.retryAfterMs * 2, member.options.retryAtMostMs);
  armRetry(context, member, pending.nextSendMs);
}

/** Resends all in-flight requests to a new leader, without changing their retry schedule. */
export function sendAgain(context: MemberContext, member: Member): void {
  for (const pending of member.pending.values()) {
    if (isHeld(member, pending)) continue;
    sendCopy(context, member, pending);
    pending.wasRedirected = true;
  }
}

/*
 * A store could take a late retry of an actor's transaction for a new one. The id must stay as it is, because the actor
 * may use it again. So under `startNode`, each retry by the member or the actor carries the store's position in a field.
 * The first copy does not, because the position may be as old as the last keep-alive. See `isLate`.
 */

function sendCopy(context: MemberContext, member: Member, pending: Pending): void {
  const { id, request: message, attempts } = pending;
  const position = member.probing === 'on' ? member.storePosition : null;
  const isRetry = position !== null && mayHaveApplied(context, member.sent, id);
  if (position !== null && attempts === 0 && isClientTransaction(pending))
    pending.after = recordAttempt(context, member.sent, id, position);
  const { after } = pending;
  const isGuarded = position !== null && after !== undefined && (isRetry || attempts > 0);
  context.send(addresseeOf(member, message), isGuarded ? { ...message, after } : message);
  pending.lastSentMs = context.nowMs();
}

function isClientTransaction({ request: message, continuation }: Pending): boolean {
  return message.type === 'store-execute' && message.command.kind === 'txn' && continuation.for === 'client';
}

/** Reads wait too, so that they do not overtake a write. */
function isHeld({ probing }: Member, { continuation }: Pending): boolean {
  return probing === 'waiting' && continuation.for === 'client';
}

export function probeId({ name }: Member): string {
  return requestIdAfter(UNKNOWN_POSITION, name);
}

/** Sends an empty transaction that the store refuses with its position, without writing to its disk. */
export function probePosition(context: MemberContext, member: Member): void {
  if (member.probing === 'off') return;
  const command = { kind: 'txn', requestId: probeId(member), compare: [], then: [], else: [] } as const;
  context.send(leadingServer(member), { type: 'store-execute', command });
}

/** A store of release 0.5.0 reports no position. It takes all further probes for duplicates of the first. */
export function handleProbed(context: MemberContext, member: Member, position: number | undefined): void {
  const held = [...member.pending.values()].filter((pending) => isHeld(member, pending));
  member.probing = 'on';
  member.storePosition = position ?? null;
  for (const pending of held) {
    pending.retryAfterMs = member.options.retryAfterMs;
    transmit(context, member, pending);
  }
}

/**
 * Records the store's refusal of one copy of a client's request, and returns the outcome for the client. If the copy was
 * late and there were other copies, one of them may have taken effect.
 */
export function settleCopies(
  context: MemberContext,
  { sent }: Member,
  { id, after, attempts, wasRedirected }: Pending,
  outcome: Outcome,
): Outcome {
  if (outcome.kind !== 'failed') return outcome;
  const isOnlyCopy = attempts <= 1 && wasRedirected !== true;
  const isRefused = outcome.error === 'unavailable' || outcome.error === 'invalid';
  if (isOnlyCopy && isRefused && after !== undefined) recordRefusal(sent, id);
  if (outcome.detail !== LATE_REQUEST) return outcome;
  if (mayHaveApplied(context, sent, id))
    return { ...outcome, error: 'unknown', detail: doubtAbout(context, sent, id).detail };
  return isOnlyCopy ? outcome : { ...outcome, error: 'unknown' };
}

function armRetry(context: MemberContext, member: Member, atMs: number): void {
  if (member.retryAtMs !== undefined && member.retryAtMs <= atMs) return;
  member.retryAtMs = atMs;
  context.setTimer('retry', Math.max(0, atMs - context.nowMs()), { type: 'retry-due' });
}

/** Retries the requests whose backoff has elapsed. Removes and returns those that have timed out. */
export function retryDue(context: MemberContext, member: Member): Pending[] {
  member.retryAtMs = undefined;
  const nowMs = context.nowMs();
  const over: Pending[] = [];
  let nextMs: number | undefined;
  for (const pending of [...member.pending.values()]) {
    if (pending.giveUpMs !== undefined && nowMs >= pending.giveUpMs) {
      member.pending.delete(pending.id);
      over.push(pending);
      continue;
    }
    if (nowMs >= pending.nextSendMs) transmit(context, member, pending);
    if (nextMs === undefined || pending.nextSendMs < nextMs) nextMs = pending.nextSendMs;
  }
  if (nextMs !== undefined) armRetry(context, member, nextMs);
  return over;
}

/** Removes and returns the pending request with this id, or undefined if it already has a response. */
export function takePending(member: Member, id: string): Pending | undefined {
  const pending = member.pending.get(id);
  member.pending.delete(id);
  return pending;
}
