import { interruptible } from '../../../terminal/interruptible.js';
import { openOutputs } from '../../files/output-files.js';
import { formatNumber } from '../../../terminal/output.js';
import { reportVerdicts, trialDocument } from '../../../props/trials/cluster/report.js';
import { Trial } from '../../../props/trials/cluster/trial.js';
import { UsageError } from '../../../terminal/usage-error.js';
import type { LoadFlags } from '../../../props/trials/load/options.js';
import { measure } from '../../../props/trials/load/measure.js';
import { loadPage } from './page.js';
import { printSummary } from './summary.js';

/**
 * The maximum number of tasks in a load test. A limit is needed because the timings of every task are kept in memory.
 */
const TASKS_MAX = 2_000_000;
/** Roughly how much time each killed leader adds to the load test. */
const LEADER_CHANGE_MS = 10_000;

/** Runs `orrery load` and returns the exit code. */
export async function runLoad(flags: LoadFlags): Promise<number> {
  checkFlags(flags);
  const { output, files } = openOutputs({ '--json': flags.json, '--report': flags.report });
  return interruptible(async (signal) => {
    const trials = [];
    for (const mode of new Set(flags.modes)) {
      if (!signal.aborted) trials.push(await Trial.run(signal, (trial) => measure(trial, mode, flags, output)));
    }
    const modes = trials.flatMap(({ result }) => result ?? []);
    printSummary(output, modes);
    const isReported = files.write(flags.report, () => loadPage(modes, flags.nodes));
    if (flags.report !== undefined && isReported) output.print(`report: ${flags.report}`);
    const failures = trials.flatMap((trial) => trial.failures);
    files.write(flags.json, trialDocument({ nodes: flags.nodes, modes, failures }));
    return files.exitCode(reportVerdicts(output, trials, signal.aborted));
  });
}

function checkFlags({ nodes, leaderChanges, rate, for: forMs }: LoadFlags): void {
  if (nodes < 3 && leaderChanges > 0) {
    throw new UsageError(
      'a cluster with fewer than 3 members cannot survive losing its leader. Raise --nodes, or add "--leader-changes 0".',
    );
  }
  if ((rate * (forMs + leaderChanges * LEADER_CHANGE_MS)) / 1000 > TASKS_MAX) {
    throw new UsageError(
      `a load test is limited to ${formatNumber(TASKS_MAX)} tasks. Lower --rate, --for or --leader-changes.`,
    );
  }
}
