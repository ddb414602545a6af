import type { RunLimits } from '../../../sim/hunt/job.js';
import type { HuntPool } from '../../../sim/hunt/pool.js';
import { PlacedRun } from '../../../sim/placement/placed-run.js';
import type { RunResult, RunSettings } from '../../../sim/run.js';
import type { RunSpec, ScenarioReference } from '../../../sim/scenario.js';

/** Runs a seed again, with all nodes on one thread. */
export type Rerun = (scenario: ScenarioReference, spec: RunSpec, settings: RunSettings) => Promise<RunResult>;

/** Reruns seeds on the workers of a finished hunt, where V8 has already optimised the scenario's code. */
export function rerunOn(pool: HuntPool, limits: RunLimits): Rerun {
  const placement = { kind: 'inline' } as const;
  return async (scenario, spec, settings) => {
    const result = await pool.rerun({ scenario, placement, isGuarded: true, limits, spec, settings });
    if (!('reason' in result)) return result;
    if (result.isHang) throw new Error(`the rerun of seed ${spec.seed} ${result.reason}`);
    // An interrupted pool runs nothing more, but the comparison still reports the seeds that have finished.
    return (await PlacedRun.load(scenario, placement, false)).runHere(spec, settings).result;
  };
}
