import { mayCampaign } from '../configuration/active.js';
import { isVoter, voteResult } from '../configuration/configuration.js';
import { reportWatermarks } from '../identity/watermarks.js';
import { lastIndex, lastTerm } from '../log/log.js';
import { memberAddress, type RaftTurn } from '../state.js';
import { armElectionTimer, isInGracePeriod, postponeElection, REQUEST_VOTES_TIMER } from './election-timer.js';
import { becomeCandidate, becomeLeader, becomePreCandidate, waitsForPeers } from './roles.js';

/** Starts an election if the election timeout has expired. Otherwise re-arms the timer for the remaining time. */
export function onElectionDue(turn: RaftTurn): void {
  const { context, state } = turn;
  if (context.sender !== context.self || state.role === 'leader') return;
  if (isInGracePeriod(turn)) postponeElection(turn);
  const isDue = context.nowMs() >= state.electionDueMs;
  // Never inject an early election if lease reads are enabled, because they assume that every member waits for its
  // election timeout.
  const campaignsEarly = !isDue && state.parameters.leaseReads === null && context.faultPoint('raft.stand-early');
  if (isDue || campaignsEarly) postponeElection(turn);
  armElectionTimer(turn);
  if (!mayCampaign(state)) return;
  if (isDue) reportWatermarks(turn);
  if ((isDue || campaignsEarly) && waitsForPeers(turn)) return;
  if (campaignsEarly || (isDue && !state.parameters.preVote)) startElection(turn, false);
  else if (isDue) askForPreVotes(turn);
}

/**
 * Starts Pre-Vote (thesis, §9.6). The term increases only if a quorum would vote for this member, so a member that
 * cannot win does not disrupt the group.
 */
function askForPreVotes(turn: RaftTurn): void {
  becomePreCandidate(turn);
  countVote(turn, turn.state.self, true);
  if (turn.state.role === 'pre-candidate') requestVotes(turn);
}

/**
 * Starts an election (§5.2): the member increments its term, votes for itself and requests votes. The requests are sent
 * once the member's own vote is durable.
 * @param isTransfer True if the leader asked for this election. Voters then respond even if they have heard from the
 * leader recently.
 */
export function startElection(turn: RaftTurn, isTransfer: boolean): void {
  becomeCandidate(turn, isTransfer);
  countVote(turn, turn.state.self, true);
  if (turn.state.role === 'candidate') requestVotes(turn);
}

/** Requests votes from the voters that have not responded, and retries every heartbeat interval (§5.5). */
function requestVotes(turn: RaftTurn): void {
  const { context, state } = turn;
  const { log, term } = state;
  const end = { lastIndex: lastIndex(log), lastTerm: lastTerm(log) };
  const request =
    state.role === 'candidate'
      ? ({ type: 'request-vote', term, ...end, transfer: state.isTransferElection } as const)
      : ({ type: 'request-pre-vote', term: term + 1, ...end } as const);
  for (const peer of state.peers) {
    if (isVoter(state.configuration, peer) && !state.votes.has(peer)) context.send(memberAddress(state, peer), request);
  }
  context.setTimer(REQUEST_VOTES_TIMER, state.parameters.heartbeatMs, { type: 'votes-due' });
}

export function onVotesDue(turn: RaftTurn): void {
  const { context, state } = turn;
  if (context.sender !== context.self) return;
  if (state.role === 'candidate' || state.role === 'pre-candidate') requestVotes(turn);
}

/** Counts a vote. A quorum of pre-votes starts the election, and a quorum of votes wins it. */
export function countVote(turn: RaftTurn, voter: string, granted: boolean): void {
  const { state } = turn;
  state.votes.set(voter, granted);
  if (voteResult(state.configuration, state.votes) !== 'won') return;
  // The peers' reports may have expired during the campaign.
  if (waitsForPeers(turn)) return;
  if (state.role === 'candidate') becomeLeader(turn);
  else startElection(turn, false);
}
