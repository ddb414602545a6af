/**
 * The client side of a coordinator.
 *
 * `coordinatorClient` gives async code locks, elections, keys and watches. Actors send `coordinatorRequests` to the
 * `coordinator` actor on their node, or use two ready-made actors: `cachedView` serves reads of a key prefix from
 * memory, and `shardedLocks` distributes locks on keys among the cluster's members.
 *
 * @module orrery/coordinator
 */
export * from '../../protocols/recipes/index.js';
export { coordinatorClient, type CoordinatorClient, type WriteOptions } from './client.js';
export { CoordinationError } from './coordination-error.js';
export type { Held, HoldOptions } from './claim.js';
export type { WatchOptions } from './watch.js';
