import { z } from 'zod';
import { isPlain } from '../../runtime/schema/data.js';
import { createCalendar } from '../../runtime/node/calendar.js';
import { namedWorkOf } from '../../scheduler/model/index.js';
import { validateLimit } from '../../scheduler/definitions/index.js';
import type { Forecast, ScheduleForecast, StatedWork } from '../../scheduler/forecast/index.js';
import type { StartLimit } from '../../scheduler/index.js';
import { upcomingTicks } from '../../service/client/ticks.js';
import { withoutUndefined } from '../../service/client/without-undefined.js';
import { SLOTS_MAX, SPAN_MS, TICKS_SHOWN, WORKERS_MAX } from './limits.js';
import { readHistories } from './history.js';
import { isScheduled, runForecast, withLimit, type WhatIf } from './what-if.js';
import { UsageError } from '../../terminal/usage-error.js';
import { pathOf, requireNames, requireOptions, tasksOf, type Definitions } from './definitions.js';

export interface NextTicksOptions {
  /** The start of the preview. Only later firing times are returned. Defaults to now. */
  readonly from?: Date;
  /** The number of firing times to return per schedule, from 1 to 1,000. Defaults to 5. */
  readonly count?: number;
}

/** The cluster size and the workload for `whatIf`. */
export interface WhatIfOptions {
  readonly workers: number;
  /** The number of tasks that each worker can run concurrently. */
  readonly slots: number;
  /**
   * The duration and result of each task, workflow step or compensation, keyed by `task`, `task+step` or
   * `task+step+undo`. If later steps depend on a step's result, give that step a `result` or provide a `history`.
   */
  readonly work?: Readonly<Record<string, StatedWork>>;
  /** Files with saved output of `orrery task list --json`. They supply recorded durations and results. */
  readonly history?: readonly (string | URL)[];
  /**
   * Deadlines in milliseconds, keyed by schedule id. A run is late if it has not finished this long after its scheduled
   * time.
   */
  readonly deadlinesMs?: Readonly<Record<string, number>>;
  /**
   * Overrides for concurrency and rate limits, matched by `key`. Fields that you omit keep their values from the
   * definitions.
   */
  readonly limits?: readonly Pick<StartLimit, 'key' | 'atOnce' | 'starts' | 'perMs'>[];
  /** The start of the forecast. Defaults to now. */
  readonly from?: Date;
  /** The length of the forecast in milliseconds, from one minute to 366 days. Defaults to one week. */
  readonly forMs?: number;
}

/** The forecast that `whatIf` returns. `schedules` is keyed by schedule id. */
export interface Outlook extends Omit<Forecast, 'schedules'>, Pick<WhatIf, 'notTakenIntoAccount'> {
  readonly schedules: Readonly<Record<string, Readonly<ScheduleForecast>>>;
}

const from = z
  .date('expected a Date')
  .min(new Date(0))
  .max(new Date(Date.UTC(3000, 0)));
const milliseconds = z.int().min(0).max(SPAN_MS.max);

const nextTicksSchema = z.strictObject({ from, count: z.int().min(1).max(TICKS_SHOWN.max) }).partial();

const whatIfSchema = z
  .strictObject({
    workers: z.int().min(1).max(WORKERS_MAX),
    slots: z.int().min(1).max(SLOTS_MAX),
    work: z.record(
      z.string(),
      z.strictObject({ durationMs: milliseconds, result: z.custom(isPlain, 'expected plain data').optional() }),
    ),
    history: z.array(z.union([z.string(), z.instanceof(URL)], 'expected a file path or URL')),
    deadlinesMs: z.record(z.string(), milliseconds),
    limits: z.array(
      z.strictObject({
        key: z.string(),
        atOnce: z.int().optional(),
        starts: z.int().optional(),
        perMs: z.int().optional(),
      }),
    ),
    from,
    forMs: z.int().min(SPAN_MS.min).max(SPAN_MS.max),
  } satisfies Record<keyof WhatIfOptions, z.ZodType>)
  .partial()
  .required({ workers: true, slots: true });

/**
 * Returns the next firing times (ticks) of each schedule, keyed by schedule id. The times exclude jitter and match
 * `orrery schedule preview`.
 * @throws If the definitions or an option are invalid.
 */
export function nextTicks(
  definitions: Definitions,
  options: NextTicksOptions = {},
): Readonly<Record<string, readonly Date[]>> {
  requireOptions(nextTicksSchema, options);
  const { from = new Date(), count = TICKS_SHOWN.usual } = options;
  const calendar = createCalendar();
  return Object.fromEntries(
    tasksOf(definitions, calendar).flatMap(({ id, schedule }) => {
      if (schedule.kind !== 'cron') return [];
      return [[id, upcomingTicks(calendar, schedule, from.getTime(), count).map((atMs) => new Date(atMs))]];
    }),
  );
}

/**
 * Forecasts how schedules will run on a model of a cluster, like `orrery schedule what-if`. The result shows which runs
 * have to wait, which are skipped and which are late. For a fixed `from`, the result is deterministic.
 * @throws If a file or an option is invalid, if there are no schedules, or if the forecast is too large.
 */
export function whatIf(definitions: Definitions, options: WhatIfOptions): Outlook {
  requireOptions(whatIfSchema, options);
  const { workers, slots, work = {}, deadlinesMs = {}, history = [], limits = [] } = options;
  const calendar = createCalendar();
  const tasks = withoutUndefined(limits).reduce(
    (changed, limit) => withLimit(changed, checked(limit), 'limits'),
    tasksOf(definitions, calendar),
  );
  const scheduled = tasks.filter(isScheduled);
  const [scheduleIds, workNames] = [
    scheduled.map(({ id }) => id),
    scheduled.flatMap(namedWorkOf).map(({ name }) => name),
  ];
  requireNames('deadlinesMs', deadlinesMs, scheduleIds);
  requireNames('work', work, workNames);
  const fromMs = options.from?.getTime() ?? Date.now();
  const request = {
    variants: [{ name: 'what if', workers, slots, tasks }] as const,
    history: readHistories(history.map(pathOf)),
    stated: new Map(Object.entries(work)),
    deadlinesMs: new Map(Object.entries(deadlinesMs)),
    fromMs,
    untilMs: fromMs + (options.forMs ?? SPAN_MS.usual),
  };
  const { variants, notTakenIntoAccount } = runForecast(request, calendar);
  const { schedules, running, waiting } = variants[0]!;
  const byId = Object.fromEntries(schedules.map((schedule) => [schedule.task, schedule]));
  return { schedules: byId, running, waiting, notTakenIntoAccount };
}

function checked(limit: StartLimit): StartLimit {
  const problem = validateLimit(limit);
  if (problem !== undefined) throw new UsageError(`limits: ${problem}`);
  return limit;
}
