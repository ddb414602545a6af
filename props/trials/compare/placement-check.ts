import { bundleBuiltIn } from '../../../sim/loading/bundle.js';
import { runInThreads } from '../../../sim/placement/run-in-threads.js';
import { ThreadPool } from '../../../sim/placement/thread-pool.js';
import type { HuntedScenario } from '../../../sim/hunt/hunt.js';
import type { PlacementCheck } from '../../../web/report/comparison.js';
import type { Simulate, SimulatedRun } from './simulated-run.js';

/**
 * Checks that a seed's fingerprint does not depend on its placement, that is, on which threads run its nodes. It reruns
 * seeds of built-in scenarios with one worker thread per node, and reuses those threads until it is closed.
 */
export class PlacementChecker {
  private readonly pool = new ThreadPool();
  /** The URL of each scenario module's bundle. */
  private readonly bundles = new Map<string, string>();

  /** @param cutAtMs Stops each rerun at this simulated time. The single-threaded run is then repeated up to it too. */
  constructor(private readonly cutAtMs: number | undefined) {}

  /** Returns the seed's fingerprints on one thread and with a thread per node. */
  async check({ name, reference }: HuntedScenario, run: SimulatedRun, simulate: Simulate): Promise<PlacementCheck> {
    const { pool, bundles } = this;
    const { simulatedMs } = run;
    const cutAtMs = this.cutAtMs !== undefined && this.cutAtMs < simulatedMs ? this.cutAtMs : undefined;
    // The bundle only saves time, so the check also runs without a writable temporary folder.
    const module =
      bundles.get(reference.module) ?? (await bundleBuiltIn(reference.module).catch(() => reference.module));
    bundles.set(reference.module, module);
    const cut = cutAtMs === undefined ? {} : { cutAtMs };
    const spec = { ...run.spec, params: reference.params, ...cut };
    const [inline, threads] = await Promise.all([
      cutAtMs === undefined ? run : simulate(spec),
      runInThreads({ ...reference, module }, spec, { threads: 'per-node', pool }),
    ]);
    return {
      scenario: name,
      seed: spec.seed,
      inline: inline.fingerprint,
      threads: threads.fingerprint,
      simulatedMs,
      ...cut,
    };
  }

  close(): Promise<void> {
    return this.pool.close();
  }
}
