import { Option, type Command } from 'commander';
import { wholeNumber } from '../../../terminal/option-values.js';
import { LIMITS } from '../../../scheduler/model/index.js';
import { namespaceValue, addNodeOptions, stateOption, type TaskFlags } from '../../client/flags.js';
import type { CancelFlags } from './cancel-task.js';
import type { PauseFlags } from './pause-task.js';
import type { RetryFlags } from './retry-run.js';
import { addRangeOptions, addRetryOptions, addRunOrFilters, addSearchOptions } from '../../client/search-options.js';
import { TASK_ORDERS } from '../../../service/client/node-archive.js';
import { addAttribute } from '../../client/attributes.js';
import { lazyAction } from '../../../terminal/exit-code.js';

const EXAMPLES = `
Select the node with --config, --folder or --url. Tables and JSON output call a run an "execution".

Examples:
  orrery task submit examples/tasks.yaml --config n1.yaml            submit every task in the file
  orrery task submit tasks.yaml --only report --config n1.yaml       submit one of them
  orrery task list --state running --config n1.yaml
  orrery task list --state failed --task report --config n1.yaml     newest first; the last line shows the next page
  orrery task list --state failed --since 7d --config n1.yaml        runs that failed in the last week
  orrery task list --error timeout --name report --config n1.yaml    search errors and task ids
  orrery task stats --since 7d --sort slowdown --config n1.yaml      tasks that are slower than the week before
  orrery task show report@1768471200000.1 --config n1.yaml           show one run with all its attempts
  orrery task logs report --follow --config n1.yaml                  print the output of its latest run
  orrery task signal order~o17 review --config n1.yaml               send a signal to a durable run
  orrery task cancel report=nightly --config n1.yaml
  orrery task cancel --task report --dry-run --config n1.yaml        print the runs that this would cancel
  orrery task retry --error timeout --since 2h --config n1.yaml      retry these failures, each only once
  orrery task pause report --config n1.yaml                          hold its runs until "task resume report"
  orrery task list --json --config n1.yaml | jq '.open[].executionId'

Exit codes: 0 success, 1 the cluster rejected the request or timed out, 2 usage error.`;

export function register(program: Command): void {
  const task = program
    .command('task')
    .description('Manages the tasks of a running cluster.')
    .addHelpText('after', EXAMPLES);
  addNodeOptions(task.command('submit'))
    .summary('submit the tasks in a definitions file')
    .description('Runs the tasks in a YAML or JSON file, or registers their schedules.')
    .argument('<file>', 'task definitions')
    .option('--only <id...>', 'submit only these tasks')
    .option('--namespace <name>', 'put the tasks in this namespace', namespaceValue)
    .option('--attribute <name=value>', 'an attribute for choosing the task version (repeatable)', addAttribute)
    .option('--once', 'skip definitions that were already submitted unchanged with --once')
    .option('--submission-id <key>', 'idempotency key: repeating the command with the same key submits nothing new')
    .option(
      '--priority <n>',
      "override the file's priority, also for schedules: 9 is highest, 1 is lowest",
      wholeNumber(1, LIMITS.priority),
    )
    .action(lazyAction(async () => (await import('./submit-tasks.js')).submitTasks));
  registerHistoryCommands(task);
  addNodeOptions(task.command('show'))
    .summary('show a run and its attempts')
    .description("Shows a run's task and state, and the outcome of each attempt.")
    .argument('<execution>', 'the run id, as printed by `list`')
    .option('--steps <n>', 'how many of the last steps of a durable run to list', wholeNumber(1, 100_000), 50)
    .action(lazyAction(async () => (await import('./show-task.js')).showTask));
  registerLogsCommand(task);
  addRunOrFilters(addRetryOptions(addNodeOptions(task.command('retry'))), 'retry', [
    'with',
    'input',
    'repeat',
    'keep-others',
  ])
    .summary('rerun a finished run, or all that match filters')
    .description('Continues a failed run as a new run with the same idempotency keys, and prints its id.')
    .option('--with <file>', 'use the corrected task definition in this file')
    .option('--input <json>', "a new input for the task's function")
    .option('--from-failed-step', 'refuse a retry that would start from the top')
    .action(async (runId: string | undefined, flags: RetryFlags) => {
      if (runId === undefined) return changeMatching('retry', flags);
      const retry = flags.dryRun
        ? (await import('./preview-retry.js')).previewRetry
        : (await import('./retry-run.js')).retryRun;
      process.exitCode = await retry(runId, flags);
    });
  addNodeOptions(task.command('workers'))
    .summary('list workers with their queues, labels and types of work')
    .description('Lists the active workers and the work that each one accepts.')
    .action(lazyAction(async () => (await import('./list-workers.js')).listWorkers));
  registerRunControls(task);
  registerPauseCommands(task);
}

