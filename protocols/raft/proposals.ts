import type { Question } from '../../runtime/actor/actor.js';
import type { ReplyTo } from '../../runtime/actor/context.js';
import { assert } from '../../runtime/assert.js';
import { findNotPlain, type Plain } from '../../runtime/schema/data.js';
import { isLate, LATE_REQUEST, positionIn } from '../coordinator/index.js';
import { digestedBytes } from './log/digest.js';
import { appendEntries } from './log/durability.js';
import { entryAt, lastIndex, type LogEntry } from './log/log.js';
import { inputHashOf, packCommand } from './machine-calls.js';
import type { RaftMessageOf } from './messages.js';
import { mayForward, refusalOfUnknown } from './identity/identity.js';
import { answerOf, REQUEST_WINDOW } from './replication/commit.js';
import { replicateToAll } from './replication/sending.js';
import { SESSION_REQUEST_PREFIX, sessionRequestId } from './sessions/client-session.js';
import {
  findOutcome,
  hasExpired,
  IDLE_ENTRIES_DEFAULT,
  IDLE_ENTRIES_MAX,
  type Applied,
  type Refusal,
} from './sessions/sessions.js';
import { memberAddress, type RaftState, type RaftTurn } from './state.js';

type ProposeFailed = RaftMessageOf<'propose-failed'>;
type Request = RaftMessageOf<'propose' | 'register-session' | 'change-configuration'>;

const REQUEST_ID_LENGTH_MAX = 256;
/** The maximum number of callers waiting for the same request. */
const CALLERS_MAX = 16;
/** From this size on, the faster hash saves more than it costs to look up the cluster version. */
const LARGE_ENTRY_BYTES = 16 * 1024;

/**
 * Handles a proposal. The leader appends and replicates the proposal immediately (§5.3); any other member forwards it
 * to the leader. The proposer gets a reply when the entry is applied or the leader steps down.
 */
export function onPropose(turn: RaftTurn, proposed: RaftMessageOf<'propose'>): void {
  const { context, state } = turn;
  const packed = packCommand(turn, proposed.command);
  if (packed?.ok === false)
    return failProposal(turn, context.replyTo(), proposed.requestId, { error: 'invalid', detail: packed.reason });
  const message = packed === undefined ? proposed : { ...proposed, command: packed.value };
  const { requestId, command, session } = message;
  const bytes = sizeOf(requestId, command);
  const { maxCommandBytes } = state.parameters;
  const problem =
    bytes > maxCommandBytes
      ? `command has about ${bytes} bytes; the limit is ${maxCommandBytes}`
      : (findNotPlain(command, 'command') ?? validateSession(message));
  const inSession = session === undefined ? {} : { session: { kind: 'propose', ...session } as const };
  const hashesWords = bytes >= LARGE_ENTRY_BYTES && turn.machine.hasVersion15?.(state.replica.machine) === true;
  const entry = { term: state.term, requestId, command, ...inSession, ...(hashesWords && { hashesWords }) };
  const isAppended = request(turn, message, bytes, problem, entry);
  if (isAppended && packed !== undefined) state.originals.set(lastIndex(state.log), proposed.command);
}

/** Opens a client session (thesis, §6.3). It is deduplicated like any request, so a retry returns the same session. */
export function onRegisterSession(turn: RaftTurn, message: RaftMessageOf<'register-session'>): void {
  const { requestId, idleEntries = IDLE_ENTRIES_DEFAULT } = message;
  const isValid = idleEntries >= 1 && idleEntries <= IDLE_ENTRIES_MAX;
  const problem = isValid ? undefined : `idleEntries: ${idleEntries}; it must be 1 to ${IDLE_ENTRIES_MAX}`;
  const session = { kind: 'register', idleEntries } as const;
  request(turn, message, sizeOf(requestId, null), problem, {
    term: turn.state.term,
    requestId,
    command: null,
    session,
  });
}

/**
 * Handles a client request in one of three ways: replies immediately, forwards the request to the leader, or appends
 * its log entry. Returns true if it appended the entry.
 */
