import type { AnyAddress } from '../../../runtime/actor/address.js';
import { warnOfBug } from '../../../runtime/actor/turn.js';
import {
  validateRequestId,
  watchClient,
  type CoordinatorAnswer,
  type CoordinatorError,
  type CoordinatorRequest,
} from '../../coordinator/index.js';
import { boundsInto, operationsInto, resultsOutOf, transactionInto, type StoreCommand } from '../../store/index.js';
import type { LeaseAnswer, LeaseRequest } from '../client-messages.js';
import type { StoreAnswer, StoreRequest } from '../messages.js';
import type { MemberObservation } from '../../../runtime/observations/lease.js';
import { request } from './requests.js';
import { nextRequestId, type Member, type MemberContext, type Pending, type Continuation } from './state.js';
import { announceStart, scheduleRound, findClientWatch, startWatch, stopWatch } from './watches.js';

export type ClientContinuation = Extract<Continuation, { for: 'client' }>;

/**
 * Forwards a client's write to the store. A duplicate that arrives while the original is in flight shares its response.
 */
export function executeForClient(
  context: MemberContext,
  member: Member,
  verb: 'txn' | 'lease-grant' | 'lease-revoke' | 'compact' | 'proclaim',
  command: Extract<StoreCommand, { requestId: string }>,
  won?: ClientContinuation['won'],
): void {
  const { requestId } = command;
  const reply = context.replyTo();
  const under = member.pending.get(requestId);
  const problem =
    command.kind === 'txn' && verb === 'txn' && member.probing !== 'off'
      ? validateRequestId(context, member.members, member.sent, command)
      : undefined;
  if (problem !== undefined) {
    warnOfBug(context, 'request-id', problem);
    failAll(context, [reply], requestId, 'invalid', problem);
  } else if (requestId === '') {
    failAll(context, [reply], '', 'invalid', `${verb}: requestId is empty; give each request a unique id`);
  } else if (under !== undefined) {
    if (under.continuation.for === 'client' && under.continuation.verb === verb) under.continuation.replies.push(reply);
    else
      failAll(
        context,
        [reply],
        requestId,
        'invalid',
        `requestId "${requestId}" is in use by another request in flight`,
      );
  } else if (hasRoom(context, member, requestId)) {
    const continuation: ClientContinuation = {
      for: 'client',
      verb,
      requestId,
      replies: [reply],
      ...(won === undefined ? {} : { won }),
    };
    const { namespace } = member.options;
    const placed = command.kind === 'txn' ? transactionInto(namespace, command) : command;
    const message: StoreRequest = { type: 'store-execute', command: placed };
    request(context, member, requestId, message, continuation, member.options.giveUpAfterMs);
  }
}

export function hasRoom(context: MemberContext, member: Member, requestId: string): boolean {
  if (member.pending.size < member.options.maxPending) return true;
  const detail = `${member.options.maxPending} requests are already in flight; retry when some have finished`;
  failAll(context, [context.replyTo()], requestId, 'unavailable', detail);
  return false;
}

export function readForClient(
  context: MemberContext,
  member: Member,
  { operations }: Extract<CoordinatorRequest, { type: 'read' }>,
): void {
  if (!hasRoom(context, member, '')) return;
  const readId = nextRequestId(member);
  const continuation: ClientContinuation = { for: 'client', verb: 'read', requestId: '', replies: [context.replyTo()] };
  const placed = operationsInto(member.options.namespace, operations);
  const message: StoreRequest = { type: 'store-read', readId, operations: placed };
  request(context, member, readId, message, continuation, member.options.giveUpAfterMs);
}

export function keepAliveForClient(context: MemberContext, member: Member, leaseId: string): void {
  if (!hasRoom(context, member, leaseId)) return;
  member.counter += 1;
  const attempt = member.counter;
  const continuation: ClientContinuation = {
    for: 'client',
    verb: 'lease-keep-alive',
    requestId: leaseId,
    replies: [context.replyTo()],
  };
  const message: StoreRequest = { type: 'store-keep-alive', leaseId, attempt };
  request(context, member, keepAliveId(attempt), message, continuation, member.options.giveUpAfterMs);
}

/** Returns the request id for a client's keep-alive. It cannot collide with other request ids. */
export function keepAliveId(attempt: number): string {
  return `#keep-alive ${attempt}`;
}

