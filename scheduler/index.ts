/**
 * The task scheduler's actors, its task definitions, and helpers that make side effects idempotent.
 *
 * @module orrery/scheduler
 */
export { schedulerActors } from './program.js';
export type { ClusterNodes } from './upgrade/upgrader.js';
export { DEFAULT_SCHEDULER_OPTIONS, type SchedulerOptions } from './options.js';
export {
  SCHEDULER_ACTOR,
  schedulerAnswers,
  schedulerRequests,
  type SchedulerAnswer,
  type SchedulerRequest,
} from './requests/messages.js';
export type { WorkInput } from './model/executors/work.js';
export { schedulerPromise, type SchedulerPromise } from './promise.js';
export { SCHEDULER_FAULT_POINTS } from './fault-points.js';

export {
  DEFAULT_LEASE_MS,
  DEFAULT_MISFIRE_GRACE_MS,
  DEFAULT_PRIORITY,
  DEFAULT_TIMEOUT_MS,
  MISFIRE_POLICIES,
  OVERLAP_POLICIES,
} from './model/fields.js';
export {
  DEFAULT_RETRY,
  DEFAULT_SIMULATE,
  executorType,
  retryType,
  scheduleType,
  simulateType,
  taskDefinitionType,
  type CronSchedule,
  type Executor,
  type Retry,
  type Schedule,
  type Simulate,
  type TaskDefinition,
} from './model/task.js';
export type { StartLimit } from './model/start-limit.js';
export { readDefinitions, type DefinitionsRead } from './task-files/read-definitions.js';
export { findDefinitionFault } from './definitions/validate/validate-definition.js';
export {
  formatFault,
  type DefinitionFault,
  type Position,
  type SourceEntry,
  type SourceNode,
} from './task-files/source.js';
export { formatDuration, parseDurationMs } from '../runtime/parsing/duration.js';
export type { Quota } from './model/namespaces/quota.js';
export type { Offer } from './model/routing/offer.js';
export type { Route } from './model/routing/route.js';
export { ID_FORM, isSubmissionKey, isTaskId, KEY_FORM, LIMITS } from './model/limits.js';

export {
  attemptOutcomeType,
  cursorType,
  runRecordType as executionType,
  tickType,
  type Attempt,
  type AttemptOutcome,
  type Cursor,
  type RunRecord as Execution,
  type RunState as ExecutionState,
  type Tick,
  type TickOutcome,
} from './model/run/records.js';
export { isTerminal, mayFollow } from './model/run/run.js';
export {
  dedupedRunId as dedupedExecutionId,
  submittedRunId as submittedExecutionId,
  tickRunId as tickExecutionId,
} from './model/run/ids.js';
export {
  schedulerObservation,
  type AttemptFields,
  type AttemptReported,
  type ExecutionChanged,
  type PlanCommitted,
  type ScheduleChanged,
  type SchedulerObservation,
  type TaskAccepted,
  type TickRecorded,
  type TicksAudited,
} from './observations.js';

export {
  judgeEffect,
  newFencedSink,
  remember,
  type Effect,
  type EffectVerdict,
  type FencedExecution,
  type FencedSink,
} from './effects/fenced-sink.js';
export { transition, type Guarded, type Machine, type TransitionVerdict } from './effects/guarded-transition.js';
export { newSetIfAbsent, setIfAbsent, sweep, type SetIfAbsent } from './effects/set-if-absent.js';
export { newUpsertTable, upsert, type UpsertRow, type UpsertTable, type UpsertVerdict } from './effects/upsert.js';
export {
  effectType,
  sink,
  SINK_ACTOR,
  sinkAnswers,
  sinkMessages,
  type SinkAnswer,
  type SinkMessage,
  type SinkState,
} from './effects/sink.js';
