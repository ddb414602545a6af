import { fileURLToPath } from 'node:url';
import { fileOrigin, keepArtifact } from '../artifact/artifact-folder.js';
import type { Artifact } from '../artifact/artifact.js';
import { madeByThis } from '../artifact/made-by.js';
import { artifactOfRun, recordedRun } from '../artifact/run-artifact.js';
import { testExportName, type TestScenario } from '../loading/test-file.js';
import { hashOfModule } from '../loading/user-module.js';
import type { Minimiser } from '../minimise/index.js';
import { PlacedRun, type GuardedResult } from '../placement/placed-run.js';
import type { Scenario, ScenarioReference } from '../scenario.js';

export interface FailedTest extends Omit<TestScenario, 'scenario'> {
  /** The absolute path of the test file. */
  readonly file: string;
  readonly scenario: Scenario;
  /** Undefined if the test gave the scenario as an object. */
  readonly reference: ScenarioReference | undefined;
  readonly failure: GuardedResult;
  /** Undefined if the run was not minimised. */
  readonly shrunk: Minimiser | undefined;
  readonly isGuarded: boolean;
  /** Set for a finding of `operations`. It names the file, and the run is cut at the end of its trial. */
  readonly finding?: string;
  /** Of the minimised run, if there is one. */
  readonly cause?: Artifact['cause'] | undefined;
}

/**
 * Writes the artifact of a failed test into `folder` and returns its path. The artifact holds the minimised run, if
 * there is one. Rejects if the file cannot be written.
 */
export async function keepFailedTest(folder: string, failed: FailedTest): Promise<string> {
  const { scenario, failure, shrunk, isGuarded, cause } = failed;
  const frame = { scenario: await sourceOf(folder, failed), madeBy: madeByThis() };
  const [nondeterminism] = failure.escapes;
  const how = {
    ...(isGuarded ? {} : { isGuarded }),
    ...(nondeterminism === undefined ? {} : { nondeterminism }),
    ...(cause && { cause }),
  };
  const { seed, setup, plan, simulatedMs } = failure.result;
  if (failed.finding !== undefined)
    return keepArtifact(folder, failed.finding.replace(/\W+/g, '-').slice(0, 80), {
      ...artifactOfRun(frame, failure.result, simulatedMs),
      ...how,
    });
  const params = frame.scenario.params;
  if (shrunk === undefined) {
    // Only a traced run records the replies of its databases.
    const traced =
      cause && (await PlacedRun.inline(scenario, false).run({ seed, setup, plan, params }, { keepTrace: true }));
    return keepArtifact(folder, seed, { ...artifactOfRun(frame, (traced ?? failure).result), ...how });
  }
  const { best, violation, runs, isExhausted } = shrunk;
  const { result } = await PlacedRun.inline(scenario, false).run({ ...best, params }, { keepTrace: true });
  const minimised = {
    original: recordedRun(failure.result),
    property: violation.property,
    runs,
    isMinimal: !isExhausted,
  };
  return keepArtifact(folder, seed, { ...artifactOfRun(frame, result, best.cutAtMs), ...how, minimised });
}

async function sourceOf(folder: string, failed: FailedTest): Promise<Artifact['scenario']> {
  const { scenario, reference, test, index } = failed;
  const module = reference?.module ?? failed.file;
  const sourceFile = module.startsWith('file:') ? fileURLToPath(module) : module;
  const exportName = reference?.export ?? testExportName({ test, index, scenario: scenario.name });
  // The hash only lets a replay warn that the code has changed, so an artifact without one is still worth having.
  const hash = await hashOfModule(sourceFile, exportName).catch(() => '');
  const origin = fileOrigin(folder, { sourceFile, export: exportName, hash });
  return { name: scenario.name, origin, params: reference?.params ?? {} };
}
