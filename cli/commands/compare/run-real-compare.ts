import { setImmediate as nextTurn } from 'node:timers/promises';
import { countSeeds, parseSeedRange } from '../../../sim/hunt/seed-range.js';
import { interruptible } from '../../../terminal/interruptible.js';
import { openOutputs } from '../../files/output-files.js';
import { formatDuration, renderTable } from '../../../terminal/output.js';
import { progressDisplay } from '../../../terminal/progress.js';
import { reportVerdicts, trialDocument } from '../../../props/trials/cluster/report.js';
import { Trial, type Verdict } from '../../../props/trials/cluster/trial.js';
import type { ComparedCoordinator } from '../../../props/trials/cluster/coordinators.js';
import type { CompareFlags } from './flags.js';
import { EXPERIMENT, type Figures } from '../../../props/trials/compare/experiment.js';
import { realRun } from '../../../props/trials/compare/real-run.js';
import { pairsOf, rowOf } from '../../../props/trials/compare/side-by-side.js';
import { simulatedRun } from '../../../props/trials/compare/simulated-run.js';

export async function runRealCompare(flags: CompareFlags & { readonly runs: number }): Promise<number> {
  const { output, files } = openOutputs({ '--json': flags.json });
  return interruptible(async (signal) => {
    const verdicts: Verdict[] = [];
    const coordinators = [];
    for (const coordinator of new Set(flags.coordinators)) {
      const real: Figures[] = [];
      for (let run = 1; run <= flags.runs && !signal.aborted; run++) {
        output.note(`${coordinator}: real run ${run} of ${flags.runs}, about half a minute`);
        const { result, ...verdict } = await Trial.run(signal, (trial) => realRun(trial, coordinator, run));
        verdicts.push(verdict);
        if (result !== undefined && !signal.aborted) real.push(result);
      }
      // Run the simulations after the tests on real processes, so that the simulator does not compete with the nodes
      // for CPU time.
      const simulated = await simulate(coordinator, flags.seeds, signal);
      verdicts.push(simulated);
      coordinators.push({ coordinator, figures: pairsOf(simulated.runs, real) });
    }
    output.print(
      `The leader of a three-member cluster is partitioned for ${formatDuration(EXPERIMENT.partitionMs)}. Values are the median (and range) over all runs:`,
    );
    for (const { coordinator, figures } of coordinators) {
      output.print(`\n${renderTable(output, [coordinator, 'simulated', 'real', 'ratio'], figures.map(rowOf))}`);
    }
    files.write(flags.json, trialDocument({ coordinators, failures: verdicts.flatMap(({ failures }) => failures) }));
    return files.exitCode(reportVerdicts(output, verdicts, signal.aborted));
  });
}

async function simulate(
  coordinator: ComparedCoordinator,
  seeds: string,
  signal: AbortSignal,
): Promise<Verdict & { readonly runs: readonly Figures[] }> {
  const range = parseSeedRange(seeds);
  const display = progressDisplay();
  const runs: Figures[] = [];
  const failures: string[] = [];
  let simulatedMs = 0;
  for (let seed = range.first; seed <= range.last && !signal.aborted; seed++) {
    display.show({
      label: coordinator,
      done: runs.length,
      wanted: countSeeds(range),
      failures: failures.length,
      simulatedMs,
    });
    const run = simulatedRun(coordinator, seed);
    runs.push(run.figures ?? {});
    simulatedMs += run.simulatedMs;
    const [violation] = run.violations;
    if (violation) failures.push(`${coordinator}, simulated seed ${seed}: ${violation.property}: ${violation.message}`);
    // Yield to the event loop so that Ctrl-C is handled.
    await nextTurn();
  }
  display.clear();
  return { runs, failures };
}
