import { Option, type Command } from 'commander';
import { wholeNumber } from '../../../terminal/option-values.js';
import { lazyAction } from '../../../terminal/exit-code.js';

const EXAMPLES = `
Examples:
  orrery ui orrery-out/raft-417.json                     serve the debugger on this machine until Ctrl-C
  orrery ui orrery-out/raft-417.json --html raft.html    write the debugger as a standalone HTML file
  orrery ui ./my-scenario.ts --seed 7                    open any run, passing or failing
  orrery ui data/n1 data/n2 data/n3                      open the journals of real nodes
  orrery ui history.edn --model cas-register             open a history and check it for linearizability

For a simulated run, the HTML contains the source of the scenario and of everything that it imports.

Exit codes: 0 the debugger was written or served, 2 usage error or bad input.`;

export function register(program: Command): void {
  program
    .command('ui')
    .description(
      "Opens a run in a browser-based debugger, with its messages, its faults, the causes of a violation, and every actor's state at every step.",
    )
    .argument(
      '<what...>',
      'an artifact (.json), a scenario with --seed, a history with --model, or folders with journals',
    )
    .option('-s, --seed <N>', 'the seed to run (required with a scenario)', wholeNumber(0, Number.MAX_SAFE_INTEGER))
    .addOption(new Option('-m, --model <model>', 'the model for a history, as in `orrery check`').conflicts('seed'))
    .option('--initial <json>', 'with --model: the initial state, as in `orrery check`')
    .option('--independent', 'with --model: treat values as [key value] pairs, as in `orrery check`')
    .addOption(new Option('--html <file>', 'write a standalone HTML file and exit (- for stdout)').conflicts('port'))
    .option('--port <N>', 'the port to serve on 127.0.0.1 (default: any free port)', wholeNumber(1, 65_535))
    .addHelpText('after', EXAMPLES)
    .action(lazyAction(async () => (await import('./run-ui.js')).runUi));
}
