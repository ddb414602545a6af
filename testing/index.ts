/**
 * Test your schedules, workflows and sagas from any test runner. Run your handlers on a virtual clock with
 * {@link TestScheduler}, or under faults with {@link handlerScenario}. Test durable functions with {@link checkCrashes},
 * {@link searchRaces} and {@link checkDeploy}. Simulate task definitions, preview their next ticks, and forecast their
 * load.
 *
 * @module orrery/testing
 */
export { declaredTasks } from '../tasks/declared-tasks.js';
export type { TestSchedulerSettings } from './clock/settings.js';
export { TestScheduler } from './clock/test-scheduler.js';
export { checkCrashes, type CrashReport, type CrashTest } from './durable/check-crashes.js';
export { checkDeploy, type DeployTest } from './durable/check-deploy.js';
export type { CrashPoint, DefineDurable, DurableTest, Effect, TestSignal, TrialOutcome } from './durable/options.js';
export { DurableTestFailed, type TrialFailure } from './durable/report.js';
export { searchRaces, type RaceReport, type RaceTest } from './durable/search-races.js';
export type { FinishedRun, HandlerCheck, HandlerOutcome } from './handlers/check.js';
export type { HandlerFault } from './handlers/faults.js';
export { handlerScenario } from './handlers/handler-scenario.js';
export type { HandlerSimulation, Submission } from './handlers/options.js';
export type { Definitions } from './simulate/definitions.js';
export { nextTicks, whatIf, type NextTicksOptions, type Outlook, type WhatIfOptions } from './simulate/forecast.js';
export { simulateTasks, type SimulateTasksOptions } from './simulate/simulate-tasks.js';
export { taskScenario } from './simulate/task-scenario.js';
export type { Expectation } from './task-scenario/expectations.js';
export type { SimulatedExecution, SimulatedRun } from './task-scenario/run-tracker.js';
export type { TaskSimulation } from './task-scenario/scenario.js';
export type { SimulatedAttempt, WorkBehaviour, WorkOutcome } from './task-scenario/work.js';
export type { SimulatedWorker } from './task-scenario/workers.js';
export type { ScheduleForecast, SomeTicks } from '../scheduler/forecast/index.js';
export type { StatedWork } from '../scheduler/forecast/index.js';
