import { InvalidArgumentError, type Command } from 'commander';
import type { RunState } from '../../scheduler/model/index.js';
import type { MatchingChange } from '../../service/client/matching-runs.js';
import { calendarTimeMs, durationMs } from '../../terminal/option-values.js';
import { addAttribute } from './attributes.js';
import { namespaceValue, stateOption, type ListFlags } from './flags.js';

export type MatchingFlags = Omit<ListFlags, 'limit' | 'before'> & { readonly dryRun?: true };

/** Parses a time, or a duration before now, into epoch milliseconds. */
export function pastTimeMs(text: string): number {
  try {
    return Math.max(0, /^\d+[a-z]/.test(text) ? Date.now() - durationMs(text) : calendarTimeMs(text));
  } catch {
    throw new InvalidArgumentError('Expected a time such as 2026-01-31T08:00Z, or 7d for seven days ago.');
  }
}

export function addSearchOptions(command: Command, event?: string): Command {
  return addRangeOptions(command, event)
    .option('--key <key>', 'only runs with this dedupe key')
    .option('--error <part>', "only runs whose last attempt's error contains this string")
    .option('--attribute <name=value>', 'only runs with this attribute (repeatable)', addAttribute);
}

export function addRangeOptions(command: Command, event = 'ended'): Command {
  return command
    .option(
      '--since <time>',
      `only runs that ${event} at or after this time, or within a duration such as 7d`,
      pastTimeMs,
    )
    .option('--until <time>', `only runs that ${event} before this time, or longer ago than this duration`, pastTimeMs)
    .option('--name <part>', 'only tasks whose id contains this string');
}

export function filterOf(flags: MatchingFlags): Omit<MatchingChange, 'change'> {
  const { task, namespace, name, key, error, attribute: attributes, since: fromMs, until: toMs } = flags;
  const state = flags.state?.toUpperCase() as RunState | undefined;
  return { state, task, namespace, name, key, error, attributes, fromMs, toMs };
}

/** Lets a command take either a run id or the filters of `task list`. `singleFlags` apply only to a run id. */
export function addRunOrFilters(
  command: Command,
  change: MatchingChange['change'],
  singleFlags: readonly string[] = [],
): Command {
  const [states, event] = change === 'retry' ? ['failed', 'ended'] : ['pending and running', 'were created'];
  const preview = change === 'retry' ? '; for a durable run, list what is kept and what runs again' : '';
  return addSearchOptions(command, event)
    .argument('[execution]', 'the run id, as printed by `list`; or use filters')
    .addOption(stateOption(`only runs in this state (default: ${states})`))
    .option('--namespace <name>', 'only runs in this namespace', namespaceValue)
    .option('--task <id>', 'only runs of this task')
    .option('--dry-run', `change nothing, and print the runs that match the filters${preview}`)
    .hook('preAction', () => {
      const flags = command.opts<MatchingFlags>();
      const hasFilter = Object.values(filterOf(flags)).some((value) => value !== undefined);
      const hasId = command.args.length > 0;
      if (hasId && hasFilter) command.error('error: filters cannot be combined with a run id');
      if (hasId && flags.dryRun && change === 'cancel')
        command.error('error: --dry-run cannot be combined with a run id');
      if (!hasId && !hasFilter && !flags.dryRun)
        command.error("error: missing required argument 'execution'; give a run id, or filters such as --task");
      const single = command.options.find(
        (option) => singleFlags.includes(option.name()) && option.attributeName() in flags,
      );
      if (!hasId && single !== undefined) command.error(`error: ${single.long} needs a run id`);
    });
}

export function addRetryOptions(command: Command): Command {
  return command
    .option('--fresh', 'start from the top with new idempotency keys, so that effects happen again')
    .option(
      '--repeat <step>',
      'count this step as undone, and repeat its effect with a new key (repeatable)',
      (step: string, earlier: string[] = []) => [...earlier, step],
    )
    .option('--keep-others', 'override a refusal: steps outside --repeat keep their results or keys');
}
