import { actor, type Actor, type Question } from '../../../runtime/actor/actor.js';
import { combineMessages, messages, t, type MessageOf } from '../../../runtime/schema/schema.js';
import { RAFT_ACTOR, raftAnswers } from '../../../protocols/raft/index.js';
import type { Context } from '../../../runtime/actor/context.js';
import type { ClientState, Operation } from './journal-operations.js';
import { concludeInSession, loseSession, requestFor, useSession } from './journal-sessions.js';

const clientMessages = messages('journal-client', {
  /**
   * `member` is the index of the first member to try. With `confirm`, the client reads the count from every member
   * right after the append, to catch stale reads.
   */
  append: { id: t.string, member: t.optional(t.int), confirm: t.optional(t.bool) },
  /** `member` is the index of the first member to try. */
  count: { id: t.string, member: t.optional(t.int) },
  /**
   * Proposes a recently completed append again, as a retrying network or proxy would. This applies only to appends that
   * were made without a session.
   */
  repeat: {},
  /** Sends a leadership transfer request to every member. Only the leader can act on it. */
  transfer: { id: t.string },
  'try-again': { id: t.string },
});
const understood = combineMessages('journal-client', clientMessages, raftAnswers);
type ClientMessage = MessageOf<typeof understood>;
type ClientContext = Context<ClientMessage>;

export interface JournalClientParameters {
  readonly [name: string]: number | boolean | readonly string[];
  readonly members: readonly string[];
  readonly timeoutMs: number;
  readonly sessionIdleEntries: number;
  /**
   * If true, the client behaves as if it had an open connection. It starts with the member that last completed an
   * operation, and stays there for many attempts. It switches if the member times out, or if the group does not
   * recognise the member's disk. If false, the client starts with a random member and switches after every failure
   * except `over-quota`. Default: false.
   */
  readonly isLoyal?: boolean;
  /**
   * If true, the first retries use a very short backoff, so that a new leader gets requests right after its election.
   * Default: false.
   */
  readonly isHasty?: boolean;
}

const ATTEMPTS_MAX = 500;
const DONE_MAX = 16;
const SLOW_BACKOFF = Object.freeze({ minMs: 20, maxMs: 200 });
const FAST_BACKOFF = Object.freeze({ minMs: 2, maxMs: 15 });
const FAST_ATTEMPTS = 40;
const STICKY_ATTEMPTS = 32;
/** Between two `over-quota` refusals, an operation may try two members that are down, and have one attempt in flight. */
const ATTEMPTS_BETWEEN_REFUSALS = 3;

/**
 * A client that appends to the journal and reads its count. It starts at the requested, preferred or a random member,
 * and tries the others in turn until the operation completes. Retries of an append keep the same requestId or session
 * sequence number, so it takes effect once.
 *
 * It emits `client-invoked` before the first attempt, and `client-completed` with the result and the log index of the
 * response. It emits `client-repeated` with the result of a repeated append. It emits `client-abandoned` if an append's
 * outcome is unknown and its session has expired, so it cannot be retried.
 */
export const journalClient: Actor<ClientState, ClientMessage, JournalClientParameters> = actor(understood, {
  init: ({ isLoyal = false, isHasty = false, ...given }: JournalClientParameters): ClientState => ({
    members: given.members,
    timeoutMs: given.timeoutMs,
    sessionIdleEntries: given.sessionIdleEntries,
    isLoyal,
    isHasty,
    favourite: 0,
    open: new Map(),
    done: [],
    sessions: new Map(),
    session: 0,
  }),
  on: {
    append: (context, state, { id, member, confirm }) =>
      invoke(context, state, id, { kind: 'append', first: member, confirm: confirm === true }),
    count: (context, state, { id, member }) =>
      invoke(context, state, id, { kind: 'count', first: member, confirm: false }),
    repeat: (context, state) => repeat(context, state),
    transfer: (context, state) => transfer(context, state),
    'leadership-transferred': (context, _state, { to }) => context.observe({ type: 'client-transferred', to }),
    'try-again': (context, state, { id }) => attempt(context, state, id),
    proposed: (context, state, { index, result }) =>
      complete(context, state, String(context.answerTag), { value: Number(result), index }),
    'read-done': (context, state, { index, result }) =>
      complete(context, state, String(context.answerTag), { value: Number(result), index }),
    // The client does not wait for the transfer.
    'transfer-failed': () => undefined,
    'propose-failed': (context, state, failure) => onProposeFailed(context, state, String(context.answerTag), failure),
    'read-failed': (context, state, { reason }) =>
      tryLater(context, state, String(context.answerTag), state.isLoyal && reason !== 'disk-unknown'),
  },
  signals: {
    askTimedOut: (context, state, question: Question) => onTimedOut(context, state, String(question.tag)),
  },
});

