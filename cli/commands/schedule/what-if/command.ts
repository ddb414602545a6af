import { Option, type Command } from 'commander';
import { calendarTimeMs, wholeNumber } from '../../../../terminal/option-values.js';
import { addRemoteNodeOptions } from '../../../client/flags.js';
import { deadline, limitChange, spanMs } from './flags.js';
import { SLOTS_MAX, SPAN_MS, WORKERS_MAX } from '../../../../testing/simulate/limits.js';
import { lazyAction } from '../../../../terminal/exit-code.js';

const EXAMPLES = `
--history, --with-limit and --deadline can be repeated. This command changes nothing in the cluster.

Examples:
  orrery schedule what-if --config n1.yaml --with-workers 2 --deadline report=2h
  orrery schedule what-if --config n1.yaml --with tasks.yaml      compare a changed file with the current schedules
  orrery schedule what-if tasks.yaml --history list.json --workers 3 --slots 8 --with-limit database=2`;

function repeated<T>(read: (text: string) => T): (text: string, before?: readonly T[]) => readonly T[] {
  return (text, before = []) => [...before, read(text)];
}

export function registerWhatIfCommand(schedule: Command): void {
  const [workers, slots] = [wholeNumber(1, WORKERS_MAX), wholeNumber(1, SLOTS_MAX)];
  addRemoteNodeOptions(schedule.command('what-if'))
    .summary('forecast the next week from recorded durations, with and without a change')
    .description('Forecasts where work will wait, which ticks will be skipped and which runs will be late.')
    .argument('[file]', "task definitions (default: the cluster's current schedules)")
    .option(
      '-c, --config <file>',
      'configuration of a node on this machine; supplies schedules, history and cluster size',
    )
    .option('--history <file>', 'use saved "task list --json" output instead of the node\'s history', repeated(String))
    .option('--workers <n>', 'current number of workers (default: the members in --config)', workers)
    .option('--slots <n>', 'current slots per worker (default: from --config)', slots)
    .option('--with <file>', 'change to try: these definitions')
    .option('--with-workers <n>', 'change to try: this many workers', workers)
    .option('--with-slots <n>', 'change to try: this many slots per worker', slots)
    .option(
      '--with-limit <key=n>',
      'change to try: a concurrency limit (KEY=3) or a rate limit (KEY=100/1m)',
      repeated(limitChange),
    )
    .option(
      '--deadline <task=time>',
      "count a task's run as late this long after its tick, such as report=2h",
      repeated(deadline),
    )
    .option('--from <time>', 'start of the forecast, such as 2026-03-28T12:00Z (default: now)', calendarTimeMs)
    .addOption(new Option('--for <time>', 'length of the forecast').argParser(spanMs).default(SPAN_MS.usual, '7d'))
    .option('--json', 'print the result as JSON')
    .addHelpText('after', EXAMPLES)
    .action(lazyAction(async () => (await import('./run-what-if.js')).runWhatIf));
}
