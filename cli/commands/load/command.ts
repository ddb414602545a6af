import { Option, type Command } from 'commander';
import { durationMs, wholeNumber } from '../../../terminal/option-values.js';
import { LOAD_MODES } from '../../../props/trials/load/options.js';
import { lazyAction } from '../../../terminal/exit-code.js';

const EXAMPLES = `
Examples:
  orrery load --report load.html                               both modes, with an HTML report
  orrery load --modes inside --rate 2000 --leader-changes 0    test whether this machine sustains 2000 tasks/s

The load is open-loop: tasks are sent at the given rate however slowly the cluster responds, and latency is measured
from when a task was due to be sent.

Exit codes: 0 every task sent was completed, 1 some were not, 2 usage error, 130 interrupted.`;

export function register(program: Command): void {
  program
    .command('load')
    .description(
      'Starts a Raft cluster on this machine, submits empty tasks at a fixed rate, and then kills its leader.',
    )
    .addOption(
      new Option('--modes <names...>', "how to submit: over HTTP, or from inside a member's process")
        .choices(LOAD_MODES)
        .default(LOAD_MODES, 'both'),
    )
    .option('--rate <N>', 'tasks per second', wholeNumber(1, 20_000), 100)
    .addOption(new Option('--for <time>', 'how long to measure latency').argParser(durationMs).default(20_000, '20s'))
    .option('--nodes <N>', 'number of cluster members', wholeNumber(1, 9), 3)
    .option('--leader-changes <N>', 'how many times to kill the leader afterwards', wholeNumber(0, 100), 3)
    .option('--report <file>', 'write a self-contained HTML report with plots')
    .option('--json <file>', 'write the results as JSON (- for stdout)')
    .addHelpText('after', EXAMPLES)
    .action(lazyAction(async () => (await import('./run-load.js')).runLoad));
}
