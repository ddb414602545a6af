import type { NodeId } from '../../../runtime/actor/address.js';
import { assert } from '../../../runtime/assert.js';
import { warn } from '../../../runtime/actor/turn.js';
import type { Plain } from '../../../runtime/schema/data.js';
import { membersOf } from '../configuration/configuration.js';
import { unreportedPeers } from '../identity/watermarks.js';
import { appendEntries, saveHardState } from '../log/durability.js';
import { entryAt, lastIndex, requestBytesAt, type LogEntry } from '../log/log.js';
import { observeRaft } from '../observations.js';
import { areAllMembersUpgraded, isDeployed } from '../parameters.js';
import { failReads } from '../reads/reads.js';
import { setFollowers } from '../replication/progress.js';
import { heartbeatToAll, replicateToAll } from '../replication/sending.js';
import type { RaftState, RaftTurn } from '../state.js';
import { notifyStatus } from '../status.js';
import {
  armElectionTimer,
  ELECTION_TIMER,
  HEARTBEAT_TIMER,
  postponeElection,
  REQUEST_VOTES_TIMER,
} from './election-timer.js';
import { concludeTransfer } from './transfer-outcome.js';

/**
 * Adopts a higher term and reverts to follower (§5.1). `votedFor` is cleared only here, because a vote is final within
 * its term.
 */
export function observeTerm(turn: RaftTurn, term: number): void {
  const { state } = turn;
  if (term <= state.term) return;
  state.term = term;
  state.votedFor = '';
  state.leader = '';
  state.heardRound = -1;
  saveHardState(turn);
  if (state.role === 'follower') notifyStatus(turn);
  else becomeFollower(turn);
}

/**
 * Steps down to follower. A leader's pending proposals fail with `unknown`, because the next leader may still commit
 * those entries.
 */
export function becomeFollower(turn: RaftTurn): void {
  const { context, state } = turn;
  assert(state.role !== 'follower', 'the member is already a follower');
  const from = state.role;
  state.role = 'follower';
  state.votes.clear();
  state.progress.clear();
  state.inContact = [];
  if (state.leader === state.self) state.leader = '';
  observeRaft(context, { type: 'raft-became-follower', term: state.term, from });
  if (from === 'leader') endLeadership(turn);
  else context.cancelTimer(REQUEST_VOTES_TIMER);
  notifyStatus(turn);
}

function endLeadership(turn: RaftTurn): void {
  const { context, state } = turn;
  context.cancelTimer(HEARTBEAT_TIMER);
  const detail = `${state.self} lost its leadership before the proposal was committed`;
  for (const [requestId, waiting] of state.proposals) {
    for (const replyTo of waiting)
      context.answer(replyTo, { type: 'propose-failed', requestId, error: 'unknown', detail });
  }
  state.proposals.clear();
  // Another leader may replace the entries at these indexes.
  state.originals.clear();
  state.sessionEntries.clear();
  failReads(turn, `${state.self} lost its leadership before the read was confirmed`);
  postponeElection(turn);
  armElectionTimer(turn);
}

/** Becomes a pre-candidate. The term and the vote do not change. */
export function becomePreCandidate(turn: RaftTurn): void {
  const { context, state } = turn;
  assert(state.role !== 'leader', 'a leader must not start an election');
  const from = state.role;
  state.role = 'pre-candidate';
  state.leader = '';
  state.votes.clear();
  observeRaft(context, { type: 'raft-became-pre-candidate', term: state.term, from });
  notifyStatus(turn);
}

/** Increments the term and votes for itself (§5.2). */
export function becomeCandidate(turn: RaftTurn, isTransfer: boolean): void {
  const { context, state } = turn;
  assert(state.role !== 'leader', 'a leader must not start an election');
  const from = state.role;
  state.role = 'candidate';
  state.isTransferElection = isTransfer;
  state.term += 1;
  state.votedFor = state.self;
  state.leader = '';
  state.heardRound = -1;
  state.votes.clear();
  saveHardState(turn);
  observeRaft(context, { type: 'raft-became-candidate', term: state.term, from });
  observeRaft(context, { type: 'raft-voted', term: state.term, candidate: state.self });
  notifyStatus(turn);
}

/**
 * Becomes leader and appends a no-op. Committing the no-op also commits the entries of earlier terms, which cannot be
 * committed by counting replicas (§5.4.2), and brings the commit index up to date (§8).
 */