function request(
  turn: RaftTurn,
  message: Request,
  bytes: number,
  problem: string | undefined,
  entry: LogEntry,
): boolean {
  const { context, state } = turn;
  const { requestId } = message;
  const replyTo = context.replyTo();
  if (problem !== undefined) failProposal(turn, replyTo, requestId, { error: 'invalid', detail: problem });
  if (problem !== undefined || !admitProposal(turn, message, bytes, replyTo)) return false;
  appendEntries(turn, [entry]);
  if (entry.session?.kind === 'propose') state.sessionEntries.set(entry.session.id, lastIndex(state.log));
  state.proposals.set(requestId, [replyTo]);
  replicateToAll(turn);
  return true;
}

/** Estimated bytes of the entry. */
function sizeOf(requestId: string, command: Plain): number {
  return digestedBytes(command) + requestId.length;
}

function validateSession({ requestId, session }: RaftMessageOf<'propose'>): string | undefined {
  if (session === undefined) return undefined;
  const { id, number, acknowledged } = session;
  if (id < 1 || acknowledged < 0 || number <= acknowledged) {
    return `session: invalid proposal number ${number} for session ${id} with ${acknowledged} acknowledged; numbers start at 1 and must exceed acknowledged`;
  }
  const expected = sessionRequestId(id, number);
  return requestId === expected
    ? undefined
    : `requestId: got ${requestId}, but proposal ${number} of session ${id} must use ${expected}`;
}

/**
 * Returns true if this is a new request that the leader can append. Otherwise replies to the request, forwards it, or
 * adds its caller to an identical pending request. `bytes` is the estimated size of the request's log entry.
 */
export function admitProposal(turn: RaftTurn, message: Request, bytes: number, replyTo: ReplyTo): boolean {
  const { context, state } = turn;
  const { requestId } = message;
  const problem = validateRequestId(message);
  if (problem !== undefined) {
    failProposal(turn, replyTo, requestId, { error: 'invalid', detail: `requestId: ${problem}` });
    return false;
  }
  const known = findKnown(state, message);
  const waiting = state.proposals.get(requestId);
  const isRepeated = known !== undefined || waiting !== undefined;
  const reuse = isRepeated && message.type === 'propose' ? findReuse(turn, message) : undefined;
  if (reuse !== undefined) failProposal(turn, replyTo, requestId, reuse);
  else if (known !== undefined) context.answer(replyTo, answerOf(turn, requestId, known));
  else if (state.role !== 'leader') forward(turn, message, bytes, replyTo);
  else if (waiting !== undefined) joinWaiting(turn, waiting, requestId, replyTo);
  else {
    const refusal =
      findLateRequest(state, positionOf(message)) ?? findOverload(state, bytes) ?? findSessionExpiry(state, message);
    if (refusal === undefined) return true;
    failProposal(turn, replyTo, requestId, refusal);
  }
  return false;
}

/**
 * Validates a request id. All kinds of request share one id space, so the prefix `session/` is reserved for proposals
 * in a client session.
 */
function validateRequestId(message: Request): string | undefined {
  const { requestId } = message;
  const isInSession = message.type === 'propose' && message.session !== undefined;
  if (requestId === '' || requestId.length > REQUEST_ID_LENGTH_MAX)
    return `it must have 1 to ${REQUEST_ID_LENGTH_MAX} characters`;
  const isReserved = !isInSession && requestId.startsWith(SESSION_REQUEST_PREFIX);
  return isReserved ? `the prefix ${SESSION_REQUEST_PREFIX} is reserved for session proposals` : undefined;
}

/** Returns the request's outcome if the locally applied state already determines it. */
function findKnown({ replica, applied }: RaftState, message: Request): Applied | Refusal | undefined {
  if (message.type !== 'propose' || message.session === undefined) return replica.requests.get(message.requestId);
  const known = findOutcome(replica.sessions, { kind: 'propose', ...message.session }, applied);
  if (known === undefined) return undefined;
  return 'first' in known ? known.first : known.refusal;
}

/**
 * Rejects a proposal whose request id belongs to another command. Only the response depends on this check. A duplicate
 * has no effect either way, so members that lack the check, or lack a hash, still reach the same state.
 */
