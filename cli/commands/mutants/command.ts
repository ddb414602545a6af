import { Option, type Command } from 'commander';
import { wholeNumber } from '../../../terminal/option-values.js';
import type { MutantsFlags } from './flags.js';

const EXAMPLES = `
Examples:
  orrery mutants                             test every planted bug in the project, each on one core
  orrery mutants --only vote-before-durable  test one of them
  orrery mutants --simulator                 inject bugs into the simulator and run the simulator's tests
  orrery mutants --regressions               check that every regression test still catches its bug
  orrery mutants --corpus ./my-bugs.json     use your own list: [{ name, file, find, replace, expects, scenario, source }]

For a bug with several edits, replace file, find and replace with edits: [{ file, find, replace }, …].
The edits are applied in order. This command needs a built clone of Orrery, and can only edit Orrery's own sources.

Each bug is injected into a scratch copy of the build. It counts as caught if:
  - a hunt makes the expected property fail,
  - a replay reaches the same step and fingerprint, and
  - the unmodified build passes the same seeds.
With --simulator or --regressions, a bug counts as caught if its test fails with the bug and passes without it.

Exit codes: 0 every bug was caught, 1 a bug was not, 2 usage error or the corpus no longer matches the sources.`;

export function register(program: Command): void {
  program
    .command('mutants')
    .description('Mutation testing: injects each bug from a corpus into a scratch copy of the build and hunts for it.')
    .option('--corpus <file...>', 'corpus files (default: the files in props/planted)')
    .option('--only <name...>', 'test only these bugs')
    .option(
      '--seeds <N>',
      'try seeds 1..N per bug, after the seed that found it last time',
      wholeNumber(1, 1_000_000),
      1000,
    )
    .option('--ignore-found-at', 'start at seed 1, without trying the seed that found the bug last time')
    .option('--shard <I/N>', 'test only shard I of N, to split the bugs across N machines')
    .option('--budget <seconds>', 'time limit per bug', wholeNumber(1, 86_400), 120)
    .option('--minimise', 'minimise each failing run and compare it with the smallest known one')
    .option('--simulator', 'inject the bugs in props/planted/simulator.json and run the tests that must catch them')
    .addOption(
      new Option('--regressions', 'inject each fixed bug and run the saved run or test that must catch it').conflicts([
        'simulator',
        'corpus',
      ]),
    )
    .option('--list', 'list the bugs without running them')
    .option('--json <file>', 'write the results as JSON (- for stdout)')
    .addHelpText('after', EXAMPLES)
    .action(async (flags: MutantsFlags) => {
      if (flags.simulator === true || flags.regressions === true) {
        const { runTrials } = await import('./run-trials.js');
        process.exitCode = await runTrials(flags);
        return;
      }
      const { runMutants } = await import('./run-mutants.js');
      process.exitCode = await runMutants(flags);
    });
}
