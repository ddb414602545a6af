import { actor, type Actor, type Question } from '../../../runtime/actor/actor.js';
import { warnOfBug } from '../../../runtime/actor/turn.js';
import { recordAttempt, UNKNOWN_POSITION, validateRequestId } from '../../coordinator/index.js';
import {
  applyNotice,
  applySummary,
  lessorConfirmed,
  lessorFailed,
  lessorProposed,
  onLessorTimers,
  propose,
  query,
  raftAddress,
  handleStatus,
  type QueryAnswer,
  type StoreNotice,
  type StoreSummary,
} from '../../replicated-store/index.js';
import {
  defaultStoreLimits,
  findOperationsFault,
  hasSkipped,
  unpackOutcome,
  type Outcome,
  type PackedOutcome,
  type StoreCommand,
} from '../../store/index.js';
import { answerClient, answerOf, failClient, failTransaction, continuationOfResponse } from './replies.js';
import {
  advanceElection,
  advanceElections,
  afterElect,
  afterResign,
  applyElectionEvents,
  onCampaign,
  onResign,
  onTakeoverDue,
  restoreElections,
  retryElect,
  withdrawEverywhere,
} from './elections.js';
import { coordinatorAnswers, onKeepLease, onLeaseKeepAlive, onLeaseKeeping } from './leases.js';
import { leadView, onMemberView, onMemberViewDue, onWatchMembers, stopView } from './member-view.js';
import {
  initialCoordinator,
  raftCoordinatorMessages,
  type CoordinatorMessage,
  type CoordinatorMessageOf,
  type CoordinatorParameters,
  type CoordinatorState,
  type CoordinatorTurn,
  type Continuation,
} from './state.js';
import { countRequest, updateSleep } from './sleep.js';
import { startWatch, endWatchesOf, onUnwatch, onWatch, refuseWatch, serveAll, serveChange } from './watches.js';

/** Implements the coordinator API (`protocols/coordinator`) on top of the local Raft actor. It has no durable state. */
export const raftCoordinatorActor: Actor<CoordinatorState, CoordinatorMessage, CoordinatorParameters> = actor(
  raftCoordinatorMessages,
  {
    init: (parameters: CoordinatorParameters) => initialCoordinator(parameters),
    start: (context) => context.send(raftAddress(context), { type: 'subscribe' }),
    on: {
      txn: (context, state, message) => onTransaction({ context, state }, message),
      read: (context, state, message) => onRead({ context, state }, message),
      watch: (context, state, message) => onWatch({ context, state }, message),
      unwatch: (context, state, message) => onUnwatch({ context, state }, message),
      'lease-grant': (context, state, message) => onLeaseGrant({ context, state }, message),
      'lease-keep-alive': (context, state, message) => onLeaseKeepAlive({ context, state }, message),
      'lease-revoke': (context, state, message) => onLeaseRevoke({ context, state }, message),
      campaign: (context, state, message) => onCampaign({ context, state }, message),
      resign: (context, state, message) => onResign({ context, state }, message),
      'watch-members': (context, state) => onWatchMembers({ context, state }),
      'keep-lease': (context, state, message) => onKeepLease({ context, state }, message),
      'lease-keeping'(context, state, message) {
        const continuation = continuationOfResponse({ context, state });
        if (continuation?.for === 'keep-lease-elsewhere') onLeaseKeeping({ context, state }, continuation, message);
      },
      'member-view'(context, state, message) {
        if (onMemberView({ context, state }, message)) advanceElections({ context, state });
      },
      'raft-status': (context, state, message) => onRaftStatus({ context, state }, message),
      'raft-applied': (context, state, message) => onRaftApplied({ context, state }, message),
      'raft-restored': (context, state, message) => onRaftRestored({ context, state }, message),
      proposed: (context, state, message) => onProposed({ context, state }, message),
      'propose-failed'(context, state, { error, detail }) {
        const turn = { context, state };
        const continuation = continuationOfResponse(turn);
        if (continuation !== undefined) onFailure(turn, continuation, error, detail);
      },
      'read-done': (context, state, message) => onReadDone({ context, state }, message),
      'read-failed'(context, state, { error, detail }) {
        const turn = { context, state };
        const continuation = continuationOfResponse(turn);
        if (continuation !== undefined) onFailure(turn, continuation, error, detail);
      },
      ...onLessorTimers,
      'member-view-due': (context, state) => onMemberViewDue({ context, state }),
      'sleep-due': (context, state) => updateSleep({ context, state }),
      'takeover-due': (context, state, message) => onTakeoverDue({ context, state }, message),
    },
    signals: {
      askTimedOut: (context, state, question) => onTimedOut({ context, state }, question),
      terminated(context, state, ended) {
        state.memberViewers.delete(ended);
        endWatchesOf({ context, state }, ended);
        withdrawEverywhere({ context, state }, ended);
      },
    },
  },
);

