import type { Durable } from '../../../runtime/actor/actor.js';
import type { NodeId } from '../../../runtime/actor/address.js';
import { warn } from '../../../runtime/actor/warn.js';
import type { RaftParameters } from '../parameters.js';
import type { RaftTurn } from '../state.js';
import { membersOf } from './configuration.js';

/*
 * The initial configuration is not in the log. If a member took it from its parameters at every start, an edited list
 * would give that member another quorum, and the group could elect two leaders.
 */

/** The storage key for the `members` that this member first started with. */
const FOUNDERS_CELL = 'founders';

export function storedFounders({ cells }: Durable): readonly NodeId[] | undefined {
  return cells.get(FOUNDERS_CELL) as readonly NodeId[] | undefined;
}

/** Stores the initial members, or warns if the stored ones override the `given` parameters. */
export function recordFounders({ context, state }: RaftTurn, given: RaftParameters): void {
  const { members } = state.parameters;
  if (!state.areFoundersStored) context.storage.put(FOUNDERS_CELL, members);
  state.areFoundersStored = true;
  const current = membersOf(state.configuration);
  if (areSame(given.members, members) || areSame(given.members, current)) return;
  warn(
    context,
    'members',
    `members: [${given.members.join(', ')}] is ignored, because this group was founded by [${members.join(', ')}] and ` +
      `now has [${current.join(', ')}]; restore the founders' list, and use addMember() or change-configuration`,
  );
}

function areSame(left: readonly NodeId[], right: readonly NodeId[]): boolean {
  return left.length === right.length && left.every((node) => right.includes(node));
}
