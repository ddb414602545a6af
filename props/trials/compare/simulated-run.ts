import type { PlannedFault, RunResult, RunSpec } from '../../../sim/index.js';
import type { ExperimentFault, Sample, SituationName } from '../../../web/report/comparison.js';
import { firstFaultMs } from './experiment.js';
import { sampleOf, termsOf } from './sample.js';
import { faultsOf, rolesOf } from './situations.js';

/** A run gave no result, so the rest of its seed is skipped. */
export class UnfinishedRun extends Error {}

/** Runs one coordinator's scenario. */
export type Simulate = (spec: RunSpec) => Promise<RunResult>;

export interface SimulatedRun extends Pick<RunResult, 'fingerprint' | 'simulatedMs' | 'wallMs'> {
  readonly situation: SituationName;
  /** Repeats the run. */
  readonly spec: RunSpec;
  readonly sample: Sample;
  /** The whole result, which is large, is kept only if the run failed. */
  readonly failure?: RunResult;
}

const PARAMS: Readonly<Partial<Record<ExperimentFault['kind'], PlannedFault['params']>>> = Object.freeze({
  drop: { ppm: 200_000 },
  'slow-link': { extraMs: 200 },
  'slow-disk': { extraMs: 100 },
});
const LINK_FAULTS: readonly ExperimentFault['kind'][] = Object.freeze(['partition', 'drop', 'slow-link']);

/**
 * Simulates one seed in each situation that applies to the coordinator. A first run without faults shows which node has
 * which role. The simulation is deterministic, so the other runs equal that run until their first fault.
 * @throws UnfinishedRun
 */
export async function* simulateSeed(
  simulate: Simulate,
  seed: number,
  situations: readonly SituationName[],
): AsyncGenerator<SimulatedRun> {
  const zeroMs = firstFaultMs(seed);
  // A run that is cut short has no figures, so this one has short phases instead.
  const phases = { faultMs: zeroMs - 1, healMs: 1 };
  const { setup, figures = {} } = await simulate({ seed, plan: { faults: [] }, phases });
  const cluster = setup.nodes.filter(({ role }) => role === 'server' || role === 'store').map(({ id }) => id);
  const leader = termsOf(figures, 'planner').at(-1);
  if (leader === undefined || !figures['submittedMs']?.length)
    throw new UnfinishedRun(`the cluster did not serve within ${zeroMs} ms, without any fault`);
  const roles = rolesOf(leader.node, termsOf(figures, 'dispatcher').at(-1)?.node);
  for (const situation of situations) {
    const faults = faultsOf(situation, seed, roles);
    if (!faults.every(({ node }) => cluster.includes(node))) continue;
    const spec = { seed, plan: { faults: faults.map((fault, index) => planned(fault, index, cluster, zeroMs)) } };
    const result = await simulate(spec);
    const { fingerprint, simulatedMs, wallMs, verdict } = result;
    const sample = sampleOf(seed, result.figures ?? {}, faults, zeroMs);
    yield {
      situation,
      spec,
      sample,
      fingerprint,
      simulatedMs,
      wallMs,
      ...(verdict === 'failed' && { failure: result }),
    };
  }
}

/** A link fault separates its node from the rest of the cluster. The client and the sink still reach the node. */
function planned(fault: ExperimentFault, index: number, cluster: readonly string[], zeroMs: number): PlannedFault {
  const { kind, node, atMs, forMs } = fault;
  return {
    name: `${kind}-${index + 1}`,
    fault: kind,
    at: { ms: zeroMs + atMs },
    target: LINK_FAULTS.includes(kind)
      ? { kind: 'links', from: [node], to: cluster.filter((other) => other !== node) }
      : { kind: 'node', node },
    ...(forMs === undefined ? { outlastsHealing: true } : { forMs }),
    params: PARAMS[kind] ?? {},
  };
}
