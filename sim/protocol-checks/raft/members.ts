import type { NodeId } from '../../../runtime/actor/address.js';
import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import { getOrInsert } from '../../../runtime/collections/lists.js';

type Member = Pick<ObservedRecord, 'actor' | 'node'>;

/** Tells Raft groups apart. Two actors are in one group if they have the same path and their members overlap. */
export class RaftMembers<Group> {
  private readonly groupsByActor = new Map<string, Map<NodeId, Group>>();

  constructor(private readonly create: (actor: string) => Group) {}

  groupOf({ actor, node }: Member): Group | undefined {
    return this.groupsByActor.get(actor)?.get(node);
  }

  /**
   * Returns the group of a member whose configuration has these nodes. A node stays in its first group. A member that
   * names no nodes joins the first group with its path.
   */
  join({ actor, node }: Member, nodes: readonly NodeId[]): Group {
    const groups = getOrInsert(this.groupsByActor, actor, () => new Map<NodeId, Group>());
    const members = [node, ...nodes];
    const known = members.find((member) => groups.has(member));
    const first = nodes.length === 0 ? groups.values().next().value : undefined;
    const group = (known === undefined ? first : groups.get(known)) ?? this.create(actor);
    for (const member of members) if (!groups.has(member)) groups.set(member, group);
    return group;
  }
}

/** The nodes in a `raft-configured` observation of Orrery's Raft. Empty for any other observation. */
export function configuredNodes({ observation }: ObservedRecord): readonly NodeId[] {
  if (observation.type !== 'raft-configured') return [];
  const lists = [observation['voters'], observation['outgoing'], observation['learners']];
  return lists.every((list) => Array.isArray(list)) ? (lists as readonly NodeId[][]).flat() : [];
}
