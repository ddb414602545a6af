export {
  BATCH_MAX,
  batchAnswers,
  batchOf,
  batchRequests,
  createdAnswer,
  isBatchable,
  isOfSameBatch,
  submissionsIn,
  type Submit,
  type SubmitMany,
  type SubmittedMany,
} from './batch.js';
export { comparePlaces, NEWEST, placeInList } from './list-order.js';
export {
  FORGET_MAX,
  DECLARED_MAX,
  LAST_TICKS_MAX,
  LIST_LIMIT,
  SCHEDULE_CHANGES,
  SCHEDULER_ACTOR,
  schedulerAnswers,
  schedulerRequests,
  TASK_CHANGES,
  type KnownSchedule,
  type ListQuery,
  type PlaceInList,
  type ScheduleChange,
  type SchedulerAnswer,
  type SchedulerRequest,
  type TaskChange,
} from './messages.js';
export { VERSION_CHANGES, type RolloutStatus, type VersionChange, type VersionStatus } from './rollouts.js';
export {
  DEFAULT_CHECK,
  DEFAULT_TTL_MS,
  HEALTHS,
  registrationType,
  type Registration,
  type ServiceInstance,
} from './services.js';
export { signalType, type Signal } from './durable.js';
