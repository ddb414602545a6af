import { findTarget, type RunCase, type TargetViolation } from '../minimise/index.js';
import type { RunResult, RunSettings } from '../run.js';
import type { Scenario } from '../scenario.js';
import type { RunHooks } from '../world/run-hooks.js';
import { OtherFuture } from './other-future.js';

/** Carries out a run in this thread; undefined where it could not be brought to its end. */
export type CarryOut = (runCase: RunCase, options: RunSettings & Partial<RunHooks>) => RunResult | undefined;

/** How often a run fails all the same where other seeds decide it from a moment on. */
export interface OtherSeeds {
  readonly atUs: number;
  readonly failed: number;
  readonly tried: number;
}

/** A failure that nearly all seeds come to is no longer a matter of chance. */
const SURE = 0.9;
const MOMENTS_MAX = 12;
const SEEDS_MAX = 8;
const LEAST_SEEDS = 3;

/**
 * Lets other seeds go on from each of several moments of a failing run. Yields after each run, so that whoever asks may show how far it is,
 * or end it: what is known by then counts.
 * @param momentsUs in ascending order; of many some are tried.
 * @param runsMax fewer moments and seeds are tried to keep to it; a moment gets three seeds or none.
 */
export function* tryOtherSeeds(
  scenario: Scenario,
  runCase: RunCase,
  target: TargetViolation,
  momentsUs: readonly number[],
  carryOut: CarryOut,
  runsMax = Infinity,
): Generator<readonly OtherSeeds[], readonly OtherSeeds[], void> {
  const count = Math.min(MOMENTS_MAX, Math.floor(runsMax / LEAST_SEEDS));
  const moments = spread([...new Set(momentsUs)], count).map((atUs) => ({ atUs, failed: 0, tried: 0 }));
  const seeds = Math.min(SEEDS_MAX, Math.floor(runsMax / moments.length));
  for (let n = 1; n <= seeds; n++) {
    for (const moment of moments) {
      const future = new OtherFuture(scenario, runCase, moment.atUs, runCase.seed + n);
      const result = carryOut(runCase, future.hooks());
      if (result !== undefined) moment.tried++;
      if (findTarget(result?.violations ?? [], target) !== undefined) moment.failed++;
      yield moments;
    }
  }
  return moments;
}

/** The first moment from which on nearly every seed fails; undefined where there is none before the violation. */
export function pointOfNoReturn(moments: readonly OtherSeeds[]): OtherSeeds | undefined {
  const last = moments.findLastIndex(({ failed, tried }) => failed < SURE * tried);
  return moments.slice(last + 1).find(({ tried }) => tried > 0);
}

/** So many of them, from the first to the last. */
function spread<T>(items: readonly T[], count: number): readonly T[] {
  if (items.length <= count) return items;
  return Array.from({ length: count }, (_, n) => items[Math.round((n * (items.length - 1)) / Math.max(1, count - 1))]!);
}
