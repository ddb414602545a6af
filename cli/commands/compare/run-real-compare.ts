import { setImmediate as nextTurn } from 'node:timers/promises';
import { createCalendar } from '../../../runtime/node/calendar.js';
import { runInline } from '../../../sim/index.js';
import { countSeeds, parseSeedRange } from '../../../sim/hunt/seed-range.js';
import { interruptible } from '../../../terminal/interruptible.js';
import { openOutputs } from '../../files/output-files.js';
import { printTable } from '../../../terminal/output.js';
import { progressDisplay } from '../../../terminal/progress.js';
import { UsageError } from '../../../terminal/usage-error.js';
import { reportVerdicts, trialDocument } from '../../../props/trials/cluster/report.js';
import { Trial, type Verdict } from '../../../props/trials/cluster/trial.js';
import type { ComparedCoordinator } from '../../../props/trials/cluster/coordinators.js';
import { REAL_SITUATIONS, realRun } from '../../../props/trials/compare/real-run.js';
import * as scenarios from '../../../props/trials/compare/scenarios.js';
import { pairsOf, rowOf } from '../../../props/trials/compare/side-by-side.js';
import { simulateSeed, type Simulate } from '../../../props/trials/compare/simulated-run.js';
import { SITUATIONS } from '../../../web/report/compare/descriptions.js';
import type { Sample, SituationName } from '../../../web/report/comparison.js';
import type { CompareFlags } from './flags.js';

export async function runRealCompare(flags: CompareFlags & { readonly runs: number }): Promise<number> {
  const { situations = ['leader-cut-off'] } = flags;
  const unsupported = situations.find((situation) => !REAL_SITUATIONS.includes(situation));
  if (unsupported !== undefined)
    throw new UsageError(`--real cannot run the situation ${unsupported}. Choose from ${REAL_SITUATIONS.join(', ')}.`);
  const { output, files } = openOutputs({ '--json': flags.json });
  return interruptible(async (signal) => {
    const verdicts: Verdict[] = [];
    const coordinators = [];
    for (const situation of new Set(situations)) {
      output.print(`${SITUATIONS[situation].meaning} Values are the median (and range) of the runs.`);
      for (const coordinator of new Set(flags.coordinators)) {
        const real: Sample[] = [];
        for (let run = 1; run <= flags.runs && !signal.aborted; run++) {
          output.note(`${coordinator}: real run ${run} of ${flags.runs}, about 20 s`);
          const { result, ...verdict } = await Trial.run(signal, (trial) =>
            realRun(trial, coordinator, situation, run),
          );
          verdicts.push(verdict);
          if (result !== undefined && verdict.failures.length === 0 && !signal.aborted) real.push(result);
        }
        // Simulate afterwards, so that the simulator does not compete with the nodes for CPU time.
        const { samples, failures } = await simulate(coordinator, situation, flags.seeds, signal);
        verdicts.push({ failures });
        const figures = pairsOf(samples, real);
        coordinators.push({ coordinator, situation, figures });
        const heads = [coordinator, `${samples.length} simulated`, `${real.length} real`, 'ratio'];
        printTable(output, heads, figures.map(rowOf));
      }
    }
    files.write(flags.json, trialDocument({ coordinators, failures: verdicts.flatMap(({ failures }) => failures) }));
    return files.exitCode(reportVerdicts(output, verdicts, signal.aborted));
  });
}

async function simulate(
  coordinator: ComparedCoordinator,
  situation: SituationName,
  seeds: string,
  signal: AbortSignal,
): Promise<Verdict & { readonly samples: readonly Sample[] }> {
  const range = parseSeedRange(seeds);
  const display = progressDisplay();
  const calendar = createCalendar();
  // Real runs have only the probes. Each run first yields to the event loop, so that Ctrl-C is handled.
  const run: Simulate = (spec) =>
    nextTurn().then(() => runInline(scenarios[coordinator], { ...spec, params: { tasks: [] } }, { calendar }));
  const samples: Sample[] = [];
  const failures: string[] = [];
  let simulatedMs = 0;
  for (let seed = range.first; seed <= range.last && !signal.aborted; seed++) {
    const wanted = countSeeds(range);
    display.show({ label: coordinator, done: samples.length, wanted, failures: failures.length, simulatedMs });
    for await (const ended of simulateSeed(run, seed, [situation])) {
      samples.push(ended.sample);
      simulatedMs += ended.simulatedMs;
      const [first] = ended.failure?.violations ?? [];
      if (first) failures.push(`${coordinator}, simulated seed ${seed}: ${first.property}: ${first.message}`);
    }
  }
  display.clear();
  return { samples, failures };
}
