import { dirname, join } from 'node:path';
import { fileOrigin, keepArtifact } from '../artifact/artifact-folder.js';
import type { Artifact, MadeBy, ScenarioOrigin } from '../artifact/artifact.js';
import type { FailureDetails, RunSummary } from '../hunt/outcomes/seed-outcome.js';
import type { OpenedScenario } from '../loading/opened-scenario.js';
import { madeByThis } from '../artifact/made-by.js';
import { recordedRun } from '../artifact/run-artifact.js';
import type { MinimisedRun } from '../hunt/minimise-failure.js';
import type { Violation } from '../properties/property.js';

/**
 * The settings of a simulation. They cover the assignment of nodes to threads, the resource limits and the detection of
 * nondeterminism in handlers.
 */
export type RunSettings = Pick<Artifact, 'placement' | 'limits' | 'isGuarded'>;

/**
 * Writes the artifact, a file with everything needed to reproduce a run, and returns its path. An existing artifact of
 * the same run is overwritten, even if it records a different outcome. Any other file is kept, and the new artifact
 * gets a different name.
 */
export function writeFailure(
  folder: string,
  scenario: OpenedScenario,
  how: RunSettings,
  madeBy: MadeBy,
  run: RunSummary,
  details: FailureDetails,
): string {
  // Some search strategies derive a new simulation from an earlier seed, `basedOn`. A replay needs that earlier seed.
  // In this case, `run.seed` is only a sequence number within the search.
  const seed = run.basedOn ?? run.seed;
  const { reached, nondeterminism } = run;
  const artifact: Artifact = {
    scenario: {
      name: scenario.name,
      origin: originOf(scenario, join(folder, 'any')),
      params: scenario.reference.params,
    },
    ...how,
    ...recordedRun({ ...run, ...details, seed }),
    reached,
    madeBy,
    ...(nondeterminism === undefined ? {} : { nondeterminism }),
  };
  return keepArtifact(folder, run.seed, artifact);
}

/** Builds the artifact of a minimised run. `file` is where it will be written. */
export function minimisedArtifact(
  artifact: Artifact,
  scenario: OpenedScenario,
  file: string,
  target: Violation,
  { runCase, result, runs, ending }: MinimisedRun,
): Artifact {
  return {
    scenario: { ...artifact.scenario, origin: originOf(scenario, file) },
    placement: 'inline',
    ...recordedRun(result, runCase.cutAtMs),
    reached: result.reached,
    ...(artifact.limits === undefined ? {} : { limits: artifact.limits }),
    ...(artifact.isGuarded === undefined ? {} : { isGuarded: artifact.isGuarded }),
    minimised: {
      // The input may already be minimised. In that case, keep its record of the original failure.
      original: artifact.minimised?.original ?? recordedRun(artifact, artifact.cutAtMs),
      property: target.property,
      runs,
      isMinimal: ending === 'minimal',
    },
    madeBy: madeByThis(),
  };
}

export function originOf({ name, origin }: OpenedScenario, artifactFile: string): ScenarioOrigin {
  if (origin.kind === 'built-in') return { kind: 'built-in', name };
  return fileOrigin(dirname(artifactFile), origin);
}
