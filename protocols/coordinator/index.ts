export {
  COORDINATOR_ACTOR,
  type Coordinator,
  type CoordinatorCluster,
  type Farewell,
  type Guarantees,
  watchClient,
} from './coordinator.js';
export {
  coordinatorAnswers,
  coordinatorRequests,
  isLate,
  LATE_REQUEST,
  positionIn,
  requestIdAfter,
  storeUsageType,
  type StoreUsage,
  UNKNOWN_POSITION,
  watchEventType,
  type CoordinatorAnswer,
  type CoordinatorRequest,
  type WatchEvent,
} from './messages.js';
export { CLUSTER_VERSION_KEY, clusterVersionOf, FIRST_REVISION_KEY } from './cluster-version.js';
export {
  compareType,
  coordinatorErrorType,
  findMultiVersionField,
  keyValueType,
  operationResultType,
  operationType,
  type Compare,
  type CoordinatorError,
  type KeyValue,
  type NestedTransaction,
  type Operation,
  type OperationResult,
  type Sort,
} from './operations.js';
