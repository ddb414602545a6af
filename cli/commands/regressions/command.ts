import type { Command } from 'commander';
import { wholeNumber } from '../../../terminal/option-values.js';
import type { RegressionsFlags } from './flags.js';
import { acceptOption } from '../../runs/accept-flag.js';
import { failOnProcessExit } from '../../runs/unfinished-guard.js';

const EXAMPLES = `
Examples:
  orrery regressions                      run Orrery's own regressions against this build
  orrery regressions ./my-regressions     run your own folder of artifacts
  orrery regressions --list               list the regressions without running them
  orrery regressions ./my-regressions --keep orrery-out/raft-417-small.json --name lost-vote --broke "a vote was sent before it was durable"

Each result is "no longer fails", "reproduces", "reproduces at another step" or "diverged" (inconclusive).
A regression is stale if its faults no longer hit the same work, its property checks nothing,
or a minimised run fails when it continues to the end of the scenario.

Exit codes: 0 none fails, 1 one fails or hangs, 2 usage error, 5 one diverged or is stale.`;

export function register(program: Command): void {
  program
    .command('regressions')
    .description('Replays a folder of artifacts that were saved because they once failed.')
    .argument('[folder]', 'the folder of artifacts (default: props/regressions in an Orrery clone)')
    .option('--only <name...>', 'run only these regressions')
    .option('--list', 'list the regressions without running them')
    .option(
      '--keep <artifact>',
      'add an artifact to the folder, preferably a minimised one, or update one that is there',
    )
    .option('--name <name>', 'with --keep: the name of the regression (3 to 80 of a-z, 0-9 and "-")')
    .option('--broke <text>', 'with --keep: a one-sentence description of the bug')
    .option('--planted <bug>', 'with --keep: the planted bug that produced the artifact')
    .option(
      '--seed-timeout <s>',
      "treat a run as hung after this many seconds (default: the artifact's limit, or 300)",
      wholeNumber(1, 86_400),
    )
    .addOption(acceptOption('allow the regression with this name to be stale'))
    .option('--fail-on-warnings', 'exit with 5 after a warning too')
    .option('--json <file>', 'write the results as JSON (- for stdout)')
    .addHelpText('after', EXAMPLES)
    .action(async (folder: string | undefined, flags: RegressionsFlags) => {
      const { runRegressions } = await import('./run-regressions.js');
      process.exitCode = await failOnProcessExit('regression check', () => runRegressions(folder, flags));
    });
}
