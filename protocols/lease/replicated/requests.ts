import type { ReplyTo } from '../../../runtime/actor/context.js';
import { LATE_REQUEST } from '../../coordinator/index.js';
import { keepAlive, processDueLeases, propose, query, type QueryAnswer } from '../../replicated-store/index.js';
import { findCommandFault, timeLeftMs, type Outcome, type StoreCommand } from '../../store/index.js';
import { positionField, type StoreAnswer } from '../messages.js';
import type { StoreObservation } from '../../../runtime/observations/lease.js';
import { observeApplied } from '../server/observing.js';
import { findReadFault } from '../server/reading.js';
import { knowsWatch, takeRound, takeWatch } from '../server/sessions.js';
import { answer, memberAnswers, redirectToLeader } from './responses.js';
import type { ServerMessageOf } from './server-messages.js';
import type { Continuation, ReplicaContext, ReplicaServer } from './state.js';
import { sizeFields } from '../server/state-size.js';

/** Handles a write. The leader proposes the write to Raft and responds once the entry has been applied. */
export function onExecute(
  context: ReplicaContext,
  server: ReplicaServer,
  { command, after }: ServerMessageOf<'store-execute'>,
): void {
  const replyTo = context.replyTo();
  if (server.role !== 'leader') return redirectToLeader(context, server, replyTo);
  processDueLeases(context, server);
  const requestId = 'requestId' in command ? command.requestId : '';
  const unnamed = `${command.kind}: the request needs a unique requestId, and only the store can issue "lease-expire"`;
  const problem = requestId === '' ? unnamed : findCommandFault(command, server.store.limits);
  if (problem !== undefined) return answerExecuted(context, replyTo, requestId, failedAs(problem));
  const { applied } = server;
  const continuation: Continuation = { for: 'execute', replyTo, requestId, kind: command.kind, applied };
  propose(context, server, requestId, command, continuation, { direct: true, after });
}

function failedAs(detail: string): Outcome {
  return { kind: 'failed', error: 'invalid', detail };
}

function answerExecuted(context: ReplicaContext, replyTo: ReplyTo, requestId: string, outcome: Outcome): void {
  answer(context, replyTo, { type: 'store-executed', requestId, outcome });
}

/**
 * Responds to a write that has been applied. If the entry at `index` had already been applied when the request arrived,
 * the request was a duplicate.
 */
export function afterExecute(
  context: ReplicaContext,
  server: ReplicaServer,
  continuation: Extract<Continuation, { for: 'execute' }>,
  index: number,
  outcome: Outcome,
): void {
  const { replyTo, requestId, kind, applied } = continuation;
  if (index <= applied) {
    const repeated: StoreObservation = { type: 'request-repeated', requestId };
    context.observe(repeated);
    if (kind === 'txn' && outcome.kind === 'txn-done') observeAgain(context, requestId, outcome, index);
  }
  const position = positionField(requestId, server.applied);
  answer(context, replyTo, { type: 'store-executed', requestId, outcome, ...sizeFields(server.usage), ...position });
}

/**
 * Handles a duplicate request by emitting the original transaction's observation again. Every replica may have crashed
 * after applying the transaction but before reporting it.
 */
function observeAgain(
  context: ReplicaContext,
  requestId: string,
  outcome: Extract<Outcome, { kind: 'txn-done' }>,
  index: number,
): void {
  const command: StoreCommand = { kind: 'txn', requestId, compare: [], then: [], else: [] };
  const applied = { outcome, repeated: true, revision: outcome.revision, events: [] };
  observeApplied(context, { command, applied }, true, index);
}

/**
 * Handles a failed Raft proposal. Unless the proposal was invalid or late, the caller is redirected to the leader and retries
 * with the same id.
 */
export function executeFailed(
  context: ReplicaContext,
  server: ReplicaServer,
  { replyTo, requestId }: Extract<Continuation, { for: 'execute' }>,
  error: string,
  detail: string,
): void {
  if (error === 'invalid') return answerExecuted(context, replyTo, requestId, failedAs(detail));
  if (detail !== LATE_REQUEST) return redirectToLeader(context, server, replyTo);
  const outcome: Outcome = { kind: 'failed', error: 'unavailable', detail };
  answer(context, replyTo, { type: 'store-executed', requestId, outcome, ...positionField(requestId, server.applied) });
}

