import { resolve } from 'node:path';
import type { Command } from 'commander';
import type { MissingHistory } from '../../../service/backup/take-backup.js';
import { EXIT } from '../../../terminal/exit-code.js';
import { addNodeOptions, type TaskFlags } from '../../client/flags.js';

const EXAMPLES = `
Examples:
  orrery backup monday.backup --config n1.yaml   back up the cluster while it keeps running
  orrery restore monday.backup --config m1.yaml  create a new cluster from the backup

The backup contains task inputs, including any secrets, so only the file's owner can read it.

Exit codes: 0 the backup is complete and on disk, 1 the cluster did not respond, or the file was written without
the archive, 2 the file cannot be created.`;

export function register(program: Command): void {
  addNodeOptions(program.command('backup'))
    .argument('<file>', 'the backup file to create on this machine')
    .description(
      "Writes a consistent snapshot of a running cluster's tasks, schedules, workflows and history to a file.",
    )
    .addHelpText('after', EXAMPLES)
    .action(async (file: string, flags: TaskFlags) => {
      const { REFUSED, withNode } = await import('../../client/with-node.js');
      const { downloadBackup } = await import('./download-backup.js');
      const { missingHistoryIn } = await import('../../../service/backup/take-backup.js');
      const { noteMissingHistory } = await import('../../client/missing-history.js');
      process.exitCode = await withNode(flags, async (client, output) => {
        const result = { type: 'backed-up', file: resolve(file) };
        if ('backup' in client) await downloadBackup(client, file);
        else await client.ask({ verb: 'backup', file: result.file });
        // The node may have written the file where this process cannot read it, such as in another container.
        const missing: MissingHistory = await missingHistoryIn(file).catch(() => ({}));
        output.print(flags.json === true ? JSON.stringify({ ...result, ...missing }, null, 2) : `wrote ${file}`);
        noteMissingHistory(output, missing);
        return missing.archiveError === undefined ? EXIT.fine : REFUSED;
      });
    });
}
