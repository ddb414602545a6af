import { actor, type Actor } from '../../../runtime/actor/actor.js';
import { addressOf, type AnyAddress, type NodeId } from '../../../runtime/actor/address.js';
import type { Plain } from '../../../runtime/schema/data.js';
import type { CoordinatorAnswer } from '../../coordinator/index.js';
import { eventsOutOf, type Change } from '../../store/index.js';
import { LEASE_STORE_ACTOR, type StoreAnswer } from '../messages.js';
import {
  executeForClient,
  failTimedOut,
  keepAliveForClient,
  keepAliveId,
  readForClient,
  reportProgress,
  handleChangeOutcome,
  handleKeepAliveResponse,
  handleClientRead,
  stopWatchesOf,
  unwatchForClient,
  watchForClient,
} from './client-requests.js';
import {
  restartObserver,
  observeElection,
  handleObserverRead,
  handleObserverEvents,
  stopObserversOf,
  unobserveElection,
} from './election-observers.js';
import {
  campaign,
  refreshQueue,
  resign,
  withdrawClient,
  handleLeadershipCheck,
  handleEntryOutcome,
  handleQueueRefresh,
  handleElectionEvents,
} from './elections.js';
import { proclaim, readLeader, handleLeaderRead, handleProclaimOutcome } from './leadership.js';
import { listLeases, readTimeToLive, replyToLeaseQuery, type LeaseReading } from './lease-requests.js';
import { readMembers, handleRegistration, handleMembersRead, handleMemberEvents, watchMembers } from './membership.js';
import { memberOptions } from './options.js';
import { handleProbed, settleCopies, probeId, retryIfUnknown, retryDue, sendAgain, takePending } from './requests.js';
import { followRedirection, leadingServer, recordResponse, recordWatchAck, spreadWatches } from './servers.js';
import {
  startSession,
  checkDeadline,
  onDeadlineTimer,
  loseSession,
  sendKeepAlive,
  handleSessionGrant,
  handleKept,
  handleLeaseGone,
} from './session.js';
import {
  liveSession,
  memberMessages,
  newMember,
  type Member,
  type MemberContext,
  type MemberMessage,
  type MemberWatch,
} from './state.js';
import { endWatch, findClientWatch, sendRound, acceptBatch, notifyProgress } from './watches.js';

export type MemberParams = {
  /** The store node, or all servers of a replicated store. */
  readonly stores: readonly NodeId[];
  readonly members: readonly NodeId[];
  readonly options: Plain;
  /**
   * If set, the member sends its writes through this actor. This is needed when the store does not deduplicate
   * requests.
   */
  readonly changesBy?: AnyAddress;
  /** Set by `startNode`. The member then keeps a late retry of a client's transaction from applying twice. */
  readonly isDeployed?: boolean;
};

/** A member's coordinator actor. It implements the coordinator API as a network client of a lease store. */
export const leaseMember: Actor<Member, MemberMessage, MemberParams> = actor(memberMessages, {
  init: (params: MemberParams): Member => memberOf(params),
  recover: (_durable, params: MemberParams): Member => memberOf(params),
  start(context, member) {
    // Generate a new name at each start, so that request ids differ from those used before a restart.
    member.name = context.uniqueId();
    spreadWatches(context, member);
    startSession(context, member);
    sendKeepAlive(context, member);
    readMembers(context, member);
  },
  on: {
    ...onClient(),
    ...onStore(),
    ...onTimers(),
  },
  signals: {
    terminated(context, member, client) {
      withdrawClient(context, member, client);
      stopObserversOf(context, member, client);
      stopWatchesOf(context, member, client);
      member.membership.listeners.delete(client);
    },
    stopping(context, member) {
      const session = liveSession(member);
      if (session === undefined) return;
      const requestId = `${member.name}.coordinator#stop`;
      const command = { kind: 'lease-revoke', requestId, leaseId: session.leaseId };
      context.send(leadingServer(member), { type: 'store-execute', command });
    },
  },
});

function memberOf(params: MemberParams): Member {
  const servers = params.stores.map((store) => addressOf(store, LEASE_STORE_ACTOR));
  const member = newMember(servers, params.members, memberOptions(params.options), params.changesBy);
  if (params.isDeployed === true) member.probing = 'waiting';
  return member;
}

type Handlers = NonNullable<typeof leaseMember.on>;

