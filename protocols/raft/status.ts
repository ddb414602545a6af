import type { NodeId } from '../../runtime/actor/address.js';
import { isVoter, membersOf } from './configuration/configuration.js';
import { HEARTBEAT_TIMER, leaderTimeoutMs } from './election/election-timer.js';
import { summaryOf } from './machine-calls.js';
import { sleepsWhenIdle } from './parameters.js';
import type { RaftState, RaftTurn } from './state.js';

/** Sends the current role, term and leader to subscribers. */
export function notifyStatus({ context, state }: RaftTurn): void {
  for (const subscriber of state.subscribers) context.send(subscriber, statusOf(state));
}

export function notifyRestored(turn: RaftTurn): void {
  const { context, state } = turn;
  if (state.subscribers.size === 0) return;
  const summary = summaryOf(turn);
  for (const subscriber of state.subscribers) {
    context.send(subscriber, { type: 'raft-restored', index: state.applied, summary });
  }
}

export function statusOf(state: RaftState): {
  readonly type: 'raft-status';
  readonly role: RaftState['role'];
  readonly term: number;
  readonly leader: NodeId;
  readonly inContact: readonly NodeId[];
  readonly maySleep?: true;
} {
  const { role, term, leader, inContact } = state;
  return { type: 'raft-status', role, term, leader, inContact, ...(maySleep(state) && { maySleep: true }) };
}

/** Whether this member can do without its heartbeat timer, because it leads a group that has no other member. */
export function maySleep({ parameters, role, peers, configuration, self }: RaftState): boolean {
  return sleepsWhenIdle(parameters) && role === 'leader' && peers.length === 0 && isVoter(configuration, self);
}

export function resumeHeartbeats({ context, state }: RaftTurn): void {
  if (!sleepsWhenIdle(state.parameters) || state.role !== 'leader' || context.hasTimer(HEARTBEAT_TIMER)) return;
  context.setTimer(HEARTBEAT_TIMER, state.parameters.heartbeatMs, { type: 'heartbeat-due' });
}

/**
 * Leader: recomputes which members have responded within the maximum election timeout, and notifies subscribers of a
 * change.
 */
export function refreshContacts(turn: RaftTurn): void {
  const { context, state } = turn;
  const since = context.nowMs() - leaderTimeoutMs(state);
  const inContact = membersOf(state.configuration).filter((member) => {
    const progress = state.progress.get(member);
    return progress === undefined ? member === state.self : progress.lastContactMs >= since;
  });
  if (inContact.length === state.inContact.length && inContact.every((member, i) => member === state.inContact[i]))
    return;
  state.inContact = inContact;
  notifyStatus(turn);
}
