import type { Plain } from '../../runtime/schema/data.js';
import type { Scenario } from '../scenario.js';
import { CoverageSearch } from './coverage-search.js';
import { ExhaustiveSearch } from './exhaustive-search.js';
import { Portfolio } from './portfolio.js';
import {
  ROUND_STRATEGIES,
  SEED_STRATEGIES,
  type RoundStrategy,
  type RoundStrategyName,
  type SeedStrategyName,
  type StrategyName,
} from './strategy.js';

export interface StrategyOptions {
  readonly scenario: Scenario;
  readonly params: Plain;
  /** The range of run numbers. The first number also seeds the strategy's random choices. */
  readonly firstSeed: number;
  readonly lastSeed: number;
  readonly bounds?: ExhaustiveBounds;
}

/** The limits of an exhaustive search. */
export interface ExhaustiveBounds {
  /** The maximum number of deliveries and crashes in one execution. Default 12. */
  readonly eventsMax?: number;
  /** The maximum number of crashes in one execution. Default 0. */
  readonly crashesMax?: number;
}

export function roundStrategy(name: RoundStrategyName, options: StrategyOptions): RoundStrategy {
  const { scenario, params, firstSeed, lastSeed, bounds = {} } = options;
  switch (name) {
    case 'coverage':
      return new CoverageSearch(options);
    case 'portfolio':
      return new Portfolio(options);
    case 'exhaustive': {
      const runsMax = lastSeed - firstSeed + 1;
      return new ExhaustiveSearch({ scenario, params, seed: firstSeed, firstNumber: firstSeed, runsMax, ...bounds });
    }
  }
}

export function isSeedStrategy(name: StrategyName): name is SeedStrategyName {
  return SEED_STRATEGIES.some((known) => known === name);
}

export function findStrategy(text: string): StrategyName | undefined {
  return [...SEED_STRATEGIES, ...ROUND_STRATEGIES].find((known) => known === text);
}
