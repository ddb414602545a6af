import { isTerminal } from '../model/run/run.js';
import { rootRunIdOf } from '../model/run/ids.js';
import type { RunRecord, Tick } from '../model/run/records.js';
import type { Wait } from './backlog.js';
import { IdealCluster, type Listener, type Premises } from './ideal-cluster.js';

/** A count of ticks, with the times of the first hundred. */
export interface SomeTicks {
  count: number;
  readonly ticksMs: number[];
}

/** The forecast for one schedule. Wait times are per attempt and include workflow steps. */
export interface ScheduleForecast {
  readonly task: string;
  ticks: number;
  /** Ticks that were skipped because the previous run had not finished. */
  readonly skipped: SomeTicks;
  /** Ticks whose run was cancelled by the next tick. */
  readonly replaced: SomeTicks;
  readonly failed: SomeTicks;
  /** Ticks whose run timed out or missed its deadline. */
  readonly late: SomeTicks;
  longestWaitForSlotMs: number;
  longestWaitForLimitMs: number;
  /** Measured from the tick to the end of its run, or to the end of the forecast if the run is still open. */
  longestRunMs: number;
}

export interface Forecast {
  readonly schedules: readonly ScheduleForecast[];
  /** Peak number of concurrent attempts in each of `PERIODS` equal intervals. */
  readonly running: readonly number[];
  readonly waiting: readonly number[];
}

/** For a one-week forecast, each period is two hours. */
export const PERIODS = 84;
const TICKS_NAMED = 100;
export const FORECAST_LIMITS = Object.freeze({ events: 20_000_000, open: 200_000 });

/**
 * Simulates the schedules. If the simulation exceeds `FORECAST_LIMITS`, returns only the time it reached.
 * @param deadlinesMs The deadline for each task id, measured from the tick.
 */
export function forecast(
  premises: Premises,
  deadlinesMs: ReadonlyMap<string, number>,
): Forecast | { readonly reachedMs: number } {
  const tally = new Tally(premises, deadlinesMs);
  const reachedMs = new IdealCluster(premises, tally).play(FORECAST_LIMITS.events, FORECAST_LIMITS.open);
  if (reachedMs < premises.untilMs) return { reachedMs };
  return { schedules: [...tally.schedules.values()], running: tally.running, waiting: tally.waiting };
}

class Tally implements Listener {
  readonly schedules: ReadonlyMap<string, ScheduleForecast>;
  readonly running = new Array<number>(PERIODS).fill(0);
  readonly waiting = new Array<number>(PERIODS).fill(0);

  constructor(
    private readonly premises: Premises,
    private readonly deadlinesMs: ReadonlyMap<string, number>,
  ) {
    this.schedules = new Map(premises.tasks.map(({ id }) => [id, nothingYet(id)]));
  }

  tick({ taskId, outcome, nominalMs }: Tick): void {
    const schedule = this.schedules.get(taskId)!;
    schedule.ticks++;
    if (outcome !== 'ran') note(schedule.skipped, nominalMs);
  }

  waited({ task }: RunRecord, { forSlotMs, forLimitMs }: Wait): void {
    // A step's task id has the same form as its run id, so `rootRunIdOf` returns the workflow's task id.
    const schedule = this.schedules.get(rootRunIdOf(task.id))!;
    schedule.longestWaitForSlotMs = Math.max(schedule.longestWaitForSlotMs, forSlotMs);
    schedule.longestWaitForLimitMs = Math.max(schedule.longestWaitForLimitMs, forLimitMs);
  }

  run({ task, state, nominalMs, finishedMs, history }: RunRecord): void {
    const schedule = this.schedules.get(task.id)!;
    const tookMs = (isTerminal(state) ? finishedMs : this.premises.untilMs) - nominalMs;
    schedule.longestRunMs = Math.max(schedule.longestRunMs, tookMs);
    if (state === 'CANCELLED') note(schedule.replaced, nominalMs);
    if (state === 'FAILED') note(schedule.failed, nominalMs);
    const isTimedOut = state === 'FAILED' && history.at(-1)?.outcome === 'timed-out';
    if (isTimedOut || tookMs > (this.deadlinesMs.get(task.id) ?? Infinity)) note(schedule.late, nominalMs);
  }

  load(fromMs: number, untilMs: number, running: number, waiting: number): void {
    const last = this.#periodOf(untilMs - 1);
    for (let period = this.#periodOf(fromMs); period <= last; period++) {
      this.running[period] = Math.max(this.running[period]!, running);
      this.waiting[period] = Math.max(this.waiting[period]!, waiting);
    }
  }

  #periodOf(atMs: number): number {
    const { fromMs, untilMs } = this.premises;
    return Math.floor(((atMs - fromMs) * PERIODS) / (untilMs - fromMs));
  }
}

function nothingYet(task: string): ScheduleForecast {
  const none = (): SomeTicks => ({ count: 0, ticksMs: [] });
  const longest = { longestWaitForSlotMs: 0, longestWaitForLimitMs: 0, longestRunMs: 0 };
  return { task, ticks: 0, skipped: none(), replaced: none(), failed: none(), late: none(), ...longest };
}

function note(ticks: SomeTicks, nominalMs: number): void {
  if (ticks.count++ < TICKS_NAMED) ticks.ticksMs.push(nominalMs);
}