export function findReuse(
  turn: RaftTurn,
  { requestId, command }: RaftMessageOf<'propose'>,
  applied = turn.state.replica.requests.get(requestId),
): Pick<ProposeFailed, 'error' | 'detail'> | undefined {
  const firstHash = applied === undefined ? pendingHashOf(turn, requestId) : applied.inputHash;
  if (firstHash === undefined || firstHash === inputHashOf(turn.machine, command)) return undefined;
  const reuse = `requestId ${JSON.stringify(requestId)} belongs to a command with another input`;
  // The first command may still be lost, and the id is then free again.
  if (applied === undefined) return { error: 'unavailable', detail: `${reuse}, which is in flight` };
  return { error: 'invalid', detail: `${reuse}, which has run; retry with the same input, or use a new requestId` };
}

function pendingHashOf({ machine, state }: RaftTurn, requestId: string): number | undefined {
  if (!state.proposals.has(requestId)) return undefined;
  for (let index = state.applied + 1; index <= lastIndex(state.log); index++) {
    const entry = entryAt(state.log, index);
    if (entry.requestId === requestId) return inputHashOf(machine, entry.command);
  }
  return undefined;
}

function positionOf(message: Request): number | undefined {
  return (message.type === 'propose' ? message.after : undefined) ?? positionIn(message.requestId);
}

/**
 * Refuses a request if an earlier copy could be forgotten by the time that a new entry is applied. `after` is an index
 * that was applied before the request was first sent.
 */
export function findLateRequest(
  { log }: RaftState,
  after: number | undefined,
): Pick<ProposeFailed, 'error' | 'detail'> | undefined {
  const forgottenUpTo = lastIndex(log) + 1 - REQUEST_WINDOW;
  return isLate(after, forgottenUpTo) ? { error: 'unavailable', detail: LATE_REQUEST } : undefined;
}

/** Returns the reason why the leader cannot accept the request now, if any. A rejected request has no effect. */
function findOverload(state: RaftState, bytes: number): Pick<ProposeFailed, 'error' | 'reason' | 'detail'> | undefined {
  const { self, transfer, proposals, uncommittedBytes } = state;
  const { maxWaiting, maxUncommittedBytes } = state.parameters;
  if (transfer !== undefined) {
    return { error: 'unavailable', detail: `${self} is transferring leadership to ${transfer.to}; try again soon` };
  }
  if (proposals.size >= maxWaiting) {
    return { error: 'unavailable', detail: `${self} has too many proposals waiting; try again later` };
  }
  // Accept a request of any size if no other is pending. Otherwise a large request could never be accepted.
  if (uncommittedBytes === 0 || uncommittedBytes + bytes <= maxUncommittedBytes) return undefined;
  const detail = `${self} has ${uncommittedBytes} uncommitted bytes; ${bytes} more would exceed the limit of ${maxUncommittedBytes}; try again later`;
  return { error: 'unavailable', reason: 'over-quota', detail };
}

/**
 * Rejects a proposal whose client session would expire before the proposal is applied. A session expires after
 * `idleEntries` log entries from other clients, and entries that are not applied yet count too. Appending such a
 * proposal would waste a log entry and push other sessions towards expiry. The error is retryable, because a new leader
 * may truncate the log.
 */
function findSessionExpiry(
  { replica, sessionEntries, log }: RaftState,
  message: Request,
): Pick<ProposeFailed, 'error' | 'detail'> | undefined {
  if (message.type !== 'propose' || message.session === undefined) return undefined;
  const { id } = message.session;
  const session = replica.sessions.open.get(id);
  if (session === undefined) return undefined;
  const inUse = sessionEntries.get(id) ?? session.lastIndex;
  if (!hasExpired({ idleEntries: session.idleEntries, lastIndex: inUse }, lastIndex(log) + 1)) return undefined;
  return {
    error: 'unavailable',
    detail: `session ${id} may expire because of entries already in the log; try again soon`,
  };
}

/**
 * Handles a duplicate of a request that is not committed yet. The caller waits for the original entry, and nothing is
 * appended. This keeps retries from filling the log.
 */
