import { actor, ESCALATE, type Actor, type ActorSpec } from '../../runtime/actor/actor.js';
import { isWithin, type Address } from '../../runtime/actor/address.js';
import type { Context } from '../../runtime/actor/context.js';
import { onElectionDue, onVotesDue } from './election/election.js';
import { hasTopPriority } from './election/priorities.js';
import { isStaleRound } from './election/roles.js';
import { onTimeoutNow, onTransferLeadership } from './election/transfer.js';
import { hasRecentLeader, onPreVote, onRequestPreVote, onRequestVote, onVote } from './election/votes.js';
import { observeConfiguration } from './configuration/active.js';
import { observeRecovery, recordFounders, recoverState } from './log/recovery.js';
import { onChangeConfiguration } from './configuration/membership.js';
import {
  haltAfterLoss,
  introduce,
  onIntroduce,
  onIntroduced,
  onIntroductionsDue,
  onYouAccepted,
  onYouLed,
} from './identity/identity.js';
import { onGroupExists, onListeningDue, onProbe, startListening } from './identity/first-start.js';
import { onWatermarks, reportWatermarks } from './identity/watermarks.js';
import { advanceDurableIndex } from './log/durability.js';
import type { AnyStateMachine } from './machine.js';
import { checkMachine, summaryOf } from './machine-calls.js';
import { raftMessages, type RaftAnswer, type RaftMessage } from './messages.js';
import { narrateDurable, narrateReceipt, narrateStart, narrateTurn } from './narration/narration.js';
import { firstStartFor, raftParameters, type RaftParameters } from './parameters.js';
import { onForwardAnswered, onForwardTimedOut, onPropose, onRegisterSession } from './proposals.js';
import { honourLeaseAfterRestart } from './reads/lease.js';
import { answerAppliedReads, onRead, onReadIndex, onReadIndexConfirmed } from './reads/reads.js';
import { applyCommitted } from './replication/commit.js';
import {
  onAppendAccepted,
  onAppendEntries,
  onAppendRejected,
  onHeartbeatDue,
  onSnapshotReceived,
} from './replication/replication.js';
import { armElectionTimer, postponeElection } from './election/election-timer.js';
import { afterProgress } from './replication/after-progress.js';
import { answeringPeer, identify, initialState, sendingMember, type RaftState, type RaftTurn } from './state.js';
import { continueInstalling, onInstallSnapshot } from './snapshots/installing.js';
import { onSnapshotDue } from './snapshots/background.js';
import { statusOf } from './status.js';

/**
 * The Raft consensus algorithm (Ongaro & Ousterhout, "In Search of an Understandable Consensus Algorithm", 2014,
 * extended version) as an actor. It replicates `machine` across `params.members`. Send it `propose` and `read` with
 * `ask`; see `messages.ts` and README.md.
 */
export function raft(machine: AnyStateMachine): Actor<RaftState, RaftMessage, RaftParameters> {
  checkMachine(machine);
  const member = raftActor(machine);
  return extensionOf(machine)?.extend(member) ?? member;
}

function raftActor(machine: AnyStateMachine): RaftActor {
  const turnOf = (context: Context<RaftMessage>, state: RaftState): RaftTurn => {
    narrateTurn(context, state);
    return { context, state, machine };
  };
  /** Builds the handler arguments for a peer message, and traces the receipt of the message. */
  const turnFor = (context: Context<RaftMessage>, state: RaftState, message: RaftMessage): RaftTurn => {
    const turn = turnOf(context, state);
    if (state.narration !== undefined && willProcess(turn, message)) narrateReceipt(turn, message);
    return turn;
  };
  return actor(raftMessages, {
    init: (params: RaftParameters) => initialState(params, machine),
    recover: (durable, params) => recoverState(durable, params, machine),
    start: (context, state, params) => start(turnOf(context, state), params),
    on: {
      'request-vote': (context, state, message) => onRequestVote(turnFor(context, state, message), message),
      vote: (context, state, message) => onVote(turnFor(context, state, message), message),
      'request-pre-vote': (context, state, message) => onRequestPreVote(turnOf(context, state), message),
      'pre-vote': (context, state, message) => onPreVote(turnOf(context, state), message),
      'append-entries': (context, state, message) => onAppendEntries(turnFor(context, state, message), message),
      'append-accepted': (context, state, message) => onAppendAccepted(turnFor(context, state, message), message),
      'install-snapshot': (context, state, message) => onInstallSnapshot(turnFor(context, state, message), message),
      'snapshot-received': (context, state, message) => onSnapshotReceived(turnOf(context, state), message),
      'append-rejected': (context, state, message) => onAppendRejected(turnFor(context, state, message), message),
      ...identityHandlers(turnOf),
      'snapshot-due'(context, state) {
        const turn = turnOf(context, state);
        onSnapshotDue(turn);
        continueInstalling(turn);
      },
      'apply-due'(context, state) {
        const turn = turnOf(context, state);
        applyCommitted(turn);
        answerAppliedReads(turn);
      },
      'election-due': (context, state) => onElectionDue(turnOf(context, state)),
      'timeout-now': (context, state, message) => onTimeoutNow(turnOf(context, state), message),
      'votes-due': (context, state) => onVotesDue(turnOf(context, state)),
      'heartbeat-due': (context, state) => onHeartbeatDue(turnOf(context, state)),
      propose: (context, state, message) => onPropose(turnOf(context, state), message),
      'register-session': (context, state, message) => onRegisterSession(turnOf(context, state), message),
      'change-configuration': (context, state, message) => onChangeConfiguration(turnOf(context, state), message),
      proposed: (context, state, message) => onForwardAnswered(turnOf(context, state), message),
      'propose-failed': (context, state, message) => onForwardAnswered(turnOf(context, state), message),
      read: (context, state, message) => onRead(turnOf(context, state), message),
      'read-index': (context, state) => onReadIndex(turnOf(context, state)),
      'read-index-confirmed': (context, state, message) => onReadIndexConfirmed(turnOf(context, state), message),
      'read-failed': (context, state, message) => onForwardAnswered(turnOf(context, state), message),
      'transfer-leadership': (context, state, message) => onTransferLeadership(turnOf(context, state), message),
      subscribe: (context, state) => subscribe(turnOf(context, state)),
    },
    signals: {
      durable(context, state, lsn) {
        const turn = turnOf(context, state);
        haltAfterLoss(turn, lsn);
        narrateDurable(context, state, lsn);
        if (advanceDurableIndex(turn, lsn)) afterProgress(turn);
      },
      askTimedOut: (context, state, question) => onForwardTimedOut(turnOf(context, state), question),
    },
  });
}

