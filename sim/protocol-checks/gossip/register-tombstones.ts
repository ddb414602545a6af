import type { NodeId } from '../../../runtime/actor/address.js';
import type { EndOfRun, Monitor } from '../../properties/property.js';
import { COORDINATOR_ACTOR } from '../watching.js';
import { describeNode, observed } from './observed.js';

/** The parts of a coordinator's state that the check reads. Only gossip's coordinator has them. */
interface CoordinatorState {
  readonly options?: { readonly registerTombstoneMs?: number };
  readonly replica: { readonly held: ReadonlyMap<string, { readonly register: { readonly deleted: boolean } }> };
}

/**
 * Returns the longest acceptable lifetime, in microseconds, of a tombstone with a TTL of `ms`. It allows 0.2% for clock
 * drift and `LATE_US` for a slow disk. It allows another 12.5% because garbage collection runs only every `ms / 8`.
 */
function longestUs(ms: number): number {
  return ms * 1002 * 1.125 + LATE_US;
}
const LATE_US = 3_000_000;

/**
 * The prefix of the keys that hold election candidacies. Their tombstones are not garbage-collected, so the check skips
 * them.
 */
const ELECTION_PREFIX = '!election/';

/**
 * Checks that deleted registers use bounded memory. Each tombstone is kept for `registerTombstoneMs`, no shorter and no
 * longer, so there are never more tombstones than deletions in that period. A restarted node keeps its tombstones and
 * restarts their timers.
 */
export function registerTombstonesKept(): Monitor {
  const changedUs = new Map<string, number>();
  const startedUs = new Map<NodeId, number>();
  return {
    observe(record) {
      const seen = observed(record);
      const { node, atUs } = record;
      if (seen.type === 'member-started') startedUs.set(node, atUs);
      if (seen.type === 'siblings-written' || seen.type === 'siblings-merged')
        changedUs.set(`${node} ${seen.key}`, atUs);
      if (seen.type === 'register-written' || seen.type === 'register-merged')
        changedUs.set(`${node} ${seen.key}`, atUs);
      if (seen.type !== 'register-collected' || seen.heldMs >= seen.tombstoneMs) return undefined;
      // Use the node's own measurement, `heldMs`, and not the time between two observations. A slow disk can delay the
      // observation of the deletion, which would make the tombstone's lifetime look too short.
      return `${describeNode(record)} collected the tombstone of ${seen.key} after ${seen.heldMs} ms, but must keep it for ${seen.tombstoneMs} ms`;
    },
    end(end: EndOfRun) {
      for (const node of end.core) {
        const state = end.state(node, COORDINATOR_ACTOR) as CoordinatorState | undefined;
        if (state?.options?.registerTombstoneMs === undefined) continue;
        const limitUs = longestUs(state.options.registerTombstoneMs);
        for (const [key, { register }] of state.replica.held) {
          if (!register.deleted || key.startsWith(ELECTION_PREFIX)) continue;
          const sinceUs = Math.max(changedUs.get(`${node} ${key}`) ?? 0, startedUs.get(node) ?? 0);
          const heldUs = end.simulatedMs * 1000 - sinceUs;
          if (heldUs > limitUs)
            return `${node} still has a tombstone for ${key}, which was deleted ${heldUs / 1000} ms ago`;
        }
      }
      return undefined;
    },
  };
}
