import { LAST_TICKS_MAX, LIST_LIMIT, type KnownSchedule, type ScheduleChange } from '../scheduler/requests/index.js';
import type { CronSchedule } from '../scheduler/index.js';
import { idleReasonOf, isFullTaskId, type TickOutcome } from '../scheduler/model/index.js';
import type { DeclaredChange } from '../service/definitions/declared-schedules.js';
import { sendRequest, pagesOf, runSchedule, type SubmittingClient } from './requests.js';
import { TaskRejected } from './errors.js';
import type { Run, Runs, RunState } from './runs.js';
import { requireKnown, timeMsOf } from './task-options.js';
import type { Stored } from '../service/values/stored.js';
import { tunableCount } from '../runtime/node/requests/tunable.js';

/** How a run of a schedule ended. */
export interface ScheduleResult {
  readonly runId: string;
  readonly state: RunState;
  readonly endedAt: Date;
  /** Why the run did not succeed, in at most 200 characters. Empty if it succeeded. */
  readonly reason: string;
}

/** The current state of a schedule. */
export interface ScheduleStanding {
  readonly id: string;
  /** The cron expression. Several expressions are joined by ` | `. */
  readonly cron: string;
  readonly timeZone: string;
  readonly isPaused: boolean;
  /** Whether the schedule was defined with `enabled: false`. */
  readonly isDisabled: boolean;
  /** When the schedule is next due. Undefined if the schedule is paused, disabled or manual, or has ended. */
  readonly nextAt: Date | undefined;
  /** The id of the schedule's most recent run. Pass it to `Scheduler.run`. */
  readonly lastRunId: string | undefined;
  /** The run that ended last. It is remembered even after the run has left the history. */
  readonly lastResult: ScheduleResult | undefined;
  readonly lastSuccessAt: Date | undefined;
  /** The number of runs that have failed since the last success. */
  readonly consecutiveFailures: number;
}

/** The outcome of one tick, that is, one time at which a schedule was due. */
export interface TickStanding {
  readonly dueAt: Date;
  readonly outcome: TickOutcome;
  /** The id of the run that this tick started, if any. Pass it to `Scheduler.run`. */
  readonly runId: string | undefined;
}

/**
 * Manages all schedules in the cluster, whichever process created them. To create a schedule, use `Task.schedule`.
 * Every method can reject with `SchedulerUnavailable`. Methods that change a schedule reject with `TaskRejected` if the
 * schedule does not exist.
 */
export class Schedules {
  /** @internal */
  constructor(
    private readonly client: () => SubmittingClient,
    private readonly runs: Runs,
    private readonly diffFile: (file: string | URL) => Promise<readonly DeclaredChange[]>,
  ) {}

  /** Lists all schedules, or those of one namespace, sorted by id. */
  async *list(filter: { readonly namespace?: string } = {}): AsyncGenerator<ScheduleStanding, void> {
    requireKnown(filter, { namespace: true });
    const request = { type: 'schedules', limit: tunableCount(LIST_LIMIT), ...filter } as const;
    for await (const page of pagesOf(this.client, request)) yield* page.schedules.map(detailsOf);
  }

  async get(id: string): Promise<ScheduleStanding | undefined> {
    if (typeof id !== 'string') throw new TaskRejected(`${String(id)} is not a valid schedule id`);
    const { schedules } = await sendRequest(this.client(), { type: 'schedules', limit: 1, task: id }, 'schedules');
    return schedules.map(detailsOf)[0];
  }

  /** The outcomes of the schedule's last `count` stored ticks, newest first. `count` is 1 to 100. Default 10. */
  async ticks(id: string, count = 10): Promise<readonly TickStanding[]> {
    if (typeof id !== 'string' || !isFullTaskId(id)) throw new TaskRejected(`${String(id)} is not a valid schedule id`);
    if (!Number.isInteger(count) || count < 1 || count > LAST_TICKS_MAX) {
      throw new TaskRejected(`count: must be a whole number from 1 to ${LAST_TICKS_MAX}`);
    }
    const { ticks } = await sendRequest(this.client(), { type: 'ticks', taskId: id, limit: count }, 'ticks');
    return ticks.map(({ nominalMs, outcome, executionId }) => ({
      dueAt: new Date(nominalMs),
      outcome,
      runId: outcome === 'ran' ? executionId : undefined,
    }));
  }

  /**
   * Previews the changes that a definitions file would make, like `orrery schedule diff`, without applying them.
   * Rejects with the file and line if the file is invalid.
   */
  diff(file: string | URL): Promise<readonly DeclaredChange[]> {
    return this.diffFile(file);
  }

  /**
   * Pauses the schedule until `resume`, even if an application calls `Task.schedule` for it again. Runs that have not
   * started are cancelled, except those of a backfill. Runs that have started continue.
   */
  pause(id: string): Promise<void> {
    return this.#change(id, 'pause');
  }

  /** Resumes a paused schedule. Runs that would have been due during the pause are not made up. */
  resume(id: string): Promise<void> {
    return this.#change(id, 'resume');
  }

  /** Deletes the schedule and cancels its runs that have not started. Runs that have started continue. */
  remove(id: string): Promise<void> {
    return this.#change(id, 'remove');
  }

  /** Runs the schedule's task once now, in addition to the scheduled runs. */
  async run<Result>(id: string): Promise<Run<Stored<Result>>> {
    return this.runs.of(await runSchedule(this.client, id));
  }

  /**
   * Runs the task once for each scheduled time in a past range, including both ends. The limit is 10,000 runs. Resolves
   * with the number of scheduled times once the request is durable. Rejects if one of them already has a run,
   * unless `fresh` is set.
   */
  async backfill(
    id: string,
    span: { readonly from: Date; readonly to: Date; readonly fresh?: boolean },
  ): Promise<number> {
    requireKnown(span, { from: true, to: true, fresh: true });
    const afterMs = timeMsOf('from', span.from) - 1;
    const endMs = timeMsOf('to', span.to);
    const request = {
      type: 'backfill-schedule',
      taskId: id,
      afterMs,
      endMs,
      ...(span.fresh === true && { fresh: true }),
    } as const;
    return (await sendRequest(this.client(), request, 'backfill-begun')).ticks;
  }

  async #change(taskId: string, change: ScheduleChange): Promise<void> {
    await sendRequest(this.client(), { type: 'change-schedule', taskId, change }, 'schedule-changed');
  }
}

function detailsOf(known: KnownSchedule): ScheduleStanding {
  const { task, isPaused, nextMs, lastExecutionId, lastResult, lastSuccess, consecutiveFailures = 0 } = known;
  const { expression, timeZone } = task.schedule as CronSchedule;
  return {
    id: task.id,
    cron: expression,
    timeZone,
    isPaused,
    isDisabled: idleReasonOf(task.schedule) === 'disabled',
    nextAt: nextMs === null ? undefined : new Date(nextMs),
    lastRunId: lastExecutionId === '' ? undefined : lastExecutionId,
    lastResult: lastResult && {
      runId: lastResult.executionId,
      state: lastResult.state,
      endedAt: new Date(lastResult.endedMs),
      reason: lastResult.reason,
    },
    lastSuccessAt: lastSuccess && new Date(lastSuccess.endedMs),
    consecutiveFailures,
  };
}
