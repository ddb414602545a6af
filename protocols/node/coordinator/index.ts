/**
 * The client side of a coordinator.
 *
 * `coordinatorClient` gives async code locks, elections, keys and watches. Actors send `coordinatorRequests` to the
 * `coordinator` actor on their node, or use two ready-made actors: `cachedView` serves reads of a key prefix from
 * memory, and `shardedLocks` distributes locks on keys among the cluster's members.
 *
 * @module orrery/coordinator
 */
export {
  cachedView,
  CLUSTER_VERSION_KEY,
  clusterVersionOf,
  COORDINATOR_ACTOR,
  coordinatorAnswers,
  coordinatorRequests,
  locksAnswers,
  locksRequests,
  shardedLocks,
  shardOfKey,
  viewAnswers,
  viewRequests,
  type Compare,
  type Coordinator,
  type CoordinatorAnswer,
  type CoordinatorCluster,
  type CoordinatorError,
  type CoordinatorRequest,
  type Farewell,
  type Guarantees,
  type HeldShard,
  type KeyValue,
  type LocksAnswer,
  type LocksParams,
  type LocksRequest,
  type NestedTransaction,
  type Operation,
  type OperationResult,
  type Sort,
  type ViewAnswer,
  type ViewChange,
  type ViewParams,
  type ViewRequest,
  type WatchEvent,
} from '../../recipes/index.js';
export {
  coordinatorClient,
  type CoordinatorClient,
  type Transaction,
  type TransactionResult,
  type WriteOptions,
} from './client.js';
export { CoordinationError } from './coordination-error.js';
export type { Held, HoldOptions } from './claim.js';
export type { WatchOptions } from './watch.js';
