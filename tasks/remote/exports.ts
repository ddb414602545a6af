/**
 * A small client that submits and follows runs. It needs only `fetch`, so it also works on serverless and edge
 * platforms. Start with {@link Client}.
 *
 * @module orrery/client
 */
export { Client, type ClientSettings } from './client.js';
export type { ConnectionSettings } from './settings.js';
export { defineTask, type TaskSpec } from '../task-spec.js';
export type { Task } from '../task.js';
export type { Run, RunProgress, RunState } from '../runs.js';
export type { InitialSignal, SignalOptions } from '../durable/signals.js';
export type { LogOptions, RunLogLine } from '../reporting/run-logs.js';
export type { ListedRun, RunFilter } from '../listed-runs.js';
export type { ScheduleOptions, SubmitManyOptions, SubmitOptions, TaskOptions } from '../task-options.js';
export { ResultNotKept, SchedulerUnavailable, TaskFailed, TaskRejected } from '../errors.js';
export { PartlySubmitted } from '../submit-all.js';
export type { DatabaseClient, Queryable } from '../outbox/drivers.js';
export { OUTBOX_TABLES } from '../outbox/table.js';
export type { OutboxRelay } from '../outbox/relay.js';
export type { RelayOptions } from '../transactions.js';
