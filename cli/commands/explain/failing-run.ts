import type { Artifact } from '../../../sim/artifact/artifact.js';
import type { RunCase } from '../../../sim/minimise/index.js';
import { PlacedRun } from '../../../sim/placement/placed-run.js';
import { runWithin } from '../../../sim/placement/run-within.js';
import type { Violation } from '../../../sim/properties/property.js';
import type { OpenedScenario } from '../../../sim/loading/opened-scenario.js';
import { openRun } from '../../runs/open-run.js';
import { UsageError } from '../../../terminal/usage-error.js';
import type { ExplainFlags } from './flags.js';
import { fromEventLoop } from '../../../sim/process/microtasks.js';
import { chooseViolation } from '../../runs/choose-violation.js';
import { SavedRun } from '../../../sim/saved-run/saved-run.js';
import { artifactOfRun } from '../../../sim/artifact/run-artifact.js';
import { isFinding } from '../../../sim/explanation/story/finding.js';
import { madeByThis } from '../../../sim/artifact/made-by.js';
import { originOf } from '../../../sim/saved-run/failure-artifact.js';

/** A failed simulation run and the property violation to explain. */
export interface FailingRun {
  readonly scenario: OpenedScenario;
  readonly runCase: RunCase;
  readonly target: Violation;
  /** True if the run is already minimised, or is a single trial of `operations`. */
  readonly isSmall: boolean;
  /** For a seed that has just run, this is not saved anywhere. */
  readonly artifact: Artifact;
}

/** Opens an artifact, or runs a scenario with a seed. Throws `UsageError` if there is no failure to explain. */
export async function openFailingRun(what: string, flags: ExplainFlags): Promise<FailingRun> {
  const { property, budgetS } = flags;
  const opened = await openRun('explain', what, flags.seed);
  if (opened instanceof SavedRun) return failingRunOf(opened, property);
  const { scenario, seed } = opened;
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
  const { setup, plan, violations } = result;
  const named = { name: scenario.name, origin: originOf(scenario, '.'), params };
  return {
    scenario,
    runCase: { seed, params, setup, plan },
    target: chooseViolation('explain', `${what} --seed ${seed}`, violations, property),
    isSmall: false,
    artifact: artifactOfRun({ scenario: named, madeBy: madeByThis() }, result),
  };
}

/** Throws a user error if the saved run has no violation to explain. */
export async function failingRunOf(saved: SavedRun, property: string | undefined): Promise<FailingRun> {
  const { file, artifact } = saved;
  saved.requireFinished('there is no violation to explain');
  const target = chooseViolation('explain', file, artifact.violations, property ?? saved.violation?.property);
  const isSmall = target.property === artifact.minimised?.property || isFinding(target);
  return { scenario: await saved.openScenario(), runCase: saved.spec, target, isSmall, artifact };
}
