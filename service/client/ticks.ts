import type { Calendar } from '../../runtime/ports.js';
import type { CronSchedule, TickOutcome } from '../../scheduler/index.js';
import type { RunRecord, RunState } from '../../scheduler/model/index.js';
import { mapInBatches } from './map-in-batches.js';

type Tick = { readonly nominalMs: number; readonly outcome: TickOutcome; readonly executionId: string };

/** Adds the state of each tick's run. It is null if the tick started no run, or if the run is no longer stored. */
export function withRunStates(
  ticks: readonly Tick[],
  find: (runId: string) => Promise<RunRecord | null | undefined>,
): Promise<readonly (Tick & { readonly state: RunState | null })[]> {
  return mapInBatches(ticks, async (tick) => {
    const run = tick.outcome === 'ran' ? await find(tick.executionId) : null;
    return { ...tick, state: run?.state ?? null };
  });
}

/** The schedule's first `count` due times after `afterMs`, in ms since the epoch. Fewer if the schedule ends. */
export function upcomingTicks(
  calendar: Calendar,
  schedule: CronSchedule,
  afterMs: number,
  count: number,
): readonly number[] {
  const { expression, timeZone, rules } = schedule;
  const ticks: number[] = [];
  while (ticks.length < count) {
    const atMs = calendar.nextTick(expression, timeZone, ticks.at(-1) ?? afterMs, rules);
    if (atMs === undefined) break;
    ticks.push(atMs);
  }
  return ticks;
}
