import type { StrangersObservation } from '../../../runtime/observations/addresses.js';
import { armElectionTimer } from '../election/election-timer.js';
import { firstStartOf } from '../parameters.js';
import { memberAddress, sendingMember, type RaftTurn } from '../state.js';
import { INTRODUCTIONS_TIMER, isListening, isSoleFounder, storeLoss, trustDisk } from './identity.js';

/*
 * A group's only founder cannot tell a lost disk from its first start, and no other founder can tell it. Under
 * `startNode`, it therefore asks its node's peers, and listens for a while to the members that it may have forgotten.
 * Only the founder can start the first term, so a node that has seen a term proves that the group exists.
 */

/** Runs at every start. */
export function startListening(turn: RaftTurn): void {
  if (!isListening(turn.state)) return;
  hearStrangers(turn, true);
  askPeers(turn);
}

function askPeers({ context, state }: RaftTurn): void {
  for (const peer of firstStartOf(state.parameters)?.peers ?? [])
    context.send(memberAddress(state, peer), { type: 'orrery-probe' });
  context.setTimer(INTRODUCTIONS_TIMER, state.parameters.heartbeatMs, { type: 'listening-due' });
}

export function onListeningDue(turn: RaftTurn): void {
  const { context, state } = turn;
  const { identity, parameters } = state;
  if (context.sender !== context.self || !isListening(state)) return;
  if (state.term > 0) return onGroupExists(turn, state.leader || 'another node');
  // It counts timers and not time, because a blocked process hears nothing. Nor does the node before the disk's id is durable.
  if (state.pendingWrites.length === 0) identity.listenedMs += parameters.heartbeatMs;
  if (identity.listenedMs < (firstStartOf(parameters)?.listenMs ?? 0)) return askPeers(turn);
  hearStrangers(turn, false);
  trustDisk(turn);
  state.electionDueMs = context.nowMs();
  armElectionTimer(turn);
}

export function onProbe({ context, state }: RaftTurn): void {
  const founder = sendingMember(context, state);
  if (state.term > 0 && isSoleFounder(state, founder))
    context.send(memberAddress(state, founder), { type: 'group-exists' });
}

/** Call this for a message that only a member of an existing group sends. */
export function onGroupExists(turn: RaftTurn, member = sendingMember(turn.context, turn.state)): void {
  if (member !== '' && isListening(turn.state))
    storeLoss(turn, `its disk was empty, but ${member} belongs to a group that it has founded`);
}

function hearStrangers({ context }: RaftTurn, isHeard: boolean): void {
  context.observe({ type: 'orrery-strangers', isHeard } satisfies StrangersObservation);
}
