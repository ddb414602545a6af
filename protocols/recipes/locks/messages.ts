import { messages, t, type Infer, type MessageOf } from '../../../runtime/schema/schema.js';
import { compareType } from '../../coordinator/index.js';

/** Requests that the `shardedLocks` actor accepts from actors and clients on its node. */
export const locksRequests = messages('locks-request', {
  /** Looks up the lock for a key. The response is immediate: `lock-held`, `lock-elsewhere` or `locks-refused`. */
  'lock-of': { key: t.string },
  /**
   * Subscribes the sender to `locks-changed`, which is sent now and whenever this member gains or loses a shard.
   * Repeating the request resends the current state.
   */
  'locks-follow': {},
  /**
   * Releases all shards, and acquires none until the actor restarts. The response is `locks-left`. There is no response
   * while the store is unreachable.
   */
  'locks-leave': {},
});
export type LocksRequest = MessageOf<typeof locksRequests>;

const heldShardType = t.object({ shard: t.int, token: t.int, guard: compareType });
export type HeldShard = Infer<typeof heldShardType>;

/** Responses of the `shardedLocks` actor. */
export const locksAnswers = messages('locks-answer', {
  /**
   * This member owns the key's shard, as far as it knows. Add `guard` to a transaction's compares to make it fail once
   * the shard has another owner. `token` is a fencing token, greater than every earlier owner's. External systems
   * should reject a token lower than one they have seen.
   */
  'lock-held': { key: t.string, shard: t.int, token: t.int, guard: compareType },
  /**
   * This member does not hold the lock. `owner` is the member that the shard is assigned to, or '' if unknown. `owner`
   * can be this node, if it has been assigned the shard but has not won the election yet.
   */
  'lock-elsewhere': { key: t.string, shard: t.int, owner: t.string },
  'locks-changed': { held: t.array(heldShardType) },
  'locks-left': {},
  /** The store already has locks with this name and a different number of shards. `detail` gives that number. */
  'locks-refused': { detail: t.string },
});
export type LocksAnswer = MessageOf<typeof locksAnswers>;
