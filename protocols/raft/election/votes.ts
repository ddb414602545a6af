import { onGroupExists } from '../identity/first-start.js';
import { isUnreported } from '../identity/watermarks.js';
import { saveHardState } from '../log/durability.js';
import { isUpToDate } from '../log/log.js';
import type { RaftMessageOf } from '../messages.js';
import { observeRaft } from '../observations.js';
import { answeringPeer, memberAddress, sendingMember, type RaftState, type RaftTurn } from '../state.js';
import { countVote } from './election.js';
import { postponeElection } from './election-timer.js';
import { observeTerm, waitsForPeers } from './roles.js';

/**
 * Grants one vote per term, to a candidate whose log is at least as up to date (§5.2, §5.4.1). The candidate's
 * configuration may be newer, so this member responds even if it does not list the candidate or itself as a voter.
 */
export function onRequestVote(turn: RaftTurn, message: RaftMessageOf<'request-vote'>): void {
  const { context, state } = turn;
  const candidate = sendingMember(context, state);
  if (candidate === '') return;
  if (!state.identity.isKnown) return onGroupExists(turn);
  if (mayLeadFromBackup(turn, candidate)) return;
  if (!message.transfer && hasRecentLeader(turn)) return;
  observeTerm(turn, message.term);
  const granted = mayVoteFor(state, candidate, message);
  if (granted && state.votedFor === '') {
    state.votedFor = candidate;
    saveHardState(turn);
    observeRaft(context, { type: 'raft-voted', term: state.term, candidate });
  }
  if (granted) postponeElection(turn);
  context.send(memberAddress(state, candidate), { type: 'vote', term: state.term, granted });
}

/** A candidate of release 0.5.0 would not wait for the opening entry, so its voters wait instead. */
function mayLeadFromBackup(turn: RaftTurn, candidate: string): boolean {
  return isUnreported(turn, candidate) && waitsForPeers(turn);
}

/**
 * Leader stickiness (thesis, §4.2.3): whether this member is the leader or has heard from a leader within the minimum
 * election timeout. If so, the member ignores vote requests and their terms, so that a removed or isolated member
 * cannot depose a working leader.
 */
export function hasRecentLeader({ context, state }: RaftTurn): boolean {
  const { leaderStickiness, electionTimeoutMs } = state.parameters;
  if (!leaderStickiness) return false;
  return state.role === 'leader' || context.nowMs() - state.leaderHeardMs < electionTimeoutMs.min;
}

/**
 * Whether this member can vote for the candidate. The member's role need not be checked, because a candidate or leader
 * has already voted for itself.
 */
function mayVoteFor(state: RaftState, candidate: string, message: RaftMessageOf<'request-vote'>): boolean {
  if (message.term < state.term) return false;
  if (state.votedFor !== '' && state.votedFor !== candidate) return false;
  return isUpToDate(state.log, message.lastIndex, message.lastTerm);
}

/** Counts a vote once, and only in the term in which it was granted. */
export function onVote(turn: RaftTurn, message: RaftMessageOf<'vote'>): void {
  const { context, state } = turn;
  const voter = answeringPeer(context, state);
  if (voter === '') return;
  observeTerm(turn, message.term);
  if (message.term < state.term) return;
  if (state.role !== 'candidate') return;
  if (message.granted) observeRaft(context, { type: 'raft-vote-received', term: message.term, voter });
  countVote(turn, voter, message.granted);
}

/**
 * Replies whether this member would vote for the sender, without changing its term, vote or election timer (thesis,
 * §9.6). A rejection carries the current term so that a stale sender can catch up.
 */
export function onRequestPreVote(turn: RaftTurn, message: RaftMessageOf<'request-pre-vote'>): void {
  const { context, state } = turn;
  const candidate = sendingMember(context, state);
  if (candidate === '') return;
  if (!state.identity.isKnown) return onGroupExists(turn);
  if (mayLeadFromBackup(turn, candidate)) return;
  const { term, lastIndex, lastTerm } = message;
  const granted = term > state.term && !hasRecentLeader(turn) && isUpToDate(state.log, lastIndex, lastTerm);
  const answer = { type: 'pre-vote', term: granted ? term : state.term, granted } as const;
  context.send(memberAddress(state, candidate), answer);
}

/** Counts a pre-vote, but only for the requested term. */
export function onPreVote(turn: RaftTurn, message: RaftMessageOf<'pre-vote'>): void {
  const { context, state } = turn;
  const voter = answeringPeer(context, state);
  if (voter === '') return;
  if (!message.granted) observeTerm(turn, message.term);
  if (state.role !== 'pre-candidate') return;
  if (!message.granted || message.term === state.term + 1) countVote(turn, voter, message.granted);
}
