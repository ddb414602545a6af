import { readArtifact, type Artifact } from '../../../sim/artifact/artifact.js';
import { runSpecOf } from '../../../sim/artifact/regressions.js';
import type { RunCase } from '../../../sim/minimise/index.js';
import { PlacedRun } from '../../../sim/placement/placed-run.js';
import { runWithin } from '../../../sim/placement/run-within.js';
import type { Violation } from '../../../sim/properties/property.js';
import type { RunResult } from '../../../sim/run.js';
import { openOrigin, openScenario, type OpenedScenario } from '../../../testing/simulate/open-scenario.js';
import { hasDied, recordedViolation } from '../../runs/verdict.js';
import { UsageError } from '../../../terminal/usage-error.js';
import type { ExplainFlags } from './flags.js';
import { fromEventLoop } from '../../../sim/process/microtasks.js';

/** A failed simulation run and the property violation to explain. */
export interface FailingRun {
  readonly scenario: OpenedScenario;
  readonly runCase: RunCase;
  readonly target: Violation;
  /** True if the run is already minimised. */
  readonly isSmall: boolean;
  readonly maxSteps: number | undefined;
  /**
   * The origin of the failure. The user either passed a saved failure file, or passed a seed that was then simulated.
   */
  readonly source: { readonly artifact: Artifact } | { readonly result: RunResult };
}

/** Opens an artifact, or runs a scenario with a seed. Throws `UsageError` if there is no failure to explain. */
export async function openFailingRun(what: string, { seed, property, budgetS }: ExplainFlags): Promise<FailingRun> {
  if (what.endsWith('.json')) {
    if (seed !== undefined)
      throw new UsageError('--seed cannot be used with an artifact, which already contains its seed');
    return failingRunOf(what, property);
  }
  if (seed === undefined) {
    throw new UsageError(`explain ${what}: specify a seed with --seed N, or pass an artifact (.json) from a hunt`);
  }
  const scenario = await openScenario(what);
  const { params } = scenario.reference;
  const placed = await PlacedRun.load(scenario.reference, { kind: 'inline' }, false);
  const outcome = await fromEventLoop(() =>
    runWithin(placed, { seed, params }, {}, budgetS * 1000, { abortsOnSigint: true }),
  );
  if (typeof outcome !== 'object') {
    throw new UsageError(
      `${what} --seed ${seed}: the run did not finish within ${budgetS} s. Raise --budget-s, or use \`orrery hunt\` to see where it hangs.`,
    );
  }
  const { result } = outcome.ended;
  const target = chosen(`${what} --seed ${seed}`, result.violations, property);
  const { setup, plan } = result;
  return {
    scenario,
    runCase: { seed, params, setup, plan },
    target,
    isSmall: false,
    maxSteps: undefined,
    source: { result },
  };
}

/** Opens the run in an artifact. Throws `UsageError` if the run has no violation to explain. */
export async function failingRunOf(file: string, property: string | undefined): Promise<FailingRun> {
  const artifact = readArtifact(file);
  if (hasDied(artifact)) {
    throw new UsageError(
      `${file}: this run did not finish, so there is no violation to explain. Use \`orrery replay ${file}\` to see where it stopped.`,
    );
  }
  const recorded = recordedViolation(artifact);
  const target =
    property === undefined && recorded !== undefined ? recorded : chosen(file, artifact.violations, property);
  return {
    scenario: await openOrigin(artifact.scenario.origin, file),
    runCase: runSpecOf(artifact),
    target,
    isSmall: artifact.minimised !== undefined && target.property === artifact.minimised.property,
    maxSteps: artifact.limits?.maxSteps,
    source: { artifact },
  };
}

function chosen(what: string, violations: readonly Violation[], property: string | undefined): Violation {
  const [first] = violations;
  if (first === undefined)
    throw new UsageError(`${what}: no property failed in this run, so there is nothing to explain`);
  const found = property === undefined ? first : violations.find((violation) => violation.property === property);
  if (found !== undefined) return found;
  const failed = violations.map((violation) => violation.property).join(', ');
  throw new UsageError(`--property ${property} did not fail in this run. Failed properties: ${failed}`);
}
