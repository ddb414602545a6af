import { HuntPool } from '../../../sim/hunt/pool.js';
import { countSeeds, parseSeedRange } from '../../../sim/hunt/seed-range.js';
import { builtInReference } from '../../../props/built-in-scenarios.js';
import { required } from '../../../props/required.js';
import { defaultWorkers } from '../hunt/flags.js';
import type { CompareFlags } from './flags.js';

export function workerCountOf({ workers, seeds, coordinators }: CompareFlags): number {
  return Math.min(workers ?? defaultWorkers(false), coordinators.length * countSeeds(parseSeedRange(seeds)));
}

/** Call this before importing the rest of the command, so that all threads load the scheduler at the same time. */
export function startWorkers(flags: CompareFlags): HuntPool {
  const pool = new HuntPool(workerCountOf(flags), false);
  pool.preload(required(builtInReference(`compare-${flags.coordinators[0]}`), 'the scenario'));
  return pool;
}
