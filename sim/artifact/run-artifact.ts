import type { RunResult } from '../run.js';
import { digestOf } from '../trace/run-digest.js';
import type { Artifact, OriginalRun } from './artifact.js';

/** Picks the fields that describe one run from a result or an artifact. A trace is reduced to its digest. */
export function recordedRun(result: OriginalRun & Pick<RunResult, 'trace'>, cutAtMs?: number): OriginalRun {
  const { seed, fingerprint, steps, simulatedMs, violations, setup, plan, faults, arrivals, trace } = result;
  const digest = trace === undefined ? result.digest : digestOf(trace);
  return {
    seed,
    fingerprint,
    steps,
    simulatedMs,
    violations,
    setup,
    plan,
    faults,
    ...(arrivals === undefined ? {} : { arrivals }),
    ...(cutAtMs === undefined ? {} : { cutAtMs }),
    ...(digest === undefined ? {} : { digest }),
    ...(result.recordings && { recordings: result.recordings }),
  };
}

/** Builds the artifact of a run that was executed in this thread. */
export function artifactOfRun(
  { scenario, madeBy }: Pick<Artifact, 'scenario' | 'madeBy'>,
  result: RunResult,
  cutAtMs?: number,
): Artifact {
  return { scenario, placement: 'inline', ...recordedRun(result, cutAtMs), reached: result.reached, madeBy };
}
