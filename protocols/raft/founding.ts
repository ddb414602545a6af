import type { NodeId } from '../../runtime/actor/address.js';
import type { StorageWrite } from '../../runtime/storage/storage.js';
import { configurationOf } from './configuration/configuration.js';
import { DISK_CELL } from './identity/identity.js';
import { diskOfOrigin } from './identity/identity-state.js';
import { HARD_STATE_CELL } from './log/durability.js';
import type { AnyStateMachine } from './machine.js';
import { RAFT_ACTOR } from './raft.js';
import { noSessions } from './sessions/sessions.js';
import { makeSnapshot } from './snapshots/snapshot.js';
import type { StoredSnapshot } from './snapshots/types.js';

/** One of the initial members of a group that is bootstrapped from a given state. */
export type Founder = {
  readonly node: NodeId;
  readonly members: readonly NodeId[];
  /**
   * Identifies the initial state. Two initial members have the same `origin` if and only if they have the same state.
   */
  readonly origin: string;
  /** A unique disk id. `origin` and `disk` together can have up to 60 characters. */
  readonly disk: string;
};

/**
 * Returns the storage writes that bootstrap a member with `state`. The disk then looks as if the member had taken a
 * snapshot and compacted its log. Apply the writes to each initial member's disk before the member first starts.
 */
export function foundingWrites(machine: AnyStateMachine, state: unknown, founder: Founder): readonly StorageWrite[] {
  const { node, members, origin, disk } = founder;
  const [index, term, prefixHash] = [1, 1, 0];
  const head = { index, term, prefixHash, configurationIndex: 0, configuration: configurationOf(members) };
  const replica = { machine: state, requests: new Map(), sessions: noSessions(), stateHash: 0 };
  const snapshot: StoredSnapshot = {
    ...makeSnapshot(machine, replica, head),
    baseIndex: index,
    baseTerm: term,
    baseHash: prefixHash,
  };
  // A single member has no peers that could confirm its disk id, so the id counts as confirmed.
  const identity = { disk: diskOfOrigin(origin, disk), isKnown: members.every((member) => member === node) };
  return [
    { kind: 'put', actor: RAFT_ACTOR, cell: HARD_STATE_CELL, value: { term, votedFor: '' } },
    { kind: 'put', actor: RAFT_ACTOR, cell: DISK_CELL, value: identity },
    { kind: 'snapshot', actor: RAFT_ACTOR, value: snapshot },
    { kind: 'compact', actor: RAFT_ACTOR, uptoIndex: index },
  ];
}
