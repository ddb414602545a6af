import type { HuntFlags } from './flags.js';
import { startWorkers } from './workers.js';

/** Runs a hunt and returns the exit code. The workers load the simulator while this thread loads the scenarios. */
export async function startHunt(names: readonly string[], flags: HuntFlags): Promise<number> {
  const pool = startWorkers(flags);
  try {
    const { runHunt } = await import('./run-hunt.js');
    return await runHunt(names, flags, pool);
  } finally {
    await pool.close();
  }
}