async function changeMatching(change: 'cancel' | 'retry', flags: TaskFlags): Promise<void> {
  process.exitCode = await (await import('./change-matching.js')).changeMatchingRuns(change, flags);
}

function registerRunControls(task: Command): void {
  addNodeOptions(task.command('signal'))
    .summary('send a signal to a durable run')
    .description('Sends a signal to a durable run. The signal is buffered until the run waits for it.')
    .argument('<execution>', 'the run id; with --run-key or --submit, the task id')
    .argument('<name>', "the signal's name")
    .option('--payload <json>', "the signal's payload")
    .option('--key <key>', 'dedupe key: the run ignores further signals with this key')
    .option('--run-key <key>', 'the dedupe key that the run was submitted with')
    .option('--submit <file>', "start the run from the task's definition in this file, unless its key exists")
    .action(lazyAction(async () => (await import('./signal-run.js')).signalRun));
  addRunOrFilters(addNodeOptions(task.command('cancel')), 'cancel')
    .summary('cancel a run, or all that match filters')
    .description('Cancels a run. A running attempt is aborted, but may already have had its effect.')
    .option('--force', 'end a durable run immediately, without compensating or cancelling its children')
    .action(async (runId: string | undefined, flags: CancelFlags) => {
      if (runId === undefined) return changeMatching('cancel', flags);
      process.exitCode = await (await import('./cancel-task.js')).cancelTask(runId, flags);
    });
}

function registerLogsCommand(task: Command): void {
  addNodeOptions(task.command('logs'))
    .summary('print the output of a run')
    .description(
      'Prints the output of each attempt of a run, and of its steps. With --json, prints one object per line.',
    )
    .argument('<execution>', 'a run id, or a task id for its latest run')
    .option('-f, --follow', 'keep printing until the run has finished')
    .option('--attempt <n>', 'print only this attempt', wholeNumber(1, 1_000_000))
    .option('--tail <n>', 'start with the last n lines', wholeNumber(1, 10_000))
    .option('--timestamps', 'start each line with its time')
    .action(lazyAction(async () => (await import('./show-logs.js')).showLogs));
}

function registerPauseCommands(task: Command): void {
  const changes = [
    ['pause', 'pause a task', 'Stops starting attempts of a task across the cluster. Running attempts finish.'],
    ['resume', 'resume a paused task', 'Lets the waiting runs of a paused task start.'],
  ] as const;
  for (const [change, summary, description] of changes) {
    addNodeOptions(task.command(change))
      .summary(summary)
      .description(description)
      .argument('<name>', 'a task id, workflow id or function name')
      .option('--namespace <name>', 'apply only to runs in this namespace', namespaceValue)
      .action(async (name: string, flags: PauseFlags) => {
        process.exitCode = await (await import('./pause-task.js')).changeTask(name, change, flags);
      });
  }
  addNodeOptions(task.command('paused'))
    .summary('list paused tasks')
    .description('Lists the names of the tasks that are paused.')
    .option('--namespace <name>', 'list only tasks in this namespace', namespaceValue)
    .action(lazyAction(async () => (await import('./pause-task.js')).listPausedTasks));
}

function registerHistoryCommands(task: Command): void {
  addSearchOptions(addNodeOptions(task.command('list')))
    .summary('list runs and schedules')
    .description('Lists running, pending (next due first) and finished runs (newest first), then schedules.')
    .option('-n, --limit <n>', 'maximum number of entries per list', wholeNumber(1, 1000), 100)
    .addOption(stateOption('list only runs in this state'))
    .option('--namespace <name>', 'list only this namespace', namespaceValue)
    .option('--task <id>', 'list only runs of this task')
    .option('--before <place>', 'for paging: list runs after this run id, or older than this time or duration')
    .action(lazyAction(async () => (await import('./list-tasks.js')).listTasks));
  addRangeOptions(addNodeOptions(task.command('stats')))
    .summary('show the results and typical duration of each task')
    .description(
      'Sums up the runs of each task that ended in a time range, by default the last 24 hours. BEFORE is the typical duration in the preceding range of the same length. RECENT has the newest run on the right.',
    )
    .addOption(new Option('--sort <order>', 'which tasks come first').choices(TASK_ORDERS).default('failures'))
    .option('-n, --limit <n>', 'maximum number of tasks', wholeNumber(1, 1000), 100)
    .option('--namespace <name>', 'list only this namespace', namespaceValue)
    .action(lazyAction(async () => (await import('./task-stats.js')).printTaskStats));
}
