import type { Command } from 'commander';
import { configHere } from '../../client/node-config.js';
import { processOutput } from '../../../terminal/output.js';
import { UsageError } from '../../../terminal/usage-error.js';

const EXAMPLES = `
Examples (run each on that member's machine, before starting any member):
  orrery restore monday.backup --config m1.yaml
  orrery restore monday.backup --config m2.yaml
  orrery restore monday.backup --config m3.yaml

The restore pauses every task that has an unfinished run with steps to compensate. Repeat the cancellations
that came after the backup, and then run "orrery task resume NAME" for each.
Attempts that were running at backup time are retried, as if their worker had crashed.
If a restore is interrupted, delete the data directory and run it again.
Stop the old cluster first, or both clusters will run the same tasks.

Exit codes: 0 the data directory was created, 2 the backup is damaged, the directory already contains data, or the archive is in use.`;

type RestoreFlags = { readonly config?: string; readonly pauseSchedules?: true; readonly pauseTasks: boolean };

export function register(program: Command): void {
  program
    .command('restore')
    .argument('<file>', 'a file written by "orrery backup"')
    .option('-c, --config <file>', 'configuration of a member that has never been started (default: ./orrery.yaml)')
    .option('--pause-schedules', 'start the new cluster with its schedules paused; pass it for every member')
    .option('--no-pause-tasks', 'let unfinished runs continue immediately; pass it for every member')
    .description("Creates a member's data directory from a backup. Run it for every member of the new cluster.")
    .addHelpText('after', EXAMPLES)
    .action(async (file: string, { config: named, pauseSchedules, pauseTasks }: RestoreFlags) => {
      const config = named ?? configHere();
      if (config === undefined)
        throw new UsageError("there is no orrery.yaml here. Use --config to specify a member's configuration.");
      const { readConfig } = await import('../../../service/config/config.js');
      const { restoreBackup } = await import('../../../service/backup/restore-backup.js');
      const { needsArchiveRestore, restoreArchive } = await import('../../../service/archive/restore.js');
      const node = readConfig(config);
      const { store, takenMs, members, pausedSchedules, pausedTasks, needsArchive } = await restoreBackup(
        file,
        node,
        { pauseSchedules, pauseTasks },
        needsArchiveRestore,
      );
      const { restoreTokens } = await import('../../../service/http/access/cluster-tokens.js');
      restoreTokens(node.dataDirectory, store.entries.values());
      const output = processOutput();
      if (needsArchive)
        await restoreArchive(file, node, store).catch(({ message }: Error) =>
          output.note(`the archive of finished runs was not restored: ${message}`),
        );
      output.print(`restored the backup from ${new Date(takenMs).toISOString()} to ${node.dataDirectory}`);
      const { missingHistoryIn } = await import('../../../service/backup/take-backup.js');
      const { noteMissingHistory } = await import('../../client/missing-history.js');
      noteMissingHistory(output, await missingHistoryIn(file));
      if (pausedTasks.length > 0) {
        output.print(`paused tasks: ${pausedTasks.join(' ')}`);
        output.note(
          'cancel the runs that were cancelled or refunded after the backup, then run "orrery task resume NAME" for each task',
        );
      }
      if (pausedSchedules.length > 0) {
        output.print(`paused schedules: ${pausedSchedules.join(' ')}`);
        output.note('resume each one with "orrery schedule resume TASK"');
      }
      const flag = pauseSchedules || !pauseTasks ? ', with the same flags' : '';
      const others = members.filter((member) => member !== node.node);
      if (others.length > 0) output.note(`restore it on ${others.join(' and ')} too${flag}, then start all members`);
    });
}