function onTransaction(turn: CoordinatorTurn, message: CoordinatorMessageOf<'txn'>): void {
  const { context, state } = turn;
  const { requestId, compare, then, else: otherwise } = message;
  const continuation = { for: 'txn', replyTo: context.replyTo(), requestId } as const;
  const isDeployed = state.options.isDeployed === true;
  const problem = isDeployed ? validateRequestId(context, state.options.members, state.sent, message) : undefined;
  if (problem !== undefined) {
    warnOfBug(context, 'request-id', problem);
    return failClient(turn, continuation.replyTo, requestId, 'invalid', problem);
  }
  const position = isDeployed ? recordAttempt(context, state.sent, requestId, state.applied) : undefined;
  // A leader of release 0.5.0 drops a proposal with `after`. So omit it for such a leader, unless the id may be old.
  const mayLeaderBeOld = state.applied > 0 && !hasSkipped(state.store);
  const after = mayLeaderBeOld && position !== UNKNOWN_POSITION ? undefined : position;
  change(turn, requestId, { kind: 'txn', requestId: '', compare, then, else: otherwise }, continuation, after);
}

/** Proposes a write. Raft deduplicates by `requestId`, so the command itself has none. */
function change(
  turn: CoordinatorTurn,
  requestId: string,
  command: StoreCommand,
  continuation: Continuation,
  after?: number,
): void {
  countRequest(turn);
  propose(turn.context, turn.state, requestId, command, continuation, { direct: false, after });
}

function onRead(turn: CoordinatorTurn, { operations }: CoordinatorMessageOf<'read'>): void {
  const replyTo = turn.context.replyTo();
  const writes = operations.some((operation) => operation.kind !== 'get' && operation.kind !== 'range');
  const problem = writes
    ? 'operations: a read accepts only get and range; use a transaction for writes'
    : findOperationsFault('operations', operations, defaultStoreLimits);
  if (problem !== undefined) return failClient(turn, replyTo, '', 'invalid', problem);
  countRequest(turn);
  query(turn.context, turn.state, { kind: 'read', operations }, { for: 'read', replyTo });
}

function onLeaseGrant(turn: CoordinatorTurn, { requestId, ttlMs }: CoordinatorMessageOf<'lease-grant'>): void {
  const continuation = { for: 'lease-grant', replyTo: turn.context.replyTo(), requestId } as const;
  change(turn, requestId, { kind: 'lease-grant', requestId: '', ttlMs }, continuation);
}

function onLeaseRevoke(turn: CoordinatorTurn, { requestId, leaseId }: CoordinatorMessageOf<'lease-revoke'>): void {
  const continuation = { for: 'lease-revoke', replyTo: turn.context.replyTo(), requestId } as const;
  change(turn, requestId, { kind: 'lease-revoke', requestId: '', leaseId }, continuation);
}

/** Handles a change in the local Raft actor's role, term, leader or list of reachable members. */
function onRaftStatus(turn: CoordinatorTurn, message: CoordinatorMessageOf<'raft-status'>): void {
  const { context, state } = turn;
  const hasLostLeadership = message.role !== 'leader' && state.role === 'leader';
  handleStatus(context, state, message);
  state.isSole = message.maySleep === true;
  updateSleep(turn);
  if (hasLostLeadership) stopView(turn);
  if (message.role === 'leader') leadView(turn, message.inContact);
  advanceElections(turn);
}

