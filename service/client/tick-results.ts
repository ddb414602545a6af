import type { TickOutcome } from '../../scheduler/index.js';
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
