import type { Cause } from '../../../sim/races/access/cause.js';
import { HANG_MS } from '../../../sim/races/cause-of-failure.js';
import type { MinimisedRun } from '../../../sim/hunt/minimise-failure.js';
import { loadScenario } from '../../../sim/loading/load-scenario.js';
import { PlacedRun } from '../../../sim/placement/placed-run.js';
import { runWithin } from '../../../sim/placement/run-within.js';
import { fromEventLoop } from '../../../sim/process/microtasks.js';
import type { RunSpec } from '../../../sim/scenario.js';
import { InvalidRun } from '../../../sim/world/inputs/invalid-run.js';
import { causeOfRun } from '../../runs/run-cause.js';
import type { FailingRun } from './failing-run.js';
import type { Effort } from './investigate.js';

/** What repeating an artifact with a database has shown. */
export interface Repetition {
  /** Empty if the run was not repeated. */
  readonly fingerprint: string;
  /** Set if only the recorded replies are available. It says why, and what to install. */
  readonly whyNoServer?: string;
}

const CAUSE_SHARE = 0.8;

/** Checks whether an artifact's databases can run here, and whether the code has changed since its cause was found. */
export async function repeatArtifact({ scenario, runCase, artifact }: FailingRun): Promise<Repetition> {
  const { recordings, ...live } = runCase;
  if (recordings === undefined) return { fingerprint: '' };
  const maxSteps = artifact.limits?.maxSteps;
  const placed = PlacedRun.inline(await loadScenario(scenario.reference), false);
  const repeat = async (spec: RunSpec): Promise<Repetition> => {
    const outcome = await fromEventLoop(() => runWithin(placed, spec, { maxSteps }, HANG_MS, { abortsOnSigint: true }));
    return { fingerprint: typeof outcome === 'object' ? outcome.ended.result.fingerprint : '' };
  };
  try {
    return await repeat(live);
  } catch (error) {
    if (!(error instanceof InvalidRun)) throw error;
    return { ...(await repeat(runCase)), whyNoServer: error.message };
  }
}

/** The cause of the minimised run, or else of the failing run. */
export function causeToShow(
  { scenario, artifact, target, runCase }: FailingRun,
  small: MinimisedRun | undefined,
  { fingerprint, whyNoServer }: Repetition,
  { output, untilMs }: Effort,
): Promise<Cause | undefined> {
  const failure = { scenario, target, artifact, retriesIfCutShort: whyNoServer === undefined };
  const budgetMs = (untilMs - performance.now()) * CAUSE_SHARE;
  return causeOfRun(failure, small?.runCase ?? runCase, small?.result.fingerprint ?? fingerprint, output, budgetMs);
}
