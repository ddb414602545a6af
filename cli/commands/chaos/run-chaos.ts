import { interruptible } from '../../../terminal/interruptible.js';
import { openOutputs } from '../../files/output-files.js';
import { orreryCommand } from '../../../terminal/orrery-command.js';
import { formatDuration, formatNumber, printTable, type Output } from '../../../terminal/output.js';
import { reportVerdicts, trialDocument } from '../../../props/trials/cluster/report.js';
import { Trial, type Verdict } from '../../../props/trials/cluster/trial.js';
import { UsageError } from '../../../terminal/usage-error.js';
import type { ChaosFlags } from '../../../props/trials/chaos/options.js';
import { runRound, type RoundFigures } from '../../../props/trials/chaos/round.js';

/**
 * The maximum number of tasks in one round of a chaos test. The property checks keep every task in memory. They also
 * rely on the scheduler's own background consistency checks, which are suspended once the store holds 20,000 records.
 */
const ROUND_TASKS_MAX = 15_000;

type Round = Verdict & Partial<RoundFigures> & { readonly seed: number };

/** Runs `orrery chaos` and returns the exit code. */
export async function runChaos(flags: ChaosFlags): Promise<number> {
  const roundCount = Math.ceil(flags.for / flags.round);
  const roundMs = Math.ceil(flags.for / roundCount);
  // The `+ 1` allows for the test's cron schedule, which adds about one record per second to the store.
  if ((roundMs / 1000) * (flags.rate + 1) > ROUND_TASKS_MAX) {
    throw new UsageError(
      `a round is limited to ${formatNumber(ROUND_TASKS_MAX)} tasks. Shorten --round or lower --rate.`,
    );
  }
  const { output, files } = openOutputs({ '--json': flags.json });
  return interruptible(async (signal) => {
    const rounds: Round[] = [];
    let failed: ChaosFlags | undefined;
    while (rounds.length < roundCount && failed === undefined && !signal.aborted) {
      const round = { ...flags, for: roundMs, seed: flags.seed + rounds.length };
      const what = `${flags.nodes} members on ${flags.coordinator} for ${formatDuration(roundMs)}`;
      output.note(`round ${rounds.length + 1} of ${roundCount}, seed ${round.seed}: ${what}`);
      const { result, ...verdict } = await Trial.run(signal, (trial) => runRound(trial, round, output));
      rounds.push({ seed: round.seed, ...verdict, ...result });
      if (verdict.failures.length > 0) failed = round;
    }
    printRounds(output, rounds);
    const code = reportVerdicts(output, rounds, signal.aborted);
    if (failed !== undefined) output.print(`to repeat the same faults: ${commandOf(failed)}`);
    files.write(flags.json, trialDocument({ coordinator: flags.coordinator, rounds }));
    return files.exitCode(code);
  });
}

function printRounds(output: Output, rounds: readonly Round[]): void {
  const heads = ['seed', 'faults', 'tasks', 'lost', 'duplicates blocked', 'observations', 'properties', 'verdict'];
  const rows = rounds.map(({ seed, faults, tasks, tasksLost, effectsRefused, observations, properties, failures }) => [
    ...[seed, faults?.length, tasks, tasksLost, effectsRefused, observations, properties].map((count) =>
      String(count ?? ''),
    ),
    failures.length === 0 ? 'passed' : 'failed',
  ]);
  printTable(output, heads, rows, [0, 1, 2, 3, 4, 5, 6]);
  const reached = new Set(rounds.flatMap((round) => round.reached ?? []));
  if (reached.size > 0) output.print(`situations reached: ${[...reached].join(', ')}`);
}

function commandOf({ seed, for: forMs, coordinator, nodes, rate, faults }: ChaosFlags): string {
  const time = `${Math.ceil(forMs / 1000)}s`;
  const cluster = `--coordinator ${coordinator} --nodes ${nodes} --rate ${rate}`;
  return `${orreryCommand()} chaos --seed ${seed} --for ${time} --round ${time} ${cluster} --faults ${faults.join(' ')}`;
}