function identityHandlers(turnOf: (context: Context<RaftMessage>, state: RaftState) => RaftTurn): RaftActor['on'] {
  return {
    introduce: (context, state, { disk }) => onIntroduce(turnOf(context, state), disk),
    'get-founders': (context, { parameters, identity }) =>
      context.reply({ type: 'founders', members: parameters.members, disk: identity.disk }),
    founders: (context, state, { members, disk }) => onIntroduce(turnOf(context, state), disk, members),
    introduced: (context, state, message) => onIntroduced(turnOf(context, state), message),
    'you-accepted': (context, state, message) => onYouAccepted(turnOf(context, state), message),
    'you-led': (context, state, message) => onYouLed(turnOf(context, state), message),
    watermarks: (context, state, message) => onWatermarks(turnOf(context, state), message),
    'introductions-due': (context, state) => onIntroductionsDue(turnOf(context, state)),
    'orrery-probe': (context, state) => onProbe(turnOf(context, state)),
    'group-exists': (context, state) => onGroupExists(turnOf(context, state)),
    'listening-due': (context, state) => onListeningDue(turnOf(context, state)),
  };
}

function start(turn: RaftTurn, given: RaftParameters): void {
  identify(turn.context, turn.state);
  haltAfterLoss(turn);
  narrateStart(turn.context, turn.state);
  turn.state.hasTopPriority = hasTopPriority(turn.state);
  observeRecovery(turn);
  observeConfiguration(turn);
  honourLeaseAfterRestart(turn);
  recordFounders(turn, given);
  introduce(turn);
  startListening(turn);
  reportWatermarks(turn);
  postponeElection(turn);
  armElectionTimer(turn);
}

/** Returns true if the handler will process this peer message, and false if it will ignore it. */
function willProcess(turn: RaftTurn, message: RaftMessage): boolean {
  const { context, state } = turn;
  switch (message.type) {
    case 'request-vote':
      if (!state.identity.isKnown || (!message.transfer && hasRecentLeader(turn))) return false;
      break;
    case 'append-entries':
    case 'install-snapshot':
      if (isStaleRound(state, message.term, message.round)) return false;
      break;
    default:
      return answeringPeer(context, state) !== '';
  }
  return sendingMember(context, state) !== '';
}

function subscribe(turn: RaftTurn): void {
  const { context, state } = turn;
  if (!isWithin(state.self, context.sender)) return;
  const subscriber: Address<RaftAnswer> = context.sender;
  state.subscribers.add(subscriber);
  context.send(subscriber, statusOf(state));
  const index = state.applied;
  if (index === 0) return context.send(subscriber, { type: 'raft-applied', index, notices: [] });
  context.send(subscriber, { type: 'raft-restored', index, summary: summaryOf(turn) });
}

/** The default path of the Raft actor. */
export const RAFT_ACTOR = 'raft';

/**
 * Returns the spec of a member's Raft actor. If the actor fails, the node stops, because a member that has violated an
 * invariant must not keep voting. Throws a RangeError for invalid parameters.
 */
export function raftMember(
  machine: AnyStateMachine,
  parameters: Parameters<typeof raftParameters>[0],
  name: string = RAFT_ACTOR,
): ActorSpec {
  const extension = extensionOf(machine);
  const params = raftParameters({ ...extension?.defaults, ...parameters });
  return {
    name,
    definition: raft(machine),
    params,
    // A `stateMachine` starts the precautions of `isDeployed` with its own switch to cluster version 15.
    deployedParams: (host) => ({ isDeployed: extension === undefined, ...firstStartFor(params, host) }),
    supervision: ESCALATE,
  };
}

export type RaftActor = Actor<RaftState, RaftMessage, RaftParameters>;

/** What a `stateMachine` adds to its members. The machine carries it, so that other members do not load that code. */
export interface MemberExtension {
  readonly defaults: Partial<RaftParameters>;
  extend(raft: RaftActor): RaftActor;
}

export const EXTENSION = Symbol('member extension');

export function extensionOf(machine: AnyStateMachine): MemberExtension | undefined {
  return (machine as { readonly [EXTENSION]?: MemberExtension })[EXTENSION];
}
