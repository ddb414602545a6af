import { readBackupFile } from '../backup/backup-file.js';
import type { BackupRecord } from '../backup/take-backup.js';
import type { NodeConfig } from '../config/config.js';
import { Connection } from './database/connection.js';
import type { Coverage } from './database/coverage.js';
import { locationOf } from './location.js';

/** Adds the runs in a backup to the archive of a node that is not running. Rejects if the archive is unavailable. */
export async function restoreArchive(file: string, config: NodeConfig): Promise<void> {
  if (config.archive?.enabled === false) return;
  let connection: Connection | undefined;
  let coverage: Coverage | undefined;
  try {
    for (const record of readBackupFile(file).records as Iterable<BackupRecord>) {
      if (record.kind !== 'archive') continue;
      connection ??= new Connection(locationOf(config));
      const { archived } = record;
      if (archived.part === 'runs') await connection.run('copy', [archived.runs, Date.now()]);
      else if (archived.part === 'logs') await connection.run('appendLogs', [archived.chunks]);
      else coverage = { revision: archived.revision, endedMs: archived.endedMs, gaps: archived.gaps };
    }
    // This comes last, so that an interrupted restore is reported as a gap.
    if (coverage !== undefined) await connection?.run('setCoverage', [coverage]);
  } finally {
    await connection?.close();
  }
}
