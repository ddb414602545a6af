import type { Command } from 'commander';
import { lazyAction } from '../../../terminal/exit-code.js';

const EXAMPLES = `
Examples:
  crontab -l | orrery import crontab - > tasks.yaml
  orrery import crontab /etc/cron.d/backup --time-zone Europe/Berlin --disabled > backup.yaml

The task file goes to standard output. Differences from cron go to standard error, each with its line.
Nothing is submitted: review the file, then run "orrery task submit tasks.yaml".

Exit codes: 0 every job was imported, 1 some lines were left out, 2 the file or an option is unusable.`;

export function register(program: Command): void {
  program
    .command('import')
    .description("Converts another scheduler's jobs to a task file.")
    .command('crontab')
    .argument('<file>', 'a crontab, or - for standard input')
    .description('Prints a task file that runs the same commands at the same times as a crontab.')
    .option('--system', 'each job has a user column (default for /etc/crontab and files in cron.d)')
    .option('--no-system', 'the jobs have no user column')
    .option('--user <name>', 'the user that your nodes run as (default: you)')
    .option('--time-zone <zone>', "the time zone of the crontab's machine (default: this machine's)")
    .option('--prefix <name>', "the start of every task id (default: the file's name)")
    .option('--disabled', 'add "enabled: false" to every task, so that it runs only by hand')
    .addHelpText('after', EXAMPLES)
    .action(lazyAction(async () => (await import('./import-crontab.js')).importCrontab));
}
