import type { Command } from 'commander';
import { wholeNumber } from '../../../terminal/option-values.js';
import { lazyAction } from '../../../terminal/exit-code.js';
import { acceptOption } from '../../runs/accept-flag.js';

const EXAMPLES = `
Your commands, requests and functions are not executed. See docs/scheduler/simulating.md for how to describe their
behaviour and your expectations.

Examples:
  orrery simulate tasks.yaml                  check that no run fails just because a node failed
  orrery simulate ./simulation.ts --minimise  check your own expectations, and minimise any failure

"orrery hunt" accepts the same files and has more options.

Exit codes: 0 success, 1 an expectation failed, 2 usage error, 3 a run is not deterministic, 4 a task or a check never ran.`;

export function register(program: Command): void {
  program
    .command('simulate')
    .description(
      'Runs your tasks on the real scheduler code in the simulator, while nodes crash, pause and are partitioned.',
    )
    .argument('<file>', 'task definitions, or a module that exports a taskScenario')
    .option('-s, --seeds <A..B>', 'seeds to run: A..B, or N for 1..N (default: 30, or 12 per schedule)')
    .option('-w, --workers <K>', 'number of seeds to run in parallel (default: one per core)', wholeNumber(1, 512))
    .option('-o, --out <folder>', 'folder for the artifacts of failed seeds', 'orrery-out')
    .option('-m, --minimise', 'minimise each failure by removing the faults and submissions it does not need')
    .addOption(acceptOption('leave out the finding or warning with this name'))
    .option('--json <file>', 'write the results as JSON (- for stdout)')
    .addHelpText('after', EXAMPLES)
    .action(lazyAction(async () => (await import('./run-simulate.js')).runSimulate));
}