function onClient(): Handlers {
  return {
    txn(context, member, { requestId, compare, then, else: otherwise }) {
      executeForClient(context, member, 'txn', { kind: 'txn', requestId, compare, then, else: otherwise });
    },
    read: (context, member, message) => readForClient(context, member, message),
    watch(context, member, { watchId, prefix, fromRevision, ifMissing }) {
      if (ifMissing === true && findClientWatch(member, context.sender, watchId) !== undefined) return;
      watchForClient(context, member, { watchId, prefix, fromRevision });
    },
    'watch-range'(context, member, { type: _type, ...asked }) {
      watchForClient(context, member, asked);
    },
    'watch-progress-wanted': (context, member, { watchId }) => reportProgress(context, member, watchId),
    unwatch: (context, member, { watchId }) => unwatchForClient(context, member, watchId),
    'lease-grant'(context, member, { requestId, ttlMs }) {
      executeForClient(context, member, 'lease-grant', { kind: 'lease-grant', requestId, ttlMs });
    },
    'lease-keep-alive': (context, member, { leaseId }) => keepAliveForClient(context, member, leaseId),
    'lease-revoke'(context, member, { requestId, leaseId }) {
      executeForClient(context, member, 'lease-revoke', { kind: 'lease-revoke', requestId, leaseId });
    },
    'lease-grant-as'(context, member, { requestId, leaseId, ttlMs }) {
      executeForClient(context, member, 'lease-grant', { kind: 'lease-grant', requestId, ttlMs, leaseId });
    },
    'lease-time-to-live': (context, member, { leaseId, keys }) => readTimeToLive(context, member, leaseId, keys),
    'lease-list': (context, member) => listLeases(context, member),
    compact(context, member, { requestId, revision }) {
      // The store keeps a quiet watch alive only if it knows the watch.
      if (member.watches.size > 0) sendRound(context, member);
      executeForClient(context, member, 'compact', { kind: 'compact', requestId, revision });
    },
    campaign(context, member, { election, candidate }) {
      checkDeadline(context, member);
      campaign(context, member, election, candidate);
    },
    resign(context, member, { election, token }) {
      checkDeadline(context, member);
      resign(context, member, election, token);
    },
    'try-lock'(context, member, { election, candidate }) {
      checkDeadline(context, member);
      campaign(context, member, election, candidate, true);
    },
    proclaim(context, member, message) {
      checkDeadline(context, member);
      proclaim(context, member, message);
    },
    'read-leader': (context, member, { election }) => readLeader(context, member, election),
    'observe-election': (context, member, { election }) => observeElection(context, member, election),
    'unobserve-election': (context, member, { election }) => unobserveElection(context, member, election),
    'watch-members': (context, member) => watchMembers(context, member, context.sender),
  };
}

function onStore(): Handlers {
  return {
    'store-elsewhere'(context, member, { leader }) {
      checkDeadline(context, member);
      if (!followRedirection(context, member, leader)) return;
      sendAgain(context, member);
      sendKeepAlive(context, member);
    },
    'store-executed'(context, member, message) {
      recordResponse(context, member);
      checkDeadline(context, member);
      handleExecuted(context, member, message);
    },
    'store-read-done'(context, member, message) {
      recordResponse(context, member);
      checkDeadline(context, member);
      handleReadResponse(context, member, message);
    },
    'store-read-failed': handleReadResponse,
    'store-kept'(context, member, message) {
      recordResponse(context, member);
      checkDeadline(context, member);
      const continuation = takePending(member, keepAliveId(message.attempt))?.continuation;
      if (continuation?.for === 'client') handleKeepAliveResponse(context, continuation, message);
      else handleKept(context, member, message);
    },
    'store-lease-gone'(context, member, message) {
      const continuation = takePending(member, keepAliveId(message.attempt))?.continuation;
      if (continuation?.for === 'client') handleKeepAliveResponse(context, continuation, message);
      else handleLeaseGone(context, member, message.leaseId);
    },
    'store-lease-time-left': (context, member, message) => handleLeaseResponse(context, member, message),
    'store-lease-unknown': (context, member, message) => handleLeaseResponse(context, member, message),
    'store-leases-listed': (context, member, message) => handleLeaseResponse(context, member, message),
    'store-watching': (context, member, { leader }) => recordWatchAck(context, member, leader),
    'store-watch-batch'(context, member, message) {
      checkDeadline(context, member);
      const watch = message.session === member.name ? member.watches.get(message.watchId) : undefined;
      if (watch === undefined) return;
      const changes = acceptBatch(context, member, watch, message);
      for (const change of changes) deliver(context, member, watch, change);
      notifyProgress(context, watch, changes.at(-1)?.revision ?? 0, message);
    },
    'store-watch-failed'(context, member, message) {
      const watch = message.session === member.name ? member.watches.get(message.watchId) : undefined;
      if (watch !== undefined) failWatch(context, member, watch, message);
    },
  };
}

