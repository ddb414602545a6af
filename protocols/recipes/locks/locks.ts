import { actor, type Actor } from '../../../runtime/actor/actor.js';
import { isWithin } from '../../../runtime/actor/address.js';
import { assert } from '../../../runtime/assert.js';
import { watchClient } from '../../coordinator/index.js';
import { transact } from '../client/client.js';
import { isFilled, openMirror } from '../client/mirror.js';
import { storeHandlers, storeTimedOut, type StoreEvent } from '../client/routing.js';
import type { LocksAnswer } from './messages.js';
import { leaseGone, leaseGranted, leaseTag, register, renew, unregister } from './registration.js';
import { shardOfKey } from './shard-of-key.js';
import { assignShards } from './assign-shards.js';
import { deposed, elected, heldShards, resignAll, resigned, updateCampaigns, repeatCampaigns } from './campaigns.js';
import {
  validateShardCount,
  lockMessages,
  membersIn,
  MIRROR,
  newLocksState,
  ownersIn,
  ownersKey,
  type LocksContext,
  type LocksContinuation,
  type LocksMessage,
  type LocksParams,
  type LocksState,
} from './state.js';

const SHARDS_MAX = 64;
/** Membership changes within this time trigger a single rebalance. */
const SETTLE_MS = 300;

const onAnswer = storeHandlers<LocksState, LocksContext>(onStore);

/**
 * An actor that provides sharded locks on keys. Each key always maps to the same shard, each shard is a coordinator
 * election, and the shards are spread evenly over the members. The assignment is kept in the store, and only the
 * assigned member campaigns for a shard.
 *
 * A member that receives `locks-leave` releases its shards. A member that crashes or whose node is stopped loses them
 * after `ttlMs`, and its guarded transactions then fail.
 *
 * The locks are exclusive only if the coordinator's elections are. With gossip, each side of a partition may have an
 * owner.
 */
export const shardedLocks: Actor<LocksState, LocksMessage, LocksParams> = actor(lockMessages, {
  init: (params: LocksParams): LocksState => newLocksState(params),
  start(context, state) {
    const { shards } = state;
    assert(
      Number.isInteger(shards) && shards > 0 && shards <= SHARDS_MAX,
      `shards must be an integer from 1 to ${SHARDS_MAX}, got ${shards}`,
    );
    openMirror(context, state.store, MIRROR, state.prefix);
    renew(context, state);
    repeatCampaigns(context, state);
  },
  on: {
    ...onAnswer,
    'renew-due': renew,
    'share-due': share,
    'stand-due': repeatCampaigns,
    'lease-granted': (context, state, { leaseId }) => leaseGranted(context, state, leaseId),
    elected: (context, state, { election, token, guard }) => elected(context, state, election, { token, guard }),
    deposed: (context, state, { election, token }) => deposed(context, state, election, token),
    resigned(context, state) {
      resigned(state, context.answerTag);
      confirmLeave(context, state);
    },
    failed(context, state, message) {
      const lease = leaseTag.read(context.answerTag)?.lease;
      if (lease === undefined) onAnswer.failed(context, state, message);
      else if (message.error === 'lease-not-found') leaseGone(context, state, lease);
    },
    'lock-of': (context, state, { key }) => context.reply(lockOf(state, key)),
    'locks-follow'(context, state) {
      if (!isWithin(context.node, context.sender)) return;
      state.followers.add(context.sender);
      watchClient(context, context.sender);
      context.reply<LocksAnswer>({ type: 'locks-changed', held: heldShards(state) });
    },
    'locks-leave'(context, state) {
      state.leaving = context.replyTo();
      resignAll(context, state);
      unregister(context, state);
      confirmLeave(context, state);
    },
  },
  signals: {
    askTimedOut: (context, state, question) => storeTimedOut(context, state, question, onStore),
    terminated: (_context, state, follower) => void state.followers.delete(follower),
    stopping(context, state) {
      resignAll(context, state);
      unregister(context, state);
    },
  },
});

function lockOf(state: LocksState, key: string): LocksAnswer {
  const detail = validateShardCount(state);
  if (detail !== undefined) return { type: 'locks-refused', detail };
  const shard = shardOfKey(key, state.shards);
  const { token = 0, guard } = state.standings.get(shard) ?? {};
  if (guard !== undefined) return { type: 'lock-held', key, shard, token, guard };
  return { type: 'lock-elsewhere', key, shard, owner: ownersIn(state).owners[shard] ?? '' };
}

function confirmLeave(context: LocksContext, { leaving, givingBack }: LocksState): void {
  if (leaving !== undefined && givingBack.size === 0) context.answer<LocksAnswer>(leaving, { type: 'locks-left' });
}

function onStore(context: LocksContext, state: LocksState, event: StoreEvent<LocksContinuation>): void {
  if (event.kind === 'settled') {
    const { continuation } = event.settled;
    if (continuation.for !== 'registration') return;
    state.isRegistering = false;
    const isLeaseGone = event.settled.kind === 'failed' && event.settled.error === 'lease-not-found';
    if (isLeaseGone) leaseGone(context, state, continuation.leaseId);
    // A new lease was granted while this member's key was being written with the old lease, so write the key again.
    if (continuation.leaseId !== state.leaseId) register(context, state);
    return;
  }
  if (!isFilled(state.store, MIRROR)) return;
  if (!membersIn(state).includes(context.node)) register(context, state);
  if (validateShardCount(state) !== undefined) unregister(context, state);
  updateCampaigns(context, state);
  const isShared = assignShards(ownersIn(state).owners, membersIn(state)).every(
    (owner, shard) => owner === ownersIn(state).owners[shard],
  );
  if (!isShared && !context.hasTimer('share')) context.setTimer('share', SETTLE_MS, { type: 'share-due' });
}

/** Writes the new shard assignment to the store, unless another member has changed it first. */
function share(context: LocksContext, state: LocksState): void {
  const { owners, revision } = ownersIn(state);
  const shared = assignShards(owners, membersIn(state));
  if (validateShardCount(state) !== undefined || shared.every((owner, shard) => owner === owners[shard])) return;
  const key = ownersKey(state);
  const compare = [{ key, target: 'mod', operator: '=', operand: revision }] as const;
  const put = { kind: 'put', key, value: shared, leaseId: '' } as const;
  transact(context, state.store, { compare, then: [put], else: [] }, { for: 'owners' });
}
