import { SEED_TIMEOUT_S } from '../../../sim/hunt/seed-timeout.js';
import type { HuntFlags } from '../hunt/flags.js';
import { startHunt } from '../hunt/start-hunt.js';
import { openScenario } from '../../runs/open-run.js';
import { processOutput } from '../../../terminal/output.js';
import { seedsNeeded } from '../../../testing/simulate/simulate-tasks.js';

export type SimulateFlags = Pick<HuntFlags, 'out' | 'workers' | 'json' | 'minimise' | 'accept'> & {
  readonly seeds?: string;
};

/**
 * Runs `orrery simulate` and returns the exit code. The command is like `orrery hunt`, but derives the number of seeds
 * from the tasks.
 */
export async function runSimulate(file: string, flags: SimulateFlags): Promise<number> {
  // Reserve stdout before loading the user's module, which may print.
  processOutput(flags.json);
  const seeds = flags.seeds ?? String(await seedsNeeded(await openScenario(file)));
  return startHunt([file], {
    ...flags,
    seeds,
    placement: 'inline',
    explore: 'swarm',
    guard: true,
    seedTimeout: SEED_TIMEOUT_S,
  });
}
