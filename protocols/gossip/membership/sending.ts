import { addressOf, type AnyAddress, type NodeId } from '../../../runtime/actor/address.js';
import type { Random } from '../../../runtime/ports.js';
import { takeUpdates } from '../dissemination.js';
import { samplePeers } from '../peers.js';
import { retransmitLimit } from '../timing.js';
import { receiveRumours } from './rumours.js';
import type { MembershipMessage, Rumour } from './messages.js';
import { groupSize, type MembershipContext, type MembershipState } from './state.js';
import type { Status } from './table.js';

/** The path of the membership actor on every member. */
export const MEMBERSHIP_ACTOR = 'membership';

export type Received<K extends MembershipMessage['type']> = Extract<MembershipMessage, { type: K }>;

export function membershipAt(node: NodeId): AnyAddress {
  return addressOf(node, MEMBERSHIP_ACTOR);
}

export function send(context: MembershipContext, to: AnyAddress, message: MembershipMessage): void {
  context.send(to, message);
}

export function sampleMembers(
  state: MembershipState,
  count: number,
  random: Random,
  isWanted: (status: Status, node: NodeId) => boolean,
): NodeId[] {
  return samplePeers(state.probeOrder, count, random, (node) => {
    const member = state.members.get(node);
    return member !== undefined && isWanted(member.status, node);
  });
}

/**
 * Returns the fields piggybacked on every message: the sender's incarnation, then corrections for the receiver, then
 * the least-sent updates.
 */
export function piggyback(
  state: MembershipState,
  mustSend: readonly Rumour[],
): { incarnation: number; rumours: Rumour[] } {
  const { rumoursPerMessage, retransmitMultiplier } = state.options;
  const limit = retransmitLimit(retransmitMultiplier, groupSize(state));
  const room = Math.max(0, rumoursPerMessage - mustSend.length);
  return { incarnation: state.incarnation, rumours: [...mustSend, ...takeUpdates(state.news, room, limit)] };
}

/** Applies the membership updates in a message. If any were stale, sends the newer state back to the sender. */
export function receiveAndCorrect(
  context: MembershipContext,
  state: MembershipState,
  message: { readonly incarnation: number; readonly rumours: readonly Rumour[] },
): void {
  const corrections = receiveRumours(context, state, message);
  if (corrections.length > 0) send(context, context.sender, { type: 'correction', ...piggyback(state, corrections) });
}
