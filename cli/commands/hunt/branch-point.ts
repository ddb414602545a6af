import { pointOfNoReturn } from '../../../sim/explanation/index.js';
import type { BranchPoint } from '../../../sim/exploration/branch.js';
import { loadScenario } from '../../../sim/loading/load-scenario.js';
import { failingRunOf, type FailingRun } from '../explain/failing-run.js';
import { EXPLAIN_BUDGET_S, EXPLAIN_BUDGET_STEPS } from '../explain/flags.js';
import { investigate } from '../explain/investigate.js';
import type { OpenedScenario } from '../../../sim/loading/opened-scenario.js';
import type { Output } from '../../../terminal/output.js';
import { UsageError } from '../../../terminal/usage-error.js';
import { openSavedRun } from '../../runs/open-run.js';

/**
 * `hunt --from` replays a saved failure up to some simulated time, and then continues with new seeds. This function
 * chooses that time, unless `fromMs` gives it. It picks the last event at which a different seed can still avoid the
 * failure.
 * @throws UsageError if the saved run has no failure, or if no fault can be injected at that time.
 */
export async function openBranchPoint(
  file: string,
  fromMs: number | undefined,
  output: Output,
  signal: AbortSignal,
): Promise<{ readonly scenario: OpenedScenario; readonly from: BranchPoint }> {
  const failing = await failingRunOf(openSavedRun(file), undefined);
  const { scenario, runCase, target } = failing;
  const { faultMs } = await loadScenario(scenario.reference);
  const lastMs = Math.ceil(Math.min(faultMs, target.atMs)) - 1;
  if (lastMs < 0)
    throw new UsageError(`--from ${file}: the failure happens before any fault can start. Hunt the scenario instead.`);
  if (fromMs !== undefined && fromMs > lastMs) {
    throw new UsageError(`--from-ms ${fromMs} is after the failure or after the fault phase. Use at most ${lastMs}.`);
  }
  const atMs = fromMs ?? Math.min(lastMs, await lastOpenMomentMs(file, failing, output, signal));
  output.print(`branching from ${file} at ${atMs} ms`);
  return { scenario, from: { runCase, atMs } };
}

async function lastOpenMomentMs(
  file: string,
  failing: FailingRun,
  output: Output,
  signal: AbortSignal,
): Promise<number> {
  const effort = { untilMs: performance.now() + EXPLAIN_BUDGET_S * 1000, steps: EXPLAIN_BUDGET_STEPS, output, signal };
  const { otherSeeds } = await investigate(file, failing, { runCase: failing.runCase }, effort);
  const noReturnUs = pointOfNoReturn(otherSeeds)?.atUs ?? Infinity;
  return Math.floor((otherSeeds.findLast(({ atUs, tried }) => tried > 0 && atUs < noReturnUs)?.atUs ?? 0) / 1000);
}