export function becomeLeader(turn: RaftTurn): void {
  const { context, state } = turn;
  assert(state.role === 'candidate', `a ${state.role} cannot win an election`);
  assert(state.votedFor === state.self, 'the leader must have voted for itself');
  state.role = 'leader';
  state.leader = state.self;
  state.identity.ledTermMax = state.term;
  concludeTransfer(turn, state.self);
  state.votes.clear();
  Object.assign(state.reads, { round: 0, confirmingRound: 0, leaseUntilMs: -Infinity, isLeaseBarred: false });
  state.reads.roundsSent.length = 0;
  context.cancelTimer(ELECTION_TIMER);
  context.cancelTimer(REQUEST_VOTES_TIMER);
  setFollowers(state.progress, state.peers, lastIndex(state.log) + 1, context.nowMs());
  observeRaft(context, { type: 'raft-became-leader', term: state.term, lastIndex: lastIndex(state.log) });
  state.uncommittedBytes = 0;
  for (let index = state.applied + 1; index <= lastIndex(state.log); index++) {
    state.uncommittedBytes += requestBytesAt(state.log, index);
    const { requestId } = entryAt(state.log, index);
    if (requestId !== '') state.proposals.set(requestId, []);
  }
  appendEntries(turn, [...openingEntries(turn), { term: state.term, requestId: '', command: null }]);
  state.inContact = membersOf(state.configuration);
  notifyStatus(turn);
  heartbeatToAll(turn);
  context.setTimer(HEARTBEAT_TIMER, state.parameters.heartbeatMs, { type: 'heartbeat-due' });
}

const OPENING_ID_PREFIX = 'opening-of-term/';
const WAIT_WARNING_MS = 5000;

/**
 * Returns a new leader's entry with the machine's `openingCommand`, if there is one. The entry precedes the no-op, so no
 * log of a new group can start without it.
 */
function openingEntries(turn: RaftTurn): LogEntry[] {
  const { state } = turn;
  const command = openingCommand(turn);
  if (command === undefined) return [];
  state.openedTerm = state.term;
  return [{ term: state.term, requestId: `${OPENING_ID_PREFIX}${state.term}`, command }];
}

function openingCommand(turn: RaftTurn, assumesAllNew = false): Plain | undefined {
  const { context, state, machine } = turn;
  const { log, parameters, replica } = state;
  if (!isDeployed(parameters) || machine.openingCommand === undefined) return undefined;
  const areAllNew =
    assumesAllNew ||
    areAllMembersUpgraded(parameters) ||
    lastIndex(log) === 0 ||
    unreportedPeers(turn).length === 0 ||
    log.entries.some(({ requestId }) => requestId.startsWith(OPENING_ID_PREFIX));
  return machine.openingCommand(replica.machine, context.wallMs(), areAllNew);
}

/**
 * Data of release 0.5.0 may be a restored backup, which must not serve without the opening entry. So a member that cannot
 * append that entry leads only if a running member has caught up with a leader of that release, which proves an upgrade.
 */
export function waitsForPeers(turn: RaftTurn): boolean {
  const { watermarks } = turn.state.identity;
  if (watermarks.hasSeenOldMember) return false;
  if (openingCommand(turn) !== undefined || openingCommand(turn, true) === undefined) return false;
  // An upgraded member also waits for a moment before it hears the leader.
  const nowMs = turn.context.nowMs();
  if (nowMs - (watermarks.waitsSinceMs ??= nowMs) < WAIT_WARNING_MS) return true;
  const missing = unreportedPeers(turn).join(', ');
  const warning = `this store has data of release 0.5.0, which may be a backup, so it waits for ${missing} before it issues fencing tokens; start all members on this release, or give one member the option allMembersUpgraded (store.raft.allMembersUpgraded for a lease store) if none will run 0.5.0 again`;
  warn(turn.context, 'upgrade-waits', warning);
  return true;
}

/** Appends the opening entry in the middle of a term, if the group's last member has only now been upgraded. */
export function openIfDue(turn: RaftTurn): void {
  const { state } = turn;
  if (state.role !== 'leader' || state.openedTerm === state.term || unreportedPeers(turn).length > 0) return;
  const entries = openingEntries(turn);
  appendEntries(turn, entries);
  if (entries.length > 0) replicateToAll(turn);
}

/**
 * Whether a message is a delayed duplicate from a former leader. Leaders number their heartbeats (`round`), so a member
 * can recognise one that it has already seen. Such messages are ignored. Otherwise duplicates from a dead leader could
 * prevent a new election.
 */
export function isStaleRound(state: RaftState, term: number, round: number): boolean {
  if (term !== state.term || round > state.heardRound) return false;
  return state.role !== 'follower' || state.leader === '';
}

/**
 * Follows the leader of the current term. Only a new heartbeat round resets the election timer, because a repeated
 * round does not prove that the leader is still alive.
 */
export function follow(turn: RaftTurn, leader: NodeId, round: number): void {
  const { state } = turn;
  assert(state.role !== 'leader', `${leader} and ${state.self} both lead term ${state.term}`);
  if (round > state.heardRound) {
    state.heardRound = round;
    state.leaderHeardMs = turn.context.nowMs();
    postponeElection(turn);
  }
  if (state.leader === leader && state.role === 'follower') return;
  state.leader = leader;
  state.identity.lastLeader = { node: leader, term: state.term };
  concludeTransfer(turn, leader);
  if (state.role === 'follower') notifyStatus(turn);
  else becomeFollower(turn);
}
