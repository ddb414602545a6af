import type { Command } from 'commander';
import { wholeNumber } from '../../../terminal/option-values.js';
import { namespaceValue, addNodeOptions, stateOption } from '../../client/flags.js';
import type { RetryFlags } from '../task/retry-run.js';
import { addRetryOptions, addSearchOptions } from '../../client/search-options.js';
import { lazyAction } from '../../../terminal/exit-code.js';

const EXAMPLES = `
Select the node with --config or --url. Submit a workflow with "orrery task submit". Cancel a run and all its steps
with "orrery task cancel".

Examples:
  orrery workflow list --state failed                     list failed runs, newest first
  orrery workflow show report@1768471200000.1             show a run and its steps, failed steps first
  orrery task show report@1768471200000.1+fetch           show every attempt of one step, with its output
  orrery workflow retry report@1768471200000.1            resume from the steps that failed
  orrery workflow retry report@1768471200000.1 --with tasks.yaml

Exit codes: 0 success, 1 the cluster rejected the request or timed out, 2 usage error.`;

export function register(program: Command): void {
  const workflow = program
    .command('workflow')
    .description('Manages the workflow runs of a running cluster.')
    .addHelpText('after', EXAMPLES);
  addSearchOptions(addNodeOptions(workflow.command('list')))
    .summary('list workflow runs')
    .description('Lists running, pending (next due first) and finished runs (newest first).')
    .option('-n, --limit <n>', 'maximum number of entries per list', wholeNumber(1, 1000), 100)
    .addOption(stateOption('list only runs in this state'))
    .option('--task <id>', 'list only runs of this workflow')
    .option('--namespace <name>', 'list only runs in this namespace', namespaceValue)
    .option('--before <run>', 'for paging: list runs after this run id, or older than this time or duration')
    .action(lazyAction(async () => (await import('./list-workflows.js')).listWorkflows));
  addNodeOptions(workflow.command('show'))
    .summary('show a run and its steps')
    .description("Shows a run's progress and each of its steps, failed steps first.")
    .argument('<run>', 'the run id, as printed by `list`')
    .action(lazyAction(async () => (await import('./show-workflow.js')).showWorkflow));
  addRetryOptions(addNodeOptions(workflow.command('retry')))
    .summary('resume a run from the steps that failed')
    .description('Starts a new run that reuses the results of all steps that do not need to run again.')
    .argument('<run>', 'the id of a failed or cancelled run')
    .option('--with <file>', 'use the corrected workflow definition in this file')
    .action(async (runId: string, flags: RetryFlags) => {
      process.exitCode = await (await import('../task/retry-run.js')).retryRun(runId, flags);
    });
}