/**
 * Whether an open operation only waits for its turn. The client is still retrying it, and it has just been sent for the
 * first time or refused as `over-quota`. An append without a session depends on the session's registration.
 */
export function awaitsItsTurn({ open, sessionIdleEntries }: ClientState, id: string): boolean {
  let operation = open.get(id);
  if (operation?.kind === 'append' && sessionIdleEntries > 0 && operation.proposal === undefined)
    operation = [...open.values()].find(({ kind }) => kind === 'register') ?? operation;
  if (operation === undefined) return false;
  const { attempts, overQuotaAttempt } = operation;
  return attempts > 0 && attempts <= ATTEMPTS_MAX && attempts - overQuotaAttempt <= ATTEMPTS_BETWEEN_REFUSALS;
}

interface Asked extends Pick<Operation, 'kind' | 'confirm'> {
  /** The index of the first member to try. */
  readonly first: number | undefined;
}

function invoke(context: ClientContext, state: ClientState, id: string, asked: Asked): void {
  context.observe({ type: 'client-invoked', id, kind: asked.kind });
  startOperation(context, state, id, asked);
}

function startOperation(context: ClientContext, state: ClientState, id: string, { kind, first, confirm }: Asked): void {
  const drawn = state.isLoyal ? state.favourite : context.random('member').between(0, state.members.length - 1);
  // `attempt` increments `member` modulo the group size before it sends, so start one position before the member to try
  // first.
  const member = (first ?? drawn) + state.members.length - 1;
  state.open.set(id, { kind, confirm, attempts: 0, overQuotaAttempt: 0, member, proposal: undefined });
  attempt(context, state, id);
}

/**
 * Sends a completed append again, without waiting for the result. Pending appends are not chosen, because the client
 * retries them anyway.
 */
function repeat(context: ClientContext, { done, members, timeoutMs }: ClientState): void {
  if (done.length === 0) return;
  const id = done[context.random('repeat').between(0, done.length - 1)] ?? '';
  const member = members[context.random('member').between(0, members.length - 1)];
  context.ask(`${member}/${RAFT_ACTOR}`, { type: 'propose', requestId: id, command: id }, { timeoutMs, tag: id });
}

function transfer(context: ClientContext, { members, timeoutMs }: ClientState): void {
  for (const member of members) {
    context.ask(`${member}/${RAFT_ACTOR}`, { type: 'transfer-leadership', to: '' }, { timeoutMs, tag: '' });
  }
}

function attempt(context: ClientContext, state: ClientState, id: string): void {
  const operation = state.open.get(id);
  if (operation === undefined) return;
  const question = requestFor(state, id, operation);
  // The append has to wait until a session is registered.
  if (question === undefined) return register(context, state);
  operation.attempts++;
  if (operation.attempts > ATTEMPTS_MAX) return;
  const { members, timeoutMs } = state;
  operation.member = (operation.member + 1) % members.length;
  context.ask(`${members[operation.member]}/${RAFT_ACTOR}`, question, { timeoutMs, tag: id });
}

function register(context: ClientContext, state: ClientState): void {
  for (const { kind } of state.open.values()) if (kind === 'register') return;
  startOperation(context, state, `register/${context.uniqueId()}`, {
    kind: 'register',
    first: undefined,
    confirm: false,
  });
}

