/**
 * A scheduler within a program: durable tasks and schedules with functions of the program as their handlers, in one
 * folder or in a cluster.
 *
 * @module orrery/tasks
 */
export { Scheduler, type AttemptEnd, type SchedulerEvents, type SchedulerSettings } from './scheduler.js';
export { Task } from './task.js';
export { Workflow } from './workflow.js';
export type { EachOptions, PlannedStep, StepHandler, StepOptions } from './workflow-types.js';
export type { StepComparison, StepCondition } from './step-conditions.js';
export type { BroadcastOptions, Shards } from './fan-out.js';
export type { Shard } from '../../scheduler/workflows/steps.js';
export type { Run } from './runs.js';
export type { Handler, TaskContext } from './handler.js';
export type { ScheduleOptions, SubmitOptions, TaskOptions } from './task-options.js';
export type { Quota, Route, StartLimit } from '../../scheduler/index.js';
export { PermanentFailure, RetryLater, SchedulerUnavailable, TaskFailed, TaskRejected } from './failures.js';
