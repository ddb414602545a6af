import type { Plain } from '../../runtime/schema/data.js';
import { drawSetup } from '../draw-setup.js';
import type { Scenario } from '../scenario.js';
import type { SeededSetup } from './expectations.js';
import { LONG_HUNT_SEEDS } from './findings.js';

const SAMPLE_SIZE = 100;

/**
 * Generates the clusters of 100 seeds, starting at `firstSeed`, to check whether the scenario's faults are possible at
 * all. The hunt's own seeds may be too few for that. For example, a one-seed hunt might get a single-server cluster, in
 * which no server is allowed to crash.
 * @param lastSeed The last seed of the hunt.
 */
export function* sampleSetups(
  scenario: Scenario,
  params: Plain,
  firstSeed: number,
  lastSeed = firstSeed,
): Iterable<SeededSetup> {
  // A hunt whose time budget ends still counts as whole after this many seeds.
  const lastHunted = Math.min(lastSeed, firstSeed + LONG_HUNT_SEEDS - 1);
  for (let seed = firstSeed; seed < firstSeed + SAMPLE_SIZE; seed++) {
    try {
      yield { seed, setup: drawSetup(scenario, seed, params), isHunted: seed <= lastHunted };
    } catch {
      // Skip a seed whose `setup` throws. A hunt that runs this seed reports the error.
    }
  }
}
