import { recordedCause, type Artifact } from '../../sim/artifact/artifact.js';
import type { Cause } from '../../sim/races/access/cause.js';
import { causeOfFailure } from '../../sim/races/cause-of-failure.js';
import { loadScenario } from '../../sim/loading/load-scenario.js';
import type { RunCase } from '../../sim/minimise/index.js';
import type { Violation } from '../../sim/properties/property.js';
import type { Output } from '../../terminal/output.js';
import type { OpenedScenario } from '../../sim/loading/opened-scenario.js';

interface Failure {
  readonly scenario: OpenedScenario;
  readonly artifact: Artifact | undefined;
  readonly target: Violation;
  readonly retriesIfCutShort?: boolean;
}

const NOTE_EVERY_MS = 10_000;

/** Takes the cause of a run from the artifact if that holds the same run, or else finds it. */
export async function causeOfRun(
  { scenario, artifact, target, retriesIfCutShort = false }: Failure,
  runCase: RunCase,
  fingerprint: string,
  output: Output,
  budgetMs?: number,
): Promise<Cause | undefined> {
  let notedMs = performance.now();
  const onRun = (run: number): void => {
    if (performance.now() - notedMs < NOTE_EVERY_MS) return;
    notedMs = performance.now();
    output.note(`looking for the cause, run ${run}`);
  };
  const options = { budgetMs, maxSteps: artifact?.limits?.maxSteps, onRun };
  const recorded = recordedCause(artifact, fingerprint, target.property);
  if (recorded !== undefined && !(recorded.isCutShort === true && retriesIfCutShort)) return recorded;
  const found = await causeOfFailure(await loadScenario(scenario.reference), runCase, target, options);
  return found !== undefined && found.isCutShort !== true ? found : (recorded ?? found);
}