function onTimers(): Handlers {
  return {
    'keep-alive-due': (context, member) => sendKeepAlive(context, member),
    'session-deadline': (context, member) => onDeadlineTimer(context, member),
    'session-again'(context, member) {
      if (member.session.phase === 'none') startSession(context, member);
    },
    'retry-due'(context, member) {
      checkDeadline(context, member);
      for (const pending of retryDue(context, member)) {
        if (pending.continuation.for === 'client') failTimedOut(context, pending, pending.continuation);
      }
    },
    'round-due': (context, member) => sendRound(context, member),
  };
}

function handleExecuted(
  context: MemberContext,
  member: Member,
  executed: Extract<StoreAnswer, { type: 'store-executed' }>,
): void {
  const { requestId, outcome } = executed;
  member.storePosition = executed.position ?? member.storePosition;
  if (member.probing !== 'off' && requestId === probeId(member))
    return handleProbed(context, member, executed.position);
  const pending = takePending(member, requestId);
  if (pending === undefined || retryIfUnknown(context, member, pending, outcome)) return;
  const { continuation } = pending;
  switch (continuation.for) {
    case 'client':
      if (!handleProclaimOutcome(context, continuation, outcome))
        handleChangeOutcome(context, member, continuation, {
          ...executed,
          outcome: settleCopies(context, member, pending, outcome),
        });
      return;
    case 'session':
      return handleSessionGrant(context, member, pending, outcome);
    case 'registration':
      if (!handleRegistration(context, member, outcome)) loseSession(context, member, 'gone');
      return;
    case 'entry':
      if (!handleEntryOutcome(context, member, continuation.election, continuation.serial, outcome))
        loseSession(context, member, 'gone');
      return;
    case 'resignation':
      for (const reply of continuation.replies) {
        context.answer<CoordinatorAnswer>(reply, { type: 'resigned', election: continuation.election });
      }
      return;
    default:
      return;
  }
}

function handleReadResponse(
  context: MemberContext,
  member: Member,
  message: Extract<StoreAnswer, { type: 'store-read-done' | 'store-read-failed' }>,
): void {
  const continuation = takePending(member, message.readId)?.continuation;
  const isLeaderRead =
    continuation?.for === 'client' && continuation.verb === 'leader' && message.type === 'store-read-done';
  if (isLeaderRead) return handleLeaderRead(context, continuation, message.revision, message.results);
  if (continuation?.for === 'client') return handleClientRead(context, member, continuation, message);
  if (continuation === undefined || message.type === 'store-read-failed') return;
  const { revision, results } = message;
  if (continuation.for === 'roll-call') handleMembersRead(context, member, revision, results);
  else if (continuation.for === 'check') {
    handleLeadershipCheck(context, member, continuation.election, continuation.serial, revision, results);
  } else if (continuation.for === 'refresh') {
    handleQueueRefresh(context, member, continuation.election, continuation.serial, revision, results);
  } else if (continuation.for === 'observation') {
    handleObserverRead(context, member, continuation.serial, revision, results);
  }
}

function handleLeaseResponse(context: MemberContext, member: Member, message: LeaseReading): void {
  const continuation = takePending(member, message.readId)?.continuation;
  if (continuation?.for === 'client') replyToLeaseQuery(context, member, continuation, message);
}

function deliver(context: MemberContext, member: Member, watch: MemberWatch, { revision, events }: Change): void {
  const { owner } = watch;
  if (owner.for === 'client') {
    const { client, watchId } = owner;
    const clientEvents = eventsOutOf(member.options.namespace, events);
    context.send<CoordinatorAnswer>(client, { type: 'watch-events', watchId, revision, events: clientEvents });
  } else if (owner.for === 'candidacy') {
    handleElectionEvents(context, member, owner.election, owner.serial, events);
  } else if (owner.for === 'observation') {
    handleObserverEvents(context, member, owner.serial, revision, events);
  } else {
    handleMemberEvents(context, member, events);
  }
}

function failWatch(
  context: MemberContext,
  member: Member,
  watch: MemberWatch,
  { error, detail }: Extract<StoreAnswer, { type: 'store-watch-failed' }>,
): void {
  endWatch(context, member, watch, error);
  const { owner } = watch;
  if (owner.for === 'client' && watch.nextRevision === 0) {
    context.answer<CoordinatorAnswer>(owner.reply, { type: 'failed', requestId: owner.watchId, error, detail });
  } else if (owner.for === 'client') {
    context.send<CoordinatorAnswer>(owner.client, { type: 'watch-ended', watchId: owner.watchId, error });
  } else if (owner.for === 'candidacy') {
    refreshQueue(context, member, owner.election, owner.serial);
  } else if (owner.for === 'observation') {
    restartObserver(context, member, owner.serial);
  } else {
    readMembers(context, member);
  }
}
