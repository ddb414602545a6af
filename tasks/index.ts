/**
 * A scheduler for durable tasks, schedules and workflows, whose handlers are functions of your application. It keeps
 * its data in a local folder, joins a cluster, or connects to one by URL. Start with {@link Scheduler}.
 *
 * @module orrery/tasks
 */
export { Scheduler, type QuotaStanding } from './scheduler.js';
export type { ArchiveSettings, HistorySettings, HttpSettings, RemoteSettings, SchedulerSettings } from './settings.js';
export type { ConnectionSettings } from './remote/settings.js';
export { defineTask, type TaskSpec } from './task-spec.js';
export type { AttemptEnd, AttemptEvent, SchedulerEvents } from './events.js';
export { Task } from './task.js';
export { Workflow } from './workflows/workflow.js';
export type {
  EachOptions,
  Ends,
  PlannedStep,
  LoggingStepHandler,
  StepHandler,
  StepOptions,
  WorkflowOptions,
} from './workflows/workflow-types.js';
export type { StepComparison, StepCondition } from './workflows/step-conditions.js';
export type { BroadcastOptions, Shards } from './workflows/fan-out.js';
export type {
  AttemptOptions,
  Callable,
  CallOptions,
  DurableContext,
  DurableFunction,
  DurableStepOptions,
  RunningStepContext,
  StepContext,
  UndoOptions,
} from './replay/context.js';
export { StepFailed } from '../service/journal/step-failed.js';
export type { DurableOptions } from './durable/register.js';
export type { InitialSignal, SignalOptions } from './durable/signals.js';
export type { Shard } from '../scheduler/model/index.js';
export type { RetryRunOptions } from './requests.js';
export type { Run, RunProgress, RunState } from './runs.js';
export type { LogOptions, RunLogLine } from './reporting/run-logs.js';
export type { LogStream } from '../service/run-logs/lines.js';
export type { RunLogger } from '../service/executors/run-logger.js';
export type { ListedRun, RunFilter } from './listed-runs.js';
export { Schedules, type ScheduleResult, type ScheduleStanding, type TickStanding } from './schedules.js';
export type { DeclaredChange } from '../service/definitions/declared-schedules.js';
export { batched, type BatchContext, type BatchHandler, type BatchOptions } from './wrappers/batched.js';
export { inThread, type ThreadOptions } from './wrappers/in-thread.js';
export type { ProgressContext } from '../service/executors/progress.js';
export type { ScalingSettings } from '../service/config/scaling-config.js';
export { Services, type ChoiceOptions, type InstanceOptions } from './services.js';
export type { ServiceInstance } from '../scheduler/requests/index.js';
export { Versions, type RolloutOptions, type VersionOptions } from './versions.js';
export type { FailureOptions, FailureRequest } from './reporting/failure-options.js';
export type { RunFailure } from '../scheduler/model/index.js';
export type { Handler, HandlerContext, LoggingHandler, TaskContext } from './handler.js';
export type {
  LimitOptions,
  RetryOptions,
  ScheduleOptions,
  SubmitManyOptions,
  SubmitOptions,
  TaskOptions,
} from './task-options.js';
export { PartlySubmitted } from './submit-all.js';
export type { Quota, Route, StartLimit, TickOutcome } from '../scheduler/index.js';
export {
  PermanentFailure,
  ResultNotKept,
  RetryLater,
  SchedulerUnavailable,
  TaskFailed,
  TaskRejected,
} from './errors.js';
export { Snooze } from '../service/executors/function/snooze.js';
export type { SchemaOption } from './input.js';
export type { Stored } from '../service/values/stored.js';
export type { DatabaseClient, Queryable } from './outbox/drivers.js';
export { OUTBOX_TABLES } from './outbox/table.js';
export type { OutboxRelay } from './outbox/relay.js';
export type { RelayOptions } from './transactions.js';
