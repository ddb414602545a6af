import type { NodeId } from '../../../runtime/actor/address.js';
import { warn } from '../../../runtime/actor/turn.js';
import { onIntroduce } from '../identity/identity.js';
import type { RaftMessageOf } from '../messages.js';
import { sendingMember, type RaftTurn } from '../state.js';

/*
 * Founders with different `members` have different quorums, and could elect two leaders. A member votes only after its peers
 * have recorded its disk, so they compare the lists first.
 */

/** Asks an unknown peer for its founders. The peer repeats its introduction until it gets a reply. */
export function checkIntroduction(turn: RaftTurn, message: RaftMessageOf<'introduce'>): void {
  const { context, state } = turn;
  const peer = sendingMember(context, state);
  if (state.identity.acquaintances.has(peer)) onIntroduce(turn, message.disk);
  else if (peer !== '') context.send(`${peer}/${state.actorPath}`, { type: 'get-founders' });
}

export function onFounders(turn: RaftTurn, members: readonly NodeId[], disk: string): void {
  const { context, state } = turn;
  const [theirs, ours] = [members, state.parameters.members].map((ids) => [...ids].sort().join(', '));
  if (theirs === ours) return onIntroduce(turn, disk, members);
  const peer = sendingMember(context, state);
  const remedy =
    'restart the node whose list is wrong with the right list; if it has led a group, delete its data directory first';
  warn(context, `founders-${peer}`, `${peer} has members [${theirs}], but ${state.self} has [${ours}]; ${remedy}`);
}
