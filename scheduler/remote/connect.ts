import type { Compare, KeyValue } from '../../protocols/coordinator/index.js';
import { askCoordinator, readStore, transact, type Outcome } from '../../protocols/recipes/client/client.js';
import type { Random } from '../../runtime/ports.js';
import { hashOf } from '../model/user-key.js';
import { isRemoteWorker, REMOTE_PREFIX } from '../model/worker-messages.js';
import { decode } from '../model/run/records.js';
import type { Offer } from '../model/routing/offer.js';
import { SESSION_LIMITS } from '../remote-client/limits.js';
import type { RefusalCode, WorkerRequest } from '../remote-client/protocol.js';
import { sessionKey } from '../store/keys.js';
import { foundIn, isAbsent, isUnchanged } from '../store/operations.js';
import { putAnnouncement } from './announcement.js';
import { addSession } from './lifecycle.js';
import {
  askTag,
  refuse,
  sessionRecordType,
  type Connecting,
  type Requester,
  type SessionRecord,
  type SessionsContext,
  type SessionsContinuation,
  type SessionsState,
} from './state.js';

/*
 * Opening a session grants a lease, and resuming one reads its record. Both then write the record and the worker's
 * announcement in one transaction. The record's revision fences every later write of this member for the session.
 */

export function isOwner(
  { owner, namespace }: SessionRecord,
  requester: Pick<Requester, 'owner' | 'namespace'>,
): boolean {
  return owner === requester.owner && namespace === requester.namespace;
}

/** Another token gets the same response, so that it cannot find out which sessions exist. */
export function endedMessage(session: string): string {
  return `session ${session} has ended; open a new session`;
}

export function connect(
  context: SessionsContext,
  state: SessionsState,
  requester: Requester,
  request: Extract<WorkerRequest, { type: 'open' | 'resume' }>,
): void {
  const { sessionsMax, store } = state.options;
  const isHeld = request.type === 'resume' && state.sessions.has(request.session);
  // A session that this member holds can always be resumed, unless the store has a backlog of such requests.
  if ((isHeld ? 0 : state.sessions.size) + state.connecting >= sessionsMax) {
    const message = `${context.node} already holds ${sessionsMax} worker sessions; use fewer workers with more slots, or add members`;
    return refuse(context, requester.replyTo, 'too-many', message);
  }
  state.connecting++;
  const settings = { slots: request.slots, offer: request.offer };
  if (request.type === 'resume') {
    const { session, epoch, attempts, heartbeat: hasHeartbeat = false } = request;
    return readSession(context, state, { session, epoch, requester, settings, attempts, hasHeartbeat });
  }
  // The member chooses the id, so that a delayed duplicate of this request cannot revive a session that has ended.
  const { name, leaseMs = SESSION_LIMITS.leaseMsDefault } = request;
  const session = newSessionId(context.random('session'), name, requester.owner);
  const connecting = { session, epoch: 1, requester, settings, attempts: [] };
  const grant = { type: 'lease-grant', requestId: `${context.uniqueId()}#1`, ttlMs: leaseMs } as const;
  askCoordinator(
    context,
    grant,
    Math.max(store.askTimeoutMs, leaseMs / 5),
    askTag.make({ for: 'grant', connecting, leaseMs }),
  );
}

function readSession(context: SessionsContext, { store }: SessionsState, connecting: Connecting): void {
  const read = { kind: 'get', key: sessionKey(connecting.session) } as const;
  readStore(context, store, [read], { kind: 'read-session', connecting });
}

export function leaseGranted(
  context: SessionsContext,
  state: SessionsState,
  connecting: Connecting,
  lease: { readonly leaseId: string; readonly leaseMs: number },
): void {
  writeSession(context, state, connecting, lease, isAbsent(sessionKey(connecting.session)));
}

export function sessionRead(
  context: SessionsContext,
  state: SessionsState,
  connecting: Connecting,
  outcome: Outcome,
): void {
  if (outcome.kind === 'failed') return storeFailed(context, state, connecting);
  const { session, epoch, requester } = connecting;
  const entry = outcome.results.map(foundIn)[0];
  const record = recordIn(entry);
  if (entry === undefined || record === undefined || !isOwner(record, requester))
    return fail(context, state, connecting, 'ended', endedMessage(session));
  // An equal epoch is refused too. It is a duplicate request, and two members must never hold the same epoch.
  if (epoch <= record.epoch) {
    const message = `session ${session} is already at epoch ${record.epoch}; resume it with a higher epoch than ${epoch}`;
    return fail(context, state, connecting, 'moved', message);
  }
  const lease = { leaseId: entry.leaseId, leaseMs: record.leaseMs };
  if (connecting.hasHeartbeat === true) {
    // A renewal is usually faster than the write. If it is not, the worker sends a separate heartbeat.
    const resumeId = resumeIdOf(connecting);
    state.renewals.set(resumeId, false);
    const tag = askTag.make({ for: 'resume', resumeId });
    askCoordinator(context, { type: 'lease-keep-alive', leaseId: lease.leaseId }, lease.leaseMs, tag);
  }
  writeSession(context, state, connecting, lease, isUnchanged(entry.key, entry.modRevision));
}

