import { InvalidArgumentError, Option, type Command } from 'commander';
import { wholeNumber } from '../../../terminal/option-values.js';
import { COMPARED_COORDINATORS } from '../../../props/trials/cluster/coordinators.js';
import type { CompareFlags } from './flags.js';
import { parseSeedRange } from '../../../sim/hunt/seed-range.js';
import { UsageError } from '../../../terminal/usage-error.js';
import { SITUATION_NAMES } from '../../../web/report/compare/descriptions.js';

const REAL_RUNS = 3;

const EXAMPLES = `
Examples:
  orrery compare                                              the built-in tasks, seeds 1..20
  orrery compare --tasks examples/tasks.yaml --report r.html  your tasks, with an HTML report
  orrery compare --seeds 1..100 --json figures.json           more seeds, with the results as JSON
  orrery compare --coordinators raft etcd                     compare Raft with etcd (simulated by a lease store)
  orrery compare --real --situations leader-dies              kill the leader of real processes, and of simulated ones

Exit codes: 0 all properties held and the fingerprints match, 1 a property failed, 2 usage error,
3 the fingerprints differ.`;

export function register(program: Command): void {
  program
    .command('compare')
    .description('Runs the same tasks and faults on each coordinator in the simulator, and compares outages and harm.')
    .option('--tasks <file>', 'task definitions in YAML or JSON (default: built-in tasks)')
    .addOption(
      new Option('--coordinators <names...>', 'coordinators to compare')
        .choices(COMPARED_COORDINATORS)
        .default(['raft', 'lease', 'gossip'], 'raft lease gossip'),
    )
    .addOption(
      new Option('--situations <names...>', 'situations to run (default: all, or leader-cut-off with --real)').choices(
        SITUATION_NAMES,
      ),
    )
    .option('-s, --seeds <A..B>', 'seeds to run in each situation', seedRange, '1..20')
    .option('-w, --workers <K>', 'number of worker threads (default: one per core)', wholeNumber(1, 256))
    .option(
      '--thread-seeds <N>',
      'number of seeds of the first situation to rerun with one thread per node, as a determinism check',
      wholeNumber(0, 100),
      2,
    )
    .option(
      '--thread-ms <N>',
      'rerun only the first N simulated milliseconds (default: whole seeds)',
      wholeNumber(1, 3_600_000),
    )
    .addOption(
      new Option('--real', 'run the situations both in the simulator and on real processes (Linux only)').conflicts([
        'tasks',
        'workers',
        'threadSeeds',
        'threadMs',
        'report',
        'out',
      ]),
    )
    .addOption(
      new Option(
        '--runs <N>',
        `with --real: number of real runs per coordinator and situation (default: ${REAL_RUNS})`,
      ).argParser(wholeNumber(1, 1000)),
    )
    .option('--report <file>', 'write a self-contained HTML report with a timeline of each situation')
    .option(
      '-o, --out <folder>',
      'folder for the artifacts of failed simulations and of the longest outages',
      'orrery-out',
    )
    .option('--json <file>', 'write the results as JSON (- for stdout)')
    .addHelpText('after', EXAMPLES)
    .action(async (flags: CompareFlags) => {
      if (flags.real === true) {
        const { runRealCompare } = await import('./run-real-compare.js');
        process.exitCode = await runRealCompare({ runs: REAL_RUNS, ...flags });
        return;
      }
      if (flags.runs !== undefined)
        throw new UsageError('--runs requires --real. Use --seeds to set the number of simulations.');
      const { startWorkers } = await import('./workers.js');
      const pool = startWorkers(flags);
      try {
        const { runCompare } = await import('./run-compare.js');
        process.exitCode = await runCompare(flags, pool);
      } finally {
        await pool.close();
      }
    });
}

function seedRange(text: string): string {
  try {
    parseSeedRange(text);
  } catch (error) {
    throw new InvalidArgumentError((error as Error).message);
  }
  return text;
}
