import type { Command } from 'commander';
import { calendarTimeMs, wholeNumber } from '../../../terminal/option-values.js';
import { namespaceValue, addNodeOptions, addRemoteNodeOptions, type TaskFlags } from '../../client/flags.js';
import { TICKS_SHOWN } from '../../../testing/simulate/limits.js';
import { lazyAction } from '../../../terminal/exit-code.js';
import { registerWhatIfCommand } from './what-if/command.js';

const EXAMPLES = `
Select the node with --config or --url. "preview" and "what-if" also work on a file without a node.
A tick is one scheduled time of a schedule.

Examples:
  orrery schedule list --config n1.yaml                  list every schedule with its next tick
  orrery schedule pause report --config n1.yaml          skip all ticks until the schedule is resumed
  orrery schedule run report --config n1.yaml            run the task once now, in addition to its ticks
  orrery schedule preview tasks.yaml                     show the next ticks of the schedules in a file
  orrery schedule diff tasks.yaml --config n1.yaml       show what submitting the file would change

Exit codes: 0 success, 1 no such schedule or the cluster timed out, 2 usage error.`;

const VERBS = {
  pause: [
    'pause a schedule',
    'Skips all ticks until the schedule is resumed. Runs that have not started are cancelled.',
  ],
  resume: ['resume a paused schedule', 'Resumes the schedule from now. Ticks skipped during the pause do not run.'],
  remove: [
    'remove a schedule',
    'Removes the schedule until its task is submitted again. Runs that have not started are cancelled.',
  ],
} as const;

export function register(program: Command): void {
  const schedule = program
    .command('schedule')
    .description('Manages the schedules of a running cluster.')
    .addHelpText('after', EXAMPLES);
  addNodeOptions(schedule.command('list'))
    .summary('list schedules with their next ticks')
    .description('Lists all schedules, sorted by task id.')
    .option('--namespace <name>', 'list only schedules in this namespace', namespaceValue)
    .action(lazyAction(async () => (await import('./list-schedules.js')).listSchedules));
  addNodeOptions(schedule.command('show'))
    .summary('show one schedule')
    .description("Shows a schedule's definition, next tick and last run.")
    .argument('<task>', "the schedule's task id")
    .action(lazyAction(async () => (await import('./list-schedules.js')).showSchedule));
  registerTicks(schedule);
  addRemoteNodeOptions(schedule.command('preview'))
    .summary('show the next ticks, and how a change would move them')
    .description(
      'Shows the next ticks of the schedules in a file or in the cluster, and the version of the time zone data.',
    )
    .argument('[file]', "task definitions (default: the cluster's current schedules)")
    .option('-c, --config <file>', 'configuration of a node on this machine, to compare with its current schedules')
    .option(
      '--against <file>',
      'compare with these definitions, or with --json output saved under other time zone data',
    )
    .option('--task <id>', "show only this task's schedule")
    .option('--namespace <name>', 'put the tasks in this namespace', namespaceValue)
    .option('--from <time>', 'show ticks after this time, such as 2026-03-28T12:00Z (default: now)', calendarTimeMs)
    .option('-n, --count <number>', 'number of ticks per schedule', wholeNumber(1, TICKS_SHOWN.max), TICKS_SHOWN.usual)
    .option('--json', 'print the result as JSON')
    .action(lazyAction(async () => (await import('./preview-schedules.js')).previewSchedules));
  registerWhatIfCommand(schedule);
  registerChanges(schedule);
}

function registerTicks(schedule: Command): void {
  addNodeOptions(schedule.command('ticks'))
    .summary('show the outcome of recent ticks')
    .description("Shows a schedule's recent ticks, newest first, with whether each one ran and if not, why.")
    .argument('<task>', "the schedule's task id")
    .option('-n, --count <number>', 'number of ticks', wholeNumber(1, 100), 10)
    .action(lazyAction(async () => (await import('./list-ticks.js')).listTicks));
}

/** Registers `diff` and the subcommands that change schedules. */
function registerChanges(schedule: Command): void {
  for (const verb of ['pause', 'resume', 'remove'] as const) {
    const [summary, description] = VERBS[verb];
    addNodeOptions(schedule.command(verb))
      .summary(summary)
      .description(description)
      .argument('<task>', "the schedule's task id")
      .action(async (taskId: string, flags: TaskFlags) => {
        process.exitCode = await (await import('./change-schedule.js')).changeSchedule(taskId, verb, flags);
      });
  }
  addNodeOptions(schedule.command('run'))
    .summary("run a schedule's task now")
    .description("Runs a schedule's task once now, in addition to its regular ticks.")
    .argument('<task>', "the schedule's task id")
    .action(lazyAction(async () => (await import('./change-schedule.js')).runSchedule));
  addNodeOptions(schedule.command('backfill'))
    .summary('run the ticks of a past time range')
    .description("Runs a schedule's task once for each tick in a past time range, in addition to its regular ticks.")
    .argument('<task>', "the schedule's task id")
    .requiredOption('--from <time>', 'start of the range, such as 2026-03-28T12:00Z', calendarTimeMs)
    .requiredOption('--to <time>', 'end of the range', calendarTimeMs)
    .option('--fresh', 'also run the ticks that already have a run, with new idempotency keys')
    .action(lazyAction(async () => (await import('./backfill-schedule.js')).backfillSchedule));
  addNodeOptions(schedule.command('diff'))
    .summary('show what a definitions file would change')
    .description("Compares a YAML or JSON file with the cluster's current schedules. Changes nothing.")
    .argument('<file>', 'task definitions')
    .option('--namespace <name>', 'put the tasks in this namespace', namespaceValue)
    .action(lazyAction(async () => (await import('./diff-schedules.js')).diffSchedules));
}