function resumeIdOf({ session, epoch }: Connecting): string {
  return `${session}/${epoch}`;
}

export function resumeRenewed({ renewals }: SessionsState, resumeId: string): void {
  if (renewals.has(resumeId)) renewals.set(resumeId, true);
}

function recordIn(entry: KeyValue | undefined): SessionRecord | undefined {
  return entry && decode(sessionRecordType, entry)?.value;
}

function offerOf({ settings, requester: { namespace } }: Connecting): Offer {
  const { labels, queues, types } = settings.offer;
  return {
    ...(labels && { labels }),
    ...(queues && { queues }),
    ...(types && { types }),
    ...(namespace !== undefined && { namespace }),
  };
}

function writeSession(
  context: SessionsContext,
  state: SessionsState,
  connecting: Connecting,
  { leaseId, leaseMs }: { readonly leaseId: string; readonly leaseMs: number },
  guard: Compare,
): void {
  const { session, epoch, settings, requester } = connecting;
  const { owner, namespace } = requester;
  const record = { owner, ...(namespace !== undefined && { namespace }), epoch, member: context.node, leaseMs };
  const capacity = { slots: settings.slots, prefetch: 0 };
  const then = [
    { kind: 'put', key: sessionKey(session), value: record, leaseId } as const,
    putAnnouncement(context, state, { session, leaseId }, offerOf(connecting), capacity),
  ];
  transact(
    context,
    state.store,
    { compare: [guard], then, else: [] },
    { kind: 'write-session', connecting, record, leaseId },
  );
}

export function sessionWritten(
  context: SessionsContext,
  state: SessionsState,
  { connecting, record, leaseId }: Extract<SessionsContinuation, { kind: 'write-session' }>,
  outcome: Outcome,
): void {
  if (outcome.kind === 'failed') return storeFailed(context, state, connecting);
  // A slow member may have written a resume that the worker has abandoned. Refusing the newer one would send the worker
  // back to that member, again and again. The next read refuses it only if its epoch is no longer the highest.
  if (outcome.kind === 'lost' && connecting.epoch > 1) return readSession(context, state, connecting);
  if (outcome.kind === 'lost' || (state.sessions.get(connecting.session)?.revision ?? 0) > outcome.revision)
    return fail(context, state, connecting, 'moved', `session ${connecting.session} has changed; resume it again`);
  const isRenewed = connecting.epoch === 1 || state.renewals.get(resumeIdOf(connecting)) === true;
  endConnecting(state, connecting);
  addSession(context, state, connecting, {
    record,
    leaseId,
    isRenewed,
    revision: outcome.revision,
    offer: offerOf(connecting),
  });
}

export function storeFailed(context: SessionsContext, state: SessionsState, connecting: Connecting): void {
  fail(context, state, connecting, 'unavailable', `${context.node} cannot reach the cluster's store`);
}

function fail(
  context: SessionsContext,
  state: SessionsState,
  connecting: Connecting,
  code: RefusalCode,
  message: string,
): void {
  endConnecting(state, connecting);
  refuse(context, connecting.requester.replyTo, code, message);
}

function endConnecting(state: SessionsState, connecting: Connecting): void {
  state.connecting--;
  state.renewals.delete(resumeIdOf(connecting));
}

/*
 * A session id is the worker's name, 10 random characters, and a hash of the name of its token. A run's history keeps
 * the id, so any member can tell which token had an attempt, even after the session has ended.
 */

const RANDOM_LENGTH = 10;
const HASH_LENGTH = 4;

function newSessionId(random: Random, name: string, owner: string): string {
  const unique = [0, 1].map(() => random.between(0x100_0000, 0x39a_a3ff).toString(36)).join('');
  return `${REMOTE_PREFIX}${name}-${unique}${ownerHash(unique, owner)}`;
}

/** Whether a worker is a session of this token. A stored session id without a hash may belong to any token. */
export function isSessionOf(worker: string, owner: string): boolean {
  const suffix = worker.slice(worker.lastIndexOf('-') + 1);
  const hash = suffix.slice(RANDOM_LENGTH);
  return isRemoteWorker(worker) && (hash === '' || hash === ownerHash(suffix.slice(0, RANDOM_LENGTH), owner));
}

function ownerHash(unique: string, owner: string): string {
  return parseInt(hashOf(unique + owner).slice(0, 12), 16)
    .toString(36)
    .padStart(HASH_LENGTH, '0')
    .slice(-HASH_LENGTH);
}
