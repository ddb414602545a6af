import type { Scenario } from '../../scenario.js';
import type { Ending, Reduction } from './reduction.js';
import type { SeedRange } from '../seed-range.js';

const SOMETIMES_AFTER_SEEDS = 100;

/** A scenario's `sometimes` properties, which apply to a hunt as a whole. */
export interface Sometimes {
  readonly names: readonly string[];
  /** The hunt requires these properties only after this many seeds have run. */
  readonly afterSeeds: number;
}

export function sometimesOf({ properties, sometimesAfterSeeds }: Scenario): Sometimes {
  const afterSeeds = Math.max(1, sometimesAfterSeeds ?? SOMETIMES_AFTER_SEEDS);
  return { names: Object.keys(properties.sometimes ?? {}), afterSeeds };
}

/** @param isOutOfTime True if seeds were skipped because the time budget ran out. */
export function endingOf(reduction: Reduction, { last }: SeedRange, isOutOfTime: boolean): Ending {
  if (!reduction.isComplete) return isOutOfTime ? 'time-budget' : 'interrupted';
  return reduction.lastWanted < last ? 'stopped-at-failure' : 'finished';
}

/** The `sometimes` properties that no seed satisfied. Empty if too few seeds ran to require them. */
export function missingOf(
  { names, afterSeeds }: Sometimes,
  seeds: number,
  reached: Readonly<Record<string, number>>,
  ending: Ending,
): readonly string[] {
  const isAsked = ending === 'finished' || ending === 'time-budget';
  if (!isAsked || seeds < afterSeeds) return [];
  return names.filter((name) => (reached[name] ?? 0) === 0);
}