export function handleChangeOutcome(
  context: MemberContext,
  { options: { namespace } }: Member,
  continuation: ClientContinuation,
  { outcome, isFull = false, usage }: Extract<StoreAnswer, { type: 'store-executed' }>,
): void {
  const { requestId, replies, verb } = continuation;
  if (outcome.kind === 'txn-done' && verb === 'txn') {
    const { succeeded, revision } = outcome;
    const results = resultsOutOf(namespace, outcome.results);
    const acknowledged: MemberObservation = { type: 'txn-acknowledged', requestId, revision, succeeded };
    context.observe(acknowledged);
    answerAll(context, replies, {
      type: 'txn-done',
      requestId,
      succeeded,
      revision,
      results,
      ...(isFull && { isFull }),
      ...(usage && { usage }),
    });
  } else if (outcome.kind === 'lease-granted' && verb === 'lease-grant') {
    answerAll(context, replies, {
      type: 'lease-granted',
      requestId,
      leaseId: outcome.leaseId,
      ttlMs: outcome.ttlMs,
    });
  } else if (outcome.kind === 'lease-ended' && verb === 'lease-revoke') {
    answerAll(context, replies, { type: 'lease-revoked', leaseId: outcome.leaseId });
  } else if (outcome.kind === 'compacted' && verb === 'compact') {
    answerAll<LeaseAnswer>(context, replies, { type: 'compacted', requestId, revision: outcome.revision });
  } else if (outcome.kind === 'failed') {
    const { error, detail } = outcome;
    answerAll(context, replies, {
      type: 'failed',
      requestId,
      error,
      detail,
      ...(error === 'unknown' && { isFinal: true }),
    });
  } else {
    const detail = `requestId "${requestId}" was already used for another kind of request; give each request a unique id`;
    failAll(context, replies, requestId, 'invalid', detail);
  }
}

export function handleClientRead(
  context: MemberContext,
  { options: { namespace } }: Member,
  { replies }: ClientContinuation,
  answer: Extract<StoreAnswer, { type: 'store-read-done' | 'store-read-failed' }>,
): void {
  if (answer.type === 'store-read-failed') return failAll(context, replies, '', 'invalid', answer.detail);
  const results = resultsOutOf(namespace, answer.results);
  const { revision, usage } = answer;
  answerAll(context, replies, { type: 'read-done', revision, results, ...(usage && { usage }) });
}

export function handleKeepAliveResponse(
  context: MemberContext,
  { replies, requestId }: ClientContinuation,
  answer: Extract<StoreAnswer, { type: 'store-kept' | 'store-lease-gone' }>,
): void {
  const { leaseId } = answer;
  if (answer.type === 'store-kept') answerAll(context, replies, { type: 'lease-kept', leaseId, ttlMs: answer.ttlMs });
  else failAll(context, replies, requestId, 'lease-not-found', `lease "${leaseId}" has ended or never existed`);
}

const READING: ReadonlySet<ClientContinuation['verb']> = new Set([
  'read',
  'leader',
  'lease-time-to-live',
  'lease-list',
]);

/**
 * Fails a request that timed out: a read with `unavailable`, and a write with `unknown` because it may have taken
 * effect.
 */
export function failTimedOut(context: MemberContext, pending: Pending, continuation: ClientContinuation): void {
  const { verb, requestId, replies } = continuation;
  const changesNothing = READING.has(verb);
  const error = changesNothing ? 'unavailable' : 'unknown';
  const gaveUp: MemberObservation = { type: 'request-given-up', requestId: pending.id, attempts: pending.attempts };
  context.observe(gaveUp);
  failAll(context, replies, requestId, error, `${verb}: the store did not respond after ${pending.attempts} attempts`);
}

export function answerAll<Answer extends CoordinatorAnswer | LeaseAnswer = CoordinatorAnswer>(
  context: MemberContext,
  replies: ClientContinuation['replies'],
  answer: Answer,
): void {
  for (const reply of replies) context.answer(reply, answer);
}

export function failAll(
  context: MemberContext,
  replies: ClientContinuation['replies'],
  requestId: string,
  error: CoordinatorError,
  detail: string,
): void {
  answerAll(context, replies, { type: 'failed', requestId, error, detail });
}

export function watchForClient(
  context: MemberContext,
  member: Member,
  { watchId, fromRevision, progress = false, ...asked }: Omit<Extract<LeaseRequest, { type: 'watch-range' }>, 'type'>,
): void {
  const reply = context.replyTo();
  const client = context.sender;
  const before = findClientWatch(member, client, watchId);
  if (before !== undefined) stopWatch(context, member, before.id);
  if (member.watches.size >= member.options.maxWatches) {
    return failAll(
      context,
      [reply],
      watchId,
      'invalid',
      `the limit of ${member.options.maxWatches} watches is reached; close some with unwatch`,
    );
  }
  if (fromRevision < 0)
    return failAll(context, [reply], watchId, 'invalid', `fromRevision: ${fromRevision} is negative`);
  watchClient(context, client);
  const owner = { for: 'client', client, watchId, reply } as const;
  const filter = boundsInto(member.options.namespace, asked);
  const id = startWatch(context, member, filter, fromRevision, owner, progress);
  const watch = member.watches.get(id);
  if (watch !== undefined && fromRevision > 0) announceStart(context, watch);
}

/** Requests a progress notification. The watch's next batch, which may be empty, provides it. */
export function reportProgress(context: MemberContext, member: Member, watchId: string): void {
  const watch = findClientWatch(member, context.sender, watchId);
  if (watch === undefined) return;
  watch.isProgressWanted = true;
  scheduleRound(context, member);
}

export function stopWatchesOf(context: MemberContext, member: Member, client: AnyAddress): void {
  for (const { id, owner } of member.watches.values())
    if (owner.for === 'client' && owner.client === client) stopWatch(context, member, id);
}

export function unwatchForClient(context: MemberContext, member: Member, watchId: string): void {
  const watch = findClientWatch(member, context.sender, watchId);
  if (watch !== undefined) stopWatch(context, member, watch.id);
}
