import type { Command } from 'commander';
import { QUOTA_RANGES } from '../../../scheduler/model/index.js';
import { durationMs, wholeNumber } from '../../../terminal/option-values.js';
import { namespaceValue, addNodeOptions } from '../../client/flags.js';
import { lazyAction } from '../../../terminal/exit-code.js';

const EXAMPLES = `
Examples:
  orrery quota set acme --at-once 10 --starts 600 --per 1m --open 50000
  orrery quota set acme --at-once 0       start no more attempts in the namespace acme
  orrery quota list
  orrery quota remove acme

Exit codes: 0 success, 1 the cluster rejected the request or timed out, 2 usage error.`;

export function register(program: Command): void {
  const quota = program
    .command('quota')
    .description('Limits the combined usage of all tasks in a namespace, across the whole cluster.')
    .addHelpText('after', EXAMPLES);
  const { atOnce, starts, open, weight } = QUOTA_RANGES;
  addNodeOptions(quota.command('set'))
    .description("Replaces a namespace's quota. Any limit that you omit is removed.")
    .argument('<namespace>', 'the namespace', namespaceValue)
    .option('--at-once <n>', 'maximum number of concurrent attempts', wholeNumber(atOnce.min, atOnce.max))
    .option('--starts <n>', 'maximum number of attempts started per --per period', wholeNumber(starts.min, starts.max))
    .option('--per <duration>', 'the period for --starts, from 1s to 24h', durationMs)
    .option(
      '--open <n>',
      'reject submissions while this many runs are pending or running',
      wholeNumber(open.min, open.max),
    )
    .option(
      '--weight <n>',
      'share of the starts while several namespaces wait for slots (default: 1)',
      wholeNumber(weight.min, weight.max),
    )
    .action(lazyAction(async () => (await import('./run-quota.js')).setQuota));
  addNodeOptions(quota.command('list'))
    .description('Lists the namespaces that have a quota, and how many runs each has pending or running.')
    .action(lazyAction(async () => (await import('./run-quota.js')).listQuotas));
  addNodeOptions(quota.command('remove'))
    .description("Removes a namespace's quota. Its tasks are kept.")
    .argument('<namespace>', 'the namespace', namespaceValue)
    .action(lazyAction(async () => (await import('./run-quota.js')).removeQuota));
}
