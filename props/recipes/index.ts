import type { ActorSpec } from '../../runtime/actor/actor.js';
import type { Random } from '../../runtime/ports.js';
import { cachedView, shardedLocks, type Guarantees } from '../../protocols/recipes/index.js';
import type { Properties, WorkItem } from '../../sim/index.js';
import { oneOwnerWrites, shardsAreShared } from './shards.js';
import { LOCK_USER, LOCKS, lockUser } from './workloads/lock-user.js';
import { VIEW, VIEW_PREFIX, VIEW_USER, viewUser } from './workloads/view-user.js';
import { subscribersNotifiedOnce, viewsCatchUp, viewsGoForward, viewsShowTheStore } from './views.js';
import { reachedBy } from '../watching.js';
import { pickOne } from '../../sim/faults/draws.js';

/** The actors on each member: a cached view, sharded locks, and a workload actor for each. */
export function recipesUsers({ resyncMs }: { readonly resyncMs: number }): readonly ActorSpec[] {
  return [
    { name: VIEW, definition: cachedView, params: { prefix: VIEW_PREFIX, resyncMs } },
    { name: VIEW_USER, definition: viewUser, params: null },
    { name: LOCKS, definition: shardedLocks, params: { name: 'tried', shards: SHARDS, ttlMs: 2000 } },
    { name: LOCK_USER, definition: lockUser, params: null },
  ];
}

const KEYS = 4;
const SHARDS = 7;

/**
 * Generates reads and writes for the view workload. One in three requests is a read, and one in four writes is a
 * delete.
 */
export function drawRecipesWorkload(random: Random, members: readonly string[], untilMs: number): readonly WorkItem[] {
  const items: WorkItem[] = [];
  for (let atMs = 500; atMs < untilMs; atMs += random.between(20, 300)) {
    const to = `${pickOne(random, members)}/${VIEW_USER}`;
    const key = `${VIEW_PREFIX}${random.between(1, KEYS)}`;
    const isRead = random.between(0, 2) === 0;
    items.push({
      atMs,
      to,
      message: isRead ? { type: 'look', key } : { type: 'write', key, deletes: random.between(0, 3) === 0 },
    });
  }
  return items;
}

export function recipesProperties({ consistency }: Guarantees): Properties {
  const isEventual = consistency === 'eventual';
  return {
    always: {
      'views-show-the-store': () => viewsShowTheStore(isEventual),
      'views-go-forward': viewsGoForward,
      'subscribers-told-once': subscribersNotifiedOnce,
      // With gossip, each side of a partition may choose its own owner for a shard.
      ...(isEventual ? {} : { 'one-owner-writes': oneOwnerWrites }),
    },
    eventually: { 'views-catch-up': () => viewsCatchUp(isEventual), 'shards-are-shared': shardsAreShared },
    sometimes: { 'view-was-behind': reachedBy('view-late'), 'late-write-refused': reachedBy('shard-write-refused') },
  };
}
