import { Option, type Command } from 'commander';
import { COMPARED_COORDINATORS } from '../../../props/trials/cluster/coordinators.js';
import { durationMs, wholeNumber } from '../../../terminal/option-values.js';
import { FAULT_KINDS } from '../../../props/trials/chaos/options.js';
import { lazyAction } from '../../../terminal/exit-code.js';

const EXAMPLES = `
Examples:
  orrery chaos                                   two minutes of all fault kinds on three nodes
  orrery chaos --for 48h --seed 100 --nodes 5    two days, in rounds of ten minutes
  orrery chaos --faults kill pause clock         no partitions (they require Linux)

Only the processes that this command starts are affected. Ctrl-C heals the cluster and checks the run so far.

Exit codes: 0 all properties held, 1 a property failed, 2 usage error, 130 interrupted.`;

export function register(program: Command): void {
  const time = (flag: string, meaning: string, usual: string): Option =>
    new Option(flag, meaning).argParser(durationMs).default(durationMs(usual), usual);
  program
    .command('chaos')
    .description(
      'Starts a cluster on this machine, submits tasks and injects faults, and checks the same properties as the simulator.',
    )
    .addOption(time('--for <time>', 'total time to inject faults', '2m'))
    .addOption(time('--round <time>', 'length of a round; each round uses a new cluster and the next seed', '10m'))
    .option('-s, --seed <N>', 'seed for the faults of the first round', wholeNumber(0, 2 ** 32), 1)
    .addOption(
      new Option('--faults <kinds...>', 'kinds of faults to inject').choices(FAULT_KINDS).default(FAULT_KINDS, 'all'),
    )
    .addOption(new Option('--coordinator <name>', 'coordinator to use').choices(COMPARED_COORDINATORS).default('raft'))
    .option('--nodes <N>', 'number of cluster members', wholeNumber(2, 9), 3)
    .option('--rate <N>', 'tasks per second', wholeNumber(1, 100), 10)
    .option('--json <file>', 'write the results as JSON (- for stdout)')
    .addHelpText('after', EXAMPLES)
    .action(lazyAction(async () => (await import('./run-chaos.js')).runChaos));
}
