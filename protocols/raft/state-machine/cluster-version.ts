import type { NodeId } from '../../../runtime/actor/address.js';
import { lastIndex } from '../log/log.js';
import { onPropose } from '../proposals.js';
import { hasCommittedInTerm } from '../replication/commit.js';
import type { RaftTurn } from '../state.js';
import { VERSION_15 } from './applying.js';
import { replicaOfMember, unconfirmedPeers } from './upgrade.js';

/*
 * Release 0.5.0 keeps the changes of a command that throws. All members must apply an entry in the same way, so the
 * leader appends the entry `VERSION_15` only once every member has said that it understands it.
 */

/** A member says so by sending this as the signature of `confirm-definition`, which release 0.5.0 ignores silently. */
export const ANNOUNCEMENT = Object.freeze({ clusterVersion: 15 });

export function announceVersion({ context, state }: RaftTurn, peers: readonly NodeId[]): void {
  if (replicaOfMember(state).hasVersion15) return;
  for (const peer of peers)
    context.send(`${peer}/${state.actorPath}`, { type: 'confirm-definition', signature: ANNOUNCEMENT });
}

/** Whether the leader may append the entry. It then accepts no commands, so that its log drains. */
export function isVersionDue(turn: RaftTurn, announcedMs: ReadonlyMap<NodeId, number>): boolean {
  const { state } = turn;
  const { agreed, hasVersion15 } = replicaOfMember(state);
  if (hasVersion15 || state.role !== 'leader' || !hasCommittedInTerm(state)) return false;
  // An old announcement may be from a member that was rolled back since. A new group has nothing to roll back to.
  if (agreed === null) return state.peers.every((peer) => announcedMs.has(peer));
  return unconfirmedPeers(turn, announcedMs).length === 0;
}

export function raiseVersion(turn: RaftTurn): void {
  const { context, state } = turn;
  if (state.applied === lastIndex(state.log))
    onPropose(turn, { type: 'propose', requestId: `version-${context.uniqueId()}`, command: VERSION_15 });
}
