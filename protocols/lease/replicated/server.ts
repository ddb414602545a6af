import { actor, type Actor } from '../../../runtime/actor/actor.js';
import type { Plain } from '../../../runtime/schema/data.js';
import {
  lessorConfirmed,
  lessorFailed,
  lessorProposed,
  onLessorTimers,
  raftAddress,
  handleStatus,
  type QueryAnswer,
  type StoreNotice,
  type StoreSummary,
} from '../../replicated-store/index.js';
import type { Outcome } from '../../store/index.js';
import { forgetIdleSessions, takeNext } from '../server/sessions.js';
import { REPLICATED_CELL } from '../server/stored.js';
import { handleNotice, handleSummary } from './applying.js';
import { answer, memberAnswers, continuationOf, redirectToLeader } from './responses.js';
import {
  afterExecute,
  startWatchAtCurrent,
  afterTimeToLive,
  executeFailed,
  onExecute,
  onKeepAlive,
  onLeases,
  onRead,
  onTimeToLive,
  onWatch,
} from './requests.js';
import { serverMessages, type ServerMessage, type ServerMessageOf } from './server-messages.js';
import {
  newReplicaServer,
  replicaDefaults,
  type Continuation,
  type ReplicaContext,
  type ReplicaOptions,
  type ReplicaServer,
} from './state.js';

/**
 * A server of the replicated lease store. The server runs on the same node as a Raft actor and handles the same
 * requests as the single-node store. The leader proposes writes, reads wait for a quorum to confirm the leader, and
 * watches are served from the local replica. The server itself stores only `REPLICATED_CELL`.
 */
export const replicatedLeaseServer: Actor<ReplicaServer, ServerMessage, Plain> = actor(serverMessages, {
  init: (params: Plain) => newReplicaServer({ ...replicaDefaults, ...(params as ReplicaOptions) }),
  recover({ log, snapshot }, params: Plain) {
    // An empty store would give out the same locks and fencing tokens again.
    if (log.entries.length > 0 || snapshot !== undefined)
      throw new Error(
        'this node holds the data of a single lease store, which a replicated store cannot take over; ' +
          'run it with leaseCoordinator and one node in `stores`, or start a new store on an empty data directory',
      );
    return newReplicaServer({ ...replicaDefaults, ...(params as ReplicaOptions) });
  },
  start(context) {
    context.storage.put(REPLICATED_CELL, true);
    context.send(raftAddress(context), { type: 'subscribe' });
  },
  on: {
    'store-execute': onExecute,
    'store-read': onRead,
    'store-keep-alive': onKeepAlive,
    'store-time-to-live': onTimeToLive,
    'store-leases': onLeases,
    'store-watch': onWatch,
    'store-watch-next': (context, server, message) => takeNext(context, server, message),
    'raft-status': (context, server, status) => handleStatus(context, server, status),
    'raft-applied'(context, server, { index, notices }) {
      for (const notice of notices) handleNotice(context, server, notice as StoreNotice);
      server.applied = index;
    },
    'raft-restored'(context, server, { index, summary }) {
      handleSummary(context, server, index, summary as StoreSummary);
      server.applied = index;
    },
    proposed: onProposed,
    'propose-failed'(context, server, { error, detail }) {
      const continuation = continuationOf(context.answerTag);
      if (continuation !== undefined) onFailure(context, server, continuation, error, detail);
    },
    'read-done': onReadDone,
    'read-failed'(context, server, { error, detail }) {
      const continuation = continuationOf(context.answerTag);
      if (continuation !== undefined) onFailure(context, server, continuation, error, detail);
    },
    ...onLessorTimers,
    'sessions-due': (context, server) => forgetIdleSessions(context, server),
  },
  signals: {
    askTimedOut(context, server, question) {
      const continuation = continuationOf(question.tag);
      const detail = 'the request to Raft timed out';
      if (continuation !== undefined) onFailure(context, server, continuation, 'unanswered', detail);
    },
  },
});

function onProposed(context: ReplicaContext, server: ReplicaServer, message: ServerMessageOf<'proposed'>): void {
  const continuation = continuationOf(context.answerTag);
  switch (continuation?.for) {
    case 'execute':
      return afterExecute(context, server, continuation, message.index, message.result as Outcome);
    case 'keep-alive':
    case 'note':
      return lessorProposed(context, server, continuation, memberAnswers);
    default:
      // A lease expiry is handled when the replica reports the applied entry, not here.
      return;
  }
}

function onReadDone(context: ReplicaContext, server: ReplicaServer, message: ServerMessageOf<'read-done'>): void {
  const continuation = continuationOf(context.answerTag);
  const found = message.result as QueryAnswer;
  switch (continuation?.for) {
    case 'read': {
      if (found.kind !== 'read') return;
      const { revision, results } = found;
      return answer(context, continuation.replyTo, {
        type: 'store-read-done',
        readId: continuation.readId,
        revision,
        results,
        usage: server.usage,
      });
    }
    case 'leases': {
      if (found.kind !== 'leases') return;
      const { leases, more } = found;
      return answer(context, continuation.replyTo, {
        type: 'store-leases-listed',
        readId: continuation.readId,
        leases,
        more,
      });
    }
    case 'time-to-live':
      return afterTimeToLive(context, server, continuation, found);
    case 'watch':
      return startWatchAtCurrent(context, server, continuation, found.kind === 'revision' ? found.revision : undefined);
    case 'keep-alive':
    case 'promotion':
      return lessorConfirmed(context, server, continuation, memberAnswers);
    default:
      return;
  }
}

function onFailure(
  context: ReplicaContext,
  server: ReplicaServer,
  continuation: Continuation,
  error: string,
  detail: string,
): void {
  switch (continuation.for) {
    case 'execute':
      return executeFailed(context, server, continuation, error, detail);
    case 'read':
    case 'leases':
    case 'time-to-live':
      return redirectToLeader(context, server, continuation.replyTo);
    case 'watch':
      return startWatchAtCurrent(context, server, continuation, undefined);
    default:
      return lessorFailed(context, server, continuation, error, memberAnswers);
  }
}
