import { Option, type Command } from 'commander';
import { calendarTimeMs, wholeNumber } from '../../../terminal/option-values.js';
import { lazyAction } from '../../../terminal/exit-code.js';

const EXAMPLES = `
To record a node, set "recording: true" in its configuration and restart it.

Examples:
  orrery recording check data/n1 data/n2 data/n3           replay three nodes and check the cluster's properties
  orrery recording state data/n1 dispatcher --at n1:5120   show an actor's state after a step
  orrery recording scenario data/n1 data/n2 data/n3        extract the load and faults for orrery hunt

Recordings contain all task inputs and results, including secrets. The printed states may contain them too.

Exit codes: 0 success, 1 a property failed, 2 usage error, 3 a replay differs from its recording.`;

const DIRECTORIES = 'the nodes\' data directories, or copies of their "recording" folders';

export function register(program: Command): void {
  const ownProgram = new Option('--program <file>', 'for your own actors: a module whose default export creates them');
  const recording = program
    .command('recording')
    .description('Replays and checks recordings of real nodes, or turns them into a simulation scenario.')
    .addHelpText('afterAll', EXAMPLES);
  recording
    .command('check')
    .description("replay recordings, compare every step, and check the scheduler's properties")
    .argument('<directory...>', DIRECTORIES)
    .option('--sink <directory>', 'data directory of the sink, whose journal records the effects of tasks')
    .option(
      '--settled <time>',
      'also check liveness at this time, when the cluster had been healthy for a while',
      calendarTimeMs,
    )
    .addOption(ownProgram)
    .option('--json', 'print the result as JSON')
    .action(lazyAction(async () => (await import('./run-check.js')).checkRecordings));
  recording
    .command('state')
    .description("show an actor's state after a step")
    .argument('<directory>', 'the node\'s data directory, or a copy of its "recording" folder')
    .argument('<actor>', "the actor's path on that node, such as dispatcher")
    .option('--at <step>', 'the step, such as n1:5120 (default: the end of the recording)')
    .option(
      '--life <n>',
      'which recording, counting one per node start (default: the last that has the step)',
      wholeNumber(1, 999_999),
    )
    .option('--diff', 'show only what that step changed')
    .addOption(ownProgram)
    .action(lazyAction(async () => (await import('./show-state.js')).showState));
  recording
    .command('scenario')
    .description('turn an incident into a scenario and a fault plan for orrery hunt')
    .argument('<directory...>', DIRECTORIES)
    .option('--from <time>', 'start of the incident (default: two minutes before its end)', calendarTimeMs)
    .option('--to <time>', 'end of the incident (default: the end of the recordings)', calendarTimeMs)
    .option('-o, --out <folder>', 'output folder', 'orrery-out/incident')
    .action(lazyAction(async () => (await import('./make-scenario.js')).makeScenario));
}
