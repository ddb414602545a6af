import { findTarget, type RunCase, type TargetViolation } from '../../minimise/index.js';
import type { RunResult, RunSettings } from '../../run.js';
import type { Scenario } from '../../scenario.js';
import { randomSeedOf } from '../../world/inputs/prepared-run.js';
import type { RunHooks } from '../../world/run-hooks.js';
import { OtherFuture } from './other-future.js';

/** Executes a run in this thread. Returns undefined if the run was aborted. */
export type ExecuteRun = (runCase: RunCase, options: RunSettings & Partial<RunHooks>) => RunResult | undefined;

/** How often a run still fails if its random choices come from other seeds after a given time. */
export interface OtherSeeds {
  readonly atUs: number;
  readonly failed: number;
  readonly tried: number;
}

/** A failure counts as inevitable if it occurs with at least this fraction of the seeds. */
const SURE = 0.9;
const MOMENTS_MAX = 12;
export const SEEDS_MAX = 8;
/** Fewer seeds than this often fail together by chance. */
export const LEAST_SEEDS = 3;

/**
 * Continues a failing run with other seeds from each of several points in time. Yields the results so far after each
 * run, so that the caller can show progress or stop early.
 * @param momentsUs In ascending order. If there are many, a sample is used.
 * @param runsMax The run budget. Fewer points and seeds are tried to stay within it, but each point gets at least three
 * seeds.
 */
export function* tryOtherSeeds(
  scenario: Scenario,
  runCase: RunCase,
  target: TargetViolation,
  momentsUs: readonly number[],
  execute: ExecuteRun,
  runsMax = Infinity,
): Generator<readonly OtherSeeds[], readonly OtherSeeds[], void> {
  const count = Math.min(MOMENTS_MAX, Math.floor(runsMax / LEAST_SEEDS));
  const moments = spread([...new Set(momentsUs)], count).map((atUs) => ({ atUs, failed: 0, tried: 0 }));
  const seeds = Math.min(SEEDS_MAX, Math.floor(runsMax / moments.length));
  for (let n = 1; n <= seeds; n++) {
    for (const moment of moments) {
      const future = new OtherFuture(scenario, runCase, moment.atUs, randomSeedOf(runCase) + n);
      const result = execute(runCase, future.hooks());
      if (result !== undefined) moment.tried++;
      if (findTarget(result?.violations ?? [], target) !== undefined) moment.failed++;
      yield moments;
    }
  }
  return moments;
}

/**
 * Finds when the failure became inevitable. A moment qualifies if at least 90% of the other seeds also fail from there.
 * All later moments must qualify too. Returns the earliest such moment, or undefined if there is none.
 */
export function pointOfNoReturn(moments: readonly OtherSeeds[]): OtherSeeds | undefined {
  const last = moments.findLastIndex(({ failed, tried }) => failed < SURE * tried);
  return moments.slice(last + 1).find(({ tried }) => tried >= LEAST_SEEDS);
}

/** Picks `count` evenly spaced items, including the first and the last. */
function spread<T>(items: readonly T[], count: number): readonly T[] {
  if (items.length <= count) return items;
  return Array.from({ length: count }, (_, n) => items[Math.round((n * (items.length - 1)) / Math.max(1, count - 1))]!);
}