/** Handles a read. Any server can serve a read once it has applied the log up to the leader's read index. */
export function onRead(
  context: ReplicaContext,
  server: ReplicaServer,
  { readId, operations }: ServerMessageOf<'store-read'>,
): void {
  const replyTo = context.replyTo();
  processDueLeases(context, server);
  const problem = findReadFault(operations, server.store.limits);
  if (problem !== undefined) return answer(context, replyTo, { type: 'store-read-failed', readId, detail: problem });
  query(context, server, { kind: 'read', operations }, { for: 'read', replyTo, readId });
}

export function onKeepAlive(
  context: ReplicaContext,
  server: ReplicaServer,
  { leaseId, attempt }: ServerMessageOf<'store-keep-alive'>,
): void {
  keepAlive(context, server, { replyTo: context.replyTo(), leaseId, attempt }, memberAnswers);
}

/**
 * Handles a request for a lease's remaining time. Only the server on the Raft leader tracks lease deadlines and can
 * respond.
 */
export function onTimeToLive(
  context: ReplicaContext,
  server: ReplicaServer,
  { readId, leaseId, keys }: ServerMessageOf<'store-time-to-live'>,
): void {
  const replyTo = context.replyTo();
  if (server.role !== 'leader') return redirectToLeader(context, server, replyTo);
  processDueLeases(context, server);
  const continuation = { for: 'time-to-live', replyTo, readId, leaseId, term: server.term } as const;
  query(context, server, { kind: 'lease', leaseId, keys }, continuation);
}

export function afterTimeToLive(
  context: ReplicaContext,
  server: ReplicaServer,
  { replyTo, readId, leaseId, term }: Extract<Continuation, { for: 'time-to-live' }>,
  found: QueryAnswer,
): void {
  if (server.office !== 'primary' || server.term !== term) return redirectToLeader(context, server, replyTo);
  if (found.kind !== 'lease') return answer(context, replyTo, { type: 'store-lease-unknown', readId, leaseId });
  const { ttlMs, keys, more } = found;
  // If the lease's expiry has already been proposed, the lease has no time left.
  const remainingMs = timeLeftMs(context, server, leaseId) ?? 0;
  const response: StoreAnswer = { type: 'store-lease-time-left', readId, leaseId, ttlMs, remainingMs, keys, more };
  answer(context, replyTo, response);
}

export function onLeases(
  context: ReplicaContext,
  server: ReplicaServer,
  { readId }: ServerMessageOf<'store-leases'>,
): void {
  processDueLeases(context, server);
  query(context, server, { kind: 'leases' }, { for: 'leases', replyTo: context.replyTo(), readId });
}

/**
 * Handles a member's periodic list of watches. Any server can serve watches from its own replica. For a new watch that
 * starts "from now on", the server first gets the current revision with a linearizable read, because its replica may be
 * behind. The reply lets the member detect a server that is down or has no leader.
 */
export function onWatch(context: ReplicaContext, server: ReplicaServer, message: ServerMessageOf<'store-watch'>): void {
  const { session, round, watches } = message;
  const isNew = (watch: (typeof watches)[number]): boolean =>
    watch.nextRevision === 0 && !knowsWatch(server, session, watch.watchId);
  const isRefused = !server.sessions.has(session) && server.sessions.size >= server.options.maxSessions;
  const asking = isRefused ? [] : watches.filter(isNew);
  takeRound(context, server, { ...message, watches: watches.filter((watch) => !asking.includes(watch)) });
  if (server.sessions.get(session)?.round === round) {
    for (const watch of asking) readCurrentRevision(context, server, session, watch);
  }
  const { leader, store } = server;
  context.reply<StoreAnswer>({ type: 'store-watching', session, round, leader, revision: store.revision });
}

function readCurrentRevision(
  context: ReplicaContext,
  server: ReplicaServer,
  session: string,
  watch: ServerMessageOf<'store-watch'>['watches'][number],
): void {
  const name = `${session} ${watch.watchId}`;
  if (server.asking.has(name)) return;
  server.asking.add(name);
  query(context, server, { kind: 'revision' }, { for: 'watch', session, watch });
}

/**
 * Starts a watch "from now on". `revision` is the store's current revision, from a linearizable read. It is undefined
 * if the read failed. The member's next `store-watch` message then triggers another try.
 */
export function startWatchAtCurrent(
  context: ReplicaContext,
  server: ReplicaServer,
  { session: id, watch }: Extract<Continuation, { for: 'watch' }>,
  revision: number | undefined,
): void {
  server.asking.delete(`${id} ${watch.watchId}`);
  const session = server.sessions.get(id);
  if (revision === undefined || session === undefined || knowsWatch(server, id, watch.watchId)) return;
  takeWatch(context, server, session, { ...watch, nextRevision: revision + 1, report: true });
}