function joinWaiting(turn: RaftTurn, waiting: ReplyTo[], requestId: string, replyTo: ReplyTo): void {
  if (waiting.length < CALLERS_MAX) waiting.push(replyTo);
  else {
    const detail = `${CALLERS_MAX} callers are already waiting for this request`;
    failProposal(turn, replyTo, requestId, { error: 'unknown', detail });
  }
}

function forward(turn: RaftTurn, message: Request, bytes: number, replyTo: ReplyTo): void {
  const { context, state } = turn;
  const { requestId } = message;
  assert(
    state.forwardedCount > 0 || state.forwardedBytes === 0,
    'forwardedBytes must be 0 when no request is in flight',
  );
  // A leader of release 0.5.0 would not refuse a late request.
  const refusal = whyNotForward(state, message, bytes) ?? findLateRequest(state, positionOf(message));
  if (refusal !== undefined) return failProposal(turn, replyTo, requestId, { error: 'unavailable', ...refusal });
  state.forwardedCount++;
  state.forwardedBytes += bytes;
  context.ask(
    memberAddress(state, state.leader),
    // In V8, a spread followed by a new field creates a new hidden class on every call.
    Object.assign({}, message, { direct: true }),
    {
      timeoutMs: state.parameters.forwardTimeoutMs,
      tag: { kind: 'propose', replyTo, requestId, bytes },
    },
  );
}

function whyNotForward(
  { self, leader, identity, forwardedCount, forwardedBytes, parameters }: RaftState,
  message: Request,
  bytes: number,
): Pick<ProposeFailed, 'reason' | 'detail'> | undefined {
  // Forward a request only once. Otherwise two members that each believe the other is the leader would forward it back
  // and forth forever.
  if (message.direct === true) return { detail: `${self} is not the leader` };
  if (!mayForward(identity)) return refusalOfUnknown(self);
  if (leader === '') return { detail: `${self} knows no leader` };
  if (forwardedCount >= parameters.maxWaiting)
    return { detail: `${self} has too many forwarded requests in flight; try again later` };
  if (forwardedBytes === 0 || forwardedBytes + bytes <= parameters.maxUncommittedBytes) return undefined;
  const detail = `${self} has ${forwardedBytes} forwarded bytes in flight; ${bytes} more would exceed the limit of ${parameters.maxUncommittedBytes}; try again later`;
  return { reason: 'over-quota', detail };
}

type ForwardTag =
  | { readonly kind: 'propose'; readonly replyTo: ReplyTo; readonly requestId: string; readonly bytes: number }
  | { readonly kind: 'read'; readonly replyTo: ReplyTo; readonly query: Plain };

/** Relays the leader's response to the original caller. */
export function onForwardAnswered(
  { context, state }: RaftTurn,
  message: RaftMessageOf<'proposed' | 'propose-failed' | 'read-failed'>,
): void {
  const tag = context.answerTag as ForwardTag | null;
  if (tag === null) return;
  releaseForward(state, tag);
  context.answer(tag.replyTo, message);
}

/** Fails a forwarded request that timed out. A proposal may still have taken effect. */
export function onForwardTimedOut(turn: RaftTurn, question: Question): void {
  const { context, state } = turn;
  const tag = question.tag as ForwardTag;
  releaseForward(state, tag);
  const detail = `no response from ${question.to} within ${state.parameters.forwardTimeoutMs} ms`;
  if (tag.kind === 'read') context.answer(tag.replyTo, { type: 'read-failed', error: 'unavailable', detail });
  else failProposal(turn, tag.replyTo, tag.requestId, { error: 'unknown', detail });
}

function releaseForward(state: RaftState, tag: ForwardTag): void {
  state.forwardedCount--;
  if (tag.kind === 'propose') state.forwardedBytes -= tag.bytes;
}

export function failProposal(
  { context }: RaftTurn,
  replyTo: ReplyTo,
  requestId: string,
  failure: Pick<ProposeFailed, 'error' | 'reason' | 'detail'>,
): void {
  context.answer(replyTo, { type: 'propose-failed', requestId, ...failure });
}