function onRaftApplied(turn: CoordinatorTurn, event: CoordinatorMessageOf<'raft-applied'>): void {
  const { context, state } = turn;
  const { index, notices } = event;
  for (const plain of notices) {
    const notice = plain as StoreNotice;
    applyNotice(context, state, notice);
    if (notice.kind !== 'applied') continue;
    const { events } = notice.applied;
    serveChange(turn, events);
    applyElectionEvents(turn, events);
  }
  state.applied = index;
}

function onRaftRestored(turn: CoordinatorTurn, message: CoordinatorMessageOf<'raft-restored'>): void {
  const summary = message.summary as StoreSummary;
  const { state } = turn;
  applySummary(state, summary);
  state.applied = message.index;
  serveAll(turn);
  restoreElections(turn, summary.entries);
}

function onProposed(turn: CoordinatorTurn, message: CoordinatorMessageOf<'proposed'>): void {
  const continuation = continuationOfResponse(turn);
  const outcome = unpackOutcome(message.result as PackedOutcome | Outcome);
  switch (continuation?.for) {
    case 'txn':
    case 'lease-grant':
    case 'lease-revoke':
      return answerClient(turn, continuation.replyTo, answerOf(continuation.requestId, outcome, turn.state));
    case 'campaign':
      return afterElect(turn, continuation.election, continuation.client, outcome);
    case 'resign':
      return afterResign(turn, continuation.election, continuation.replyTo);
    case 'keep-alive':
    case 'note':
      return lessorProposed(turn.context, turn.state, continuation, coordinatorAnswers);
    default:
      // A lease expiry is handled when the replica reports the applied entry, not here.
      return;
  }
}

function onReadDone(turn: CoordinatorTurn, message: CoordinatorMessageOf<'read-done'>): void {
  const continuation = continuationOfResponse(turn);
  const found = message.result as QueryAnswer;
  switch (continuation?.for) {
    case 'read': {
      if (found.kind !== 'read') return;
      const { revision, results } = found;
      return answerClient(turn, continuation.replyTo, {
        type: 'read-done',
        revision,
        results,
        usage: turn.state.usage,
      });
    }
    case 'watch': {
      if (found.kind !== 'revision') return;
      const { replyTo, client, watchId, prefix } = continuation;
      return startWatch(turn, replyTo, client, watchId, prefix, found.revision + 1);
    }
    case 'keep-alive':
    case 'promotion':
      return lessorConfirmed(turn.context, turn.state, continuation, coordinatorAnswers);
    default:
      return;
  }
}

function onTimedOut(turn: CoordinatorTurn, question: Question): void {
  const continuation = question.tag as Continuation;
  onFailure(
    turn,
    continuation,
    'unanswered',
    `no response from ${question.to} within ${turn.state.options.raftTimeoutMs} ms`,
  );
}

function onFailure(
  turn: CoordinatorTurn,
  continuation: Continuation,
  failure: 'unavailable' | 'unknown' | 'invalid' | 'unanswered',
  detail: string,
): void {
  const error = failure === 'unanswered' ? 'unknown' : failure;
  switch (continuation.for) {
    case 'txn':
      return failTransaction(turn, continuation.replyTo, continuation.requestId, error, detail);
    case 'lease-grant':
    case 'lease-revoke':
      return failClient(turn, continuation.replyTo, continuation.requestId, error, detail);
    case 'read':
      return failClient(turn, continuation.replyTo, '', 'unavailable', detail);
    case 'watch':
      return refuseWatch(turn, continuation.replyTo, continuation.watchId, 'unavailable');
    case 'keep-lease-elsewhere':
      return failClient(turn, continuation.replyTo, '', error, detail);
    case 'campaign':
      return retryElect(turn, continuation.election);
    case 'resign':
      failClient(turn, continuation.replyTo, '', error, detail);
      // The key may still name this node, and a client that is stopping does not resign again.
      return advanceElection(turn, continuation.election);
    default:
      return lessorFailed(turn.context, turn.state, continuation, failure, coordinatorAnswers);
  }
}
