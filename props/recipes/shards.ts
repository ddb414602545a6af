import { heldShards } from '../../protocols/recipes/locks/campaigns.js';
import type { LocksState } from '../../protocols/recipes/locks/state.js';
import type { Monitor } from '../../sim/properties/property.js';
import { LOCK_USER, LOCKS, type LockUserState } from './workloads/lock-user.js';
import { watching, checkedAtEnd } from '../watching.js';

type Written = { readonly node: string; readonly token: number; readonly revision: number };

/**
 * Checks the fencing tokens of the writes to each shard. In revision order, the tokens must never decrease. Each token
 * must belong to one member.
 */
export function oneOwnerWrites(): Monitor {
  const written = new Map<number, Written[]>();
  return {
    ...watching(['shard-written'], ({ shard, token, revision }, { node }): undefined => {
      written.set(shard, [...(written.get(shard) ?? []), { node, token, revision }]);
    }),
    end() {
      for (const [shard, writes] of written) {
        let last: Written | undefined;
        for (const write of writes.sort((left, right) => left.revision - right.revision)) {
          const isAnother = write.token === last?.token && write.node !== last.node;
          if (last !== undefined && (write.token < last.token || isAnother)) {
            return `${write.node} wrote to shard ${shard} with token ${write.token} after ${last.node} wrote with token ${last.token}`;
          }
          last = write;
        }
      }
      return undefined;
    },
  };
}

/**
 * Checks that, after the faults are healed, every shard has exactly one owner, and that owner has been notified. The
 * shards are spread evenly over the healthy members, whose shard counts differ by at most one.
 */
export const shardsAreShared = checkedAtEnd((end) => {
  const ownersOf = new Map<number, string[]>();
  const counts: number[] = [];
  let shards = 0;
  for (const node of end.core) {
    const state = end.state(node, LOCKS) as LocksState | undefined;
    const user = end.state(node, LOCK_USER) as LockUserState | undefined;
    if (state === undefined || user === undefined) continue;
    shards = state.shards;
    const held = heldShards(state);
    if (held.length !== user.held.length)
      return `${node} owns ${held.length} shards, but notified its subscriber of ${user.held.length}`;
    for (const { shard } of held) ownersOf.set(shard, [...(ownersOf.get(shard) ?? []), node]);
    if (state.leaving === undefined) counts.push(held.length);
    else if (held.length > 0) return `${node} has left, but still owns ${held.length} shards`;
  }
  for (let shard = 0; shard < shards; shard++) {
    const owners = ownersOf.get(shard) ?? [];
    if (owners.length !== 1) return `shard ${shard} is owned by ${owners.join(' and ') || 'nobody'}`;
  }
  return Math.max(...counts) - Math.min(...counts) > 1
    ? `the shards are unbalanced: members own ${counts.join(', ')} shards`
    : undefined;
});
