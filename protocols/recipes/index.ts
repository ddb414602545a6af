// The pure part of `orrery/coordinator`: the coordinator's messages, and ready-made actors built on them.
export {
  CLUSTER_VERSION_KEY,
  clusterVersionOf,
  COORDINATOR_ACTOR,
  coordinatorAnswers,
  coordinatorRequests,
  type Compare,
  type Coordinator,
  type CoordinatorAnswer,
  type CoordinatorCluster,
  type CoordinatorError,
  type CoordinatorRequest,
  type Farewell,
  type Guarantees,
  type KeyValue,
  type NestedTransaction,
  type Operation,
  type OperationResult,
  type Sort,
  type WatchEvent,
} from '../coordinator/index.js';
export { locksAnswers, locksRequests, type HeldShard, type LocksAnswer, type LocksRequest } from './locks/messages.js';
export { shardedLocks } from './locks/locks.js';
export { shardOfKey } from './locks/shard-of-key.js';
export type { LocksParams } from './locks/state.js';
export { viewAnswers, viewRequests, type ViewAnswer, type ViewChange, type ViewRequest } from './view/messages.js';
export type { ViewParams } from './view/state.js';
export { cachedView } from './view/view.js';
