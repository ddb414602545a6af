import type { Command } from 'commander';
import { addNodeOptions } from '../../client/flags.js';
import { lazyAction } from '../../../terminal/exit-code.js';
import type { ChangeFlags } from './run-rollout.js';

const EXAMPLES = `
Select the node with --config or --url. Versions and their weights are set under "rollout" in a task's definition.

Examples:
  orrery rollout list                 show attempts and failures per version
  orrery rollout back invoice v2      send v2's traffic to the stable version
  orrery rollout resume invoice v2    give v2 its traffic again

Exit codes: 0 success, 1 the cluster rejected the request or timed out, 2 usage error.`;

export function register(program: Command): void {
  const rollout = program
    .command('rollout')
    .description('Manages tasks that have several versions.')
    .addHelpText('after', EXAMPLES);
  addNodeOptions(rollout.command('list'))
    .summary('show attempts and failures per version')
    .description(
      'Lists the versions that have a finished attempt. In RECENT, "." is a success, "s" is slow and "f" is a failure (newest last).',
    )
    .argument('[name]', 'show only this rollout')
    .action(lazyAction(async () => (await import('./run-rollout.js')).listRollouts));
  const changing = (verb: string, change: 'roll-back' | 'resume'): Command =>
    addNodeOptions(rollout.command(verb))
      .argument('<name>', "the rollout's name, which defaults to its task id")
      .argument('<version>', "the version's name")
      .action(async (name: string, version: string, flags: ChangeFlags) => {
        process.exitCode = await (await import('./run-rollout.js')).changeVersion({ name, version, change }, flags);
      });
  changing('back', 'roll-back')
    .summary('roll a version back')
    .description('Stops assigning new attempts to this version. Running attempts continue.')
    .option('--force', 'roll back even if the version has no finished attempts yet');
  changing('resume', 'resume')
    .summary('undo a rollback')
    .description('Gives a rolled-back version its traffic again. Earlier failures no longer count against it.');
}
