import type { Calendar } from '../../runtime/ports.js';
import {
  forecast,
  FORECAST_LIMITS,
  modelled,
  RecordedWork,
  type Forecast,
  type StatedWork,
} from '../../scheduler/forecast/index.js';
import type { StartLimit, TaskDefinition } from '../../scheduler/index.js';
import type { RunRecord } from '../../scheduler/model/index.js';
import { formatDuration, formatNumber } from '../../terminal/output.js';
import { UsageError } from '../../terminal/usage-error.js';

/**
 * A cluster size and the task definitions to run on it. `slots` is the number of tasks that each worker can run
 * concurrently.
 */
export interface Variant {
  readonly name: 'today' | 'what if';
  readonly workers: number;
  readonly slots: number;
  readonly tasks: readonly TaskDefinition[];
}

export interface ForecastRequest {
  readonly variants: readonly Variant[];
  readonly history: readonly RunRecord[];
  /** Durations and results supplied by the caller, keyed by `task`, `task+step` or `task+step+undo`. */
  readonly stated?: ReadonlyMap<string, StatedWork>;
  readonly deadlinesMs: ReadonlyMap<string, number>;
  readonly fromMs: number;
  readonly untilMs: number;
}

/** The output of `orrery schedule what-if --json`. */
export interface WhatIf {
  readonly version: 1;
  readonly fromMs: number;
  readonly untilMs: number;
  readonly recordedExecutions: number;
  readonly notTakenIntoAccount: {
    /** The definition fields that the forecast ignores, each as `task: field`. */
    readonly fields: readonly string[];
    /** The tasks and steps for which the history has no duration. */
    readonly unrecorded: readonly string[];
    /** Tasks in the definitions or the history that are submitted on demand, so their timing cannot be forecast. */
    readonly submitted: readonly string[];
  };
  readonly variants: readonly (Omit<Variant, 'tasks'> & Forecast)[];
}

/** Forecasts each variant. Throws `UsageError` if there are no schedules or the forecast is too large. */
export function runForecast(request: ForecastRequest, calendar: Calendar): WhatIf {
  const { history, stated, deadlinesMs, fromMs, untilMs } = request;
  const defined = request.variants.flatMap(({ tasks }) => tasks);
  const schedules = defined.filter(isScheduled).map(modelled);
  const scheduled = schedules.map(({ task }) => task);
  if (scheduled.length === 0)
    throw new UsageError('there are no schedules to forecast. Use a file or a cluster that has some.');
  const unknown = [...deadlinesMs.keys()].find((task) => !scheduled.some(({ id }) => id === task));
  if (unknown !== undefined) throw new UsageError(`--deadline: no schedule named ${unknown}`);
  const unrecorded = new Set<string>();
  const variants = request.variants.map(({ tasks: given, ...variant }) => {
    const tasks = given.filter(isScheduled).map((task) => modelled(task).task);
    const work = new RecordedWork(tasks, history, stated);
    const [unanswered] = work.unanswered;
    if (unanswered !== undefined)
      throw new UsageError(`work.${unanswered}: later steps may depend on its result. Provide a result or a history.`);
    for (const name of work.unrecorded) unrecorded.add(name);
    const result = forecast(
      { tasks, slots: variant.workers * variant.slots, fromMs, untilMs, work, calendar },
      deadlinesMs,
    );
    // A forecast that exceeds its limits returns only the time that it has reached.
    if ('reachedMs' in result) throw tooMuch(variant.name, result.reachedMs - fromMs);
    return { ...variant, ...result };
  });
  // The submitted runs are those that are neither a schedule's tick nor a workflow's step.
  const submissions = history.filter(({ nominalMs, stepsBefore }) => nominalMs === 0 && stepsBefore === undefined);
  const submitted = [...defined.filter((task) => !isScheduled(task)), ...submissions.map(({ task }) => task)];
  const notTakenIntoAccount = {
    fields: [...new Set(schedules.flatMap(({ task, ignored }) => ignored.map((field) => `${task.id}: ${field}`)))],
    unrecorded: [...unrecorded],
    submitted: [...new Set(submitted.map(({ id }) => id))],
  };
  return { version: 1, fromMs, untilMs, recordedExecutions: history.length, notTakenIntoAccount, variants };
}

export function isScheduled({ schedule }: TaskDefinition): boolean {
  return schedule.kind === 'cron';
}

function tooMuch(variant: string, afterMs: number): UsageError {
  const { events, open } = FORECAST_LIMITS;
  return new UsageError(
    `${variant}: after ${formatDuration(afterMs)}, the forecast exceeded ${formatNumber(open)} unfinished runs ` +
      `or ${formatNumber(events)} events. Shorten --for (forMs in the library).`,
  );
}

/**
 * Changes a concurrency or rate limit for every task with the given key. As in a definitions file, the key defaults to
 * the task's id. Throws a `UsageError` if no task has the key. The error message mentions `option`.
 */
export function withLimit(
  tasks: readonly TaskDefinition[],
  change: StartLimit,
  option: string,
): readonly TaskDefinition[] {
  const keyOf = ({ id, limit }: TaskDefinition): string => limit?.key ?? id;
  const keys = new Set(tasks.map(keyOf));
  if (!keys.has(change.key)) {
    throw new UsageError(`${option}: no task has the limit key ${change.key}. Known keys: ${[...keys].join(', ')}`);
  }
  return tasks.map((task) => (keyOf(task) === change.key ? { ...task, limit: { ...task.limit, ...change } } : task));
}
