import { existsSync } from 'node:fs';
import type { Store } from '../../protocols/store/index.js';
import { NodeSetupError } from '../../runtime/node/setup-error.js';
import { isTerminal } from '../../scheduler/model/index.js';
import { decodePlaced, runIn, isPlace, KEYS } from '../../scheduler/store/index.js';
import { readBackupFile } from '../backup/backup-file.js';
import type { BackupRecord } from '../backup/take-backup.js';
import { STORE_ID_KEY } from '../client/node-archive.js';
import type { NodeConfig } from '../config/config.js';
import { membersOf } from '../config/topology.js';
import { Connection, type Location } from './database/connection.js';
import type { Coverage } from './database/coverage.js';
import type { Call } from './database/operations.js';
import { connectPostgresql, loadPostgresql } from './database/postgresql.js';
import { readRewinds } from './database/runs.js';
import type { Database } from './database/sql.js';
import { SqliteDatabase } from './database/sqlite.js';
import { hasOwner, locationOf } from './location.js';

/**
 * Throws NodeSetupError if a running node uses the archive, because a restore would remove that cluster's outcomes.
 * Returns false if the archive is complete: other members have restored this backup, and have already started.
 */
export async function needsArchiveRestore(config: NodeConfig, takenMs: number): Promise<boolean> {
  if (config.archive?.enabled === false || !hasOwner(config)) return true;
  const location = locationOf(config);
  let db: Database | undefined;
  try {
    db = await openExisting(location);
    if (db === undefined || !(await db.isInUse())) return true;
    const mayBeLate = location.url !== undefined && membersOf(config).length > 1;
    if (mayBeLate && (await readRewinds(db)).at(-1)?.fromMs === takenMs) return false;
  } catch {
    // An unavailable archive does not prevent a restore. `restoreArchive` reports it.
    return true;
  } finally {
    await db?.close();
  }
  const setting = location.url === undefined ? 'archive.directory' : 'archive.url';
  throw new NodeSetupError(
    `${setting}: a running node uses the archive, and a restore would remove outcomes of its runs; stop the old cluster, or give the new one its own archive. The session of a machine that has died ends after about a minute`,
  );
}

async function openExisting({ file, url }: Location): Promise<Database | undefined> {
  if (url !== undefined) return connectPostgresql(loadPostgresql(), url, true);
  return existsSync(file) ? new SqliteDatabase(file) : undefined;
}

/**
 * Adds the runs in a backup to the archive of a node that is not running. The archive may be the old cluster's. `store`
 * is the restored store. Rejects if the archive is unavailable or belongs to another store.
 */
export async function restoreArchive(file: string, config: NodeConfig, store: Store): Promise<void> {
  if (config.archive?.enabled === false) return;
  const storeId = hasOwner(config) ? (store.entries.get(STORE_ID_KEY)?.value as string | undefined) : undefined;
  let connection: Connection | undefined;
  const call = ((name, ...args) =>
    (connection ??= new Connection({ ...locationOf(config), isRestore: true })).run(name, args, storeId)) as Call;
  let coverage: Coverage | undefined;
  let takenMs = 0;
  try {
    // The backup may be older than the store's id. The restored store then gets a new one.
    if (hasOwner(config) && storeId === undefined) await call('disown');
    for (const record of readBackupFile(file).records as Iterable<BackupRecord>) {
      if (record.kind === 'begin') takenMs = record.takenMs;
      if (record.kind !== 'archive') continue;
      const { archived } = record;
      if (archived.part === 'runs') await call('copy', archived.runs, Date.now());
      else if (archived.part === 'logs') await call('appendLogs', archived.chunks);
      else if (archived.failure === undefined)
        coverage = { revision: archived.revision, endedMs: archived.endedMs, gaps: archived.gaps };
    }
    if (connection !== undefined || hasOwner(config)) {
      await call('reopen', [...openRunsIn(store)], Date.now());
      await call('noteRewind', { fromMs: takenMs, toMs: Date.now() });
    }
    // This comes last, so that an interrupted restore is reported as a gap.
    if (coverage !== undefined) await call('setCoverage', coverage);
  } finally {
    await connection?.close();
  }
}

function* openRunsIn(store: Store): Generator<{ readonly executionId: string; readonly createdMs: number }> {
  for (const entry of store.entries.values()) {
    const isOpenKey = entry.key.startsWith(KEYS.openRuns);
    if (!isOpenKey && !isPlace(entry.key)) continue;
    const run = isOpenKey ? runIn(entry)?.value : decodePlaced(entry)?.value.execution;
    if (run !== undefined && !isTerminal(run.state)) yield { executionId: run.executionId, createdMs: run.createdMs };
  }
}