/**
 * Schedules a retry after a random backoff.
 * @param mayStay True to retry on the same member, except after every `STICKY_ATTEMPTS` attempts.
 */
function tryLater(context: ClientContext, state: ClientState, id: string, mayStay: boolean): void {
  const operation = state.open.get(id);
  if (operation === undefined) return;
  const stays = mayStay && operation.attempts % STICKY_ATTEMPTS !== 0;
  // To retry on the same member, cancel out the increment that `attempt` will make.
  if (stays) operation.member += state.members.length - 1;
  else if (operation.member === state.favourite) state.favourite = (state.favourite + 1) % state.members.length;
  const { minMs, maxMs } = state.isHasty && operation.attempts <= FAST_ATTEMPTS ? FAST_BACKOFF : SLOW_BACKOFF;
  context.setTimer(`try-again/${id}`, context.random('patience').between(minMs, maxMs), { type: 'try-again', id });
}

/**
 * Retries after a timeout. If the unresponsive member is not `state.favourite`, the retry goes to the favourite, which
 * is more likely to be reachable than the next member in the list.
 */
function onTimedOut(context: ClientContext, state: ClientState, id: string): void {
  const operation = state.open.get(id);
  if (operation === undefined) return;
  const silent = operation.member;
  tryLater(context, state, id, false);
  if (silent !== state.favourite) operation.member = state.favourite + state.members.length - 1;
}

function onProposeFailed(
  context: ClientContext,
  state: ClientState,
  id: string,
  failure: Extract<ClientMessage, { type: 'propose-failed' }>,
): void {
  const operation = state.open.get(id);
  if (operation === undefined) return;
  if (failure.reason !== 'session-expired') {
    // The other members forward to the same leader, or are down, so they cannot help with backpressure.
    const isBusy = failure.reason === 'over-quota';
    if (isBusy) operation.overQuotaAttempt = operation.attempts;
    return tryLater(context, state, id, isBusy || (state.isLoyal && failure.reason !== 'disk-unknown'));
  }
  if (!loseSession(state, operation, failure.requestId)) return;
  context.observe({ type: 'client-session-expired', id, error: failure.error });
  // `invalid` means that the append was definitely not applied, so retrying it in a new session cannot duplicate it.
  if (failure.error === 'invalid') return tryLater(context, state, id, state.isLoyal);
  close(context, state, id);
  context.observe({ type: 'client-abandoned', id, kind: operation.kind, attempts: operation.attempts });
}

interface Answer {
  readonly value: number;
  readonly index: number;
}

function complete(context: ClientContext, state: ClientState, id: string, { value, index }: Answer): void {
  const operation = state.open.get(id);
  if (operation === undefined) {
    if (state.done.includes(id)) context.observe({ type: 'client-repeated', id, kind: 'append', value });
    return;
  }
  state.favourite = operation.member;
  close(context, state, id);
  if (operation.kind === 'append' && operation.proposal === undefined) noteDone(state, id);
  concludeInSession(state, operation);
  const { kind, attempts, confirm } = operation;
  if (kind !== 'register') {
    context.observe({ type: 'client-completed', id, kind, value, index, attempts });
    if (confirm) askAll(context, state, id);
    return;
  }
  useSession(state, value);
  for (const [waiting, { kind: of, proposal }] of state.open) {
    if (of === 'append' && proposal === undefined) attempt(context, state, waiting);
  }
}

function close(context: ClientContext, state: ClientState, id: string): void {
  state.open.delete(id);
  context.cancelTimer(`try-again/${id}`);
}

function noteDone({ done }: ClientState, id: string): void {
  if (done.push(id) > DONE_MAX) done.shift();
}

function askAll(context: ClientContext, state: ClientState, id: string): void {
  state.members.forEach((_, first) =>
    invoke(context, state, `${id}/${first}`, { kind: 'count', first, confirm: false }),
  );
}
