import type { Command } from 'commander';
import { wholeNumber } from '../../../terminal/option-values.js';
import { lazyAction } from '../../../terminal/exit-code.js';
import { MINIMISE_DEFAULTS } from './flags.js';

const EXAMPLES = `
Examples:
  orrery minimise orrery-out/raft-417.json                 write orrery-out/raft-417-small.json
  orrery minimise orrery-out/raft-417.json --budget-s 300  search for longer
  orrery minimise found.json --runs 500 --out small.json   get the same result on every machine
  orrery hunt raft --minimise                              hunt, then minimise the failures

Removes faults, requests, nodes and time for as long as the same property still fails. The new artifact contains both
runs: \`orrery replay SMALL\` replays the minimised run, and adding --original replays the original one.

Exit codes: 0 the minimised run was written, 2 usage error or the run does not fail, 3 the run is not deterministic.`;

export function register(program: Command): void {
  program
    .command('minimise')
    .description('Removes everything that a failure does not depend on, and writes the result as a new artifact.')
    .argument('<artifact>', 'the artifact of a failed seed, from `orrery hunt`')
    .option('--budget-s <s>', 'time limit in seconds', wholeNumber(1, 86_400), MINIMISE_DEFAULTS.budgetS)
    .option('--runs <N>', 'maximum number of runs', wholeNumber(1, 10_000_000), MINIMISE_DEFAULTS.runs)
    .option('--property <name>', 'the property that must keep failing (default: the first that failed)')
    .option('-o, --out <file>', 'the output artifact (default: the input name with -small added)')
    .option('--json <file>', 'write the results as JSON (- for stdout)')
    .addHelpText('after', EXAMPLES)
    .action(lazyAction(async () => (await import('./run-minimise.js')).runMinimise));
}
