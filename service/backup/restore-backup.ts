import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { replicatedStore } from '../../protocols/replicated-store/index.js';
import { foundingWrites } from '../../protocols/raft/founding.js';
import { makeDirectory, syncDirectory } from '../../runtime/node/durable-files.js';
import { NodeSetupError, openDirectoryDisk } from '../../runtime/node/index.js';
import { writeAheadLog, type NodeStorage, type StorageWrite } from '../../runtime/storage/index.js';
import type { NodeConfig } from '../config/config.js';
import { membersOf } from '../config/topology.js';
import { recordCoordinator } from '../membership/recorded-coordinator.js';
import { readBackup, type BackedUpStore, type RestoreOptions } from './backed-up-store.js';
import { moveSync } from '../../runtime/node/platform.js';

/** The temporary name of the log directory while the restore is writing it. */
const DRAFT = 'log.restoring';
/** Files that do not count as data: the remains of an interrupted restore, and the `lost+found` of a new volume. */
const NO_DATA = new Set([DRAFT, 'lost+found']);

export type Restored = Omit<BackedUpStore, 'digest'> & {
  readonly members: readonly string[];
  /** False if the archive is shared, and already has this backup. */
  readonly needsArchive: boolean;
};

/**
 * Creates the data directory for a member of a new cluster from a backup. Throws NodeSetupError, and changes nothing,
 * if the backup is unusable, the directory is not empty, or a running cluster uses the archive.
 * @param needsArchiveRestore Is asked before anything is written, and throws if the archive is in use.
 */
export async function restoreBackup(
  file: string,
  config: NodeConfig,
  options: RestoreOptions,
  needsArchiveRestore: (config: NodeConfig, takenMs: number) => Promise<boolean>,
): Promise<Restored> {
  const { node, dataDirectory, coordinator } = config;
  const members = membersOf(config);
  if (coordinator !== 'raft') {
    throw new NodeSetupError(
      `a backup can only be restored to a member of a raft cluster, and "coordinator" is ${coordinator}; set it to raft`,
    );
  }
  if (!members.includes(node)) {
    throw new NodeSetupError(
      `a backup can only be restored to a member of a raft cluster, and "members" lists only ${members.join(', ')}; ` +
        `add ${node} to "members" (ORRERY_MEMBERS) on every node, and restore all of them with that list`,
    );
  }
  if (existsSync(dataDirectory) && readdirSync(dataDirectory).some((name) => !NO_DATA.has(name))) {
    throw new NodeSetupError(
      `${dataDirectory} already contains data, and a restore never overwrites it; move it away, or set another "dataDirectory"`,
    );
  }
  const { digest, ...backup } = readBackup(file, options);
  const { takenMs, store, pausedSchedules, pausedTasks } = backup;
  const needsArchive = await needsArchiveRestore(config, takenMs);
  // Members with different origins refuse each other. Pausing changes the store, so it must change the origin too.
  const variant = (pausedSchedules.length > 0 ? 1 : 0) + (pausedTasks.length > 0 ? 2 : 0);
  const origin = digest.slice(16 * variant, 16 * (variant + 1));
  const writes = foundingWrites(replicatedStore(), store, {
    node,
    members,
    origin,
    disk: randomBytes(8).toString('hex'),
  });
  // Write the temporary copy inside the data directory, which may be its own volume: renames cannot cross volumes.
  const draft = join(dataDirectory, DRAFT);
  makeDirectory(dataDirectory, 0o700);
  rmSync(draft, { recursive: true, force: true });
  await writeLog(draft, writes);
  moveSync(draft, join(dataDirectory, 'log'));
  syncDirectory(dataDirectory);
  recordCoordinator(config);
  return { ...backup, members, needsArchive };
}

/**
 * Writes the first record of the node's write-ahead log. Generated ids contain the node's restart count. To avoid
 * reusing ids from the old cluster, the count starts at the Unix time in seconds.
 */
async function writeLog(directory: string, writes: readonly StorageWrite[]): Promise<void> {
  const disk = openDirectoryDisk(directory);
  try {
    await new Promise<void>((resolve, reject) => {
      let last = Infinity;
      const storage: NodeStorage = writeAheadLog(disk)({
        recovered() {
          storage.appendIncarnation(Math.floor(Date.now() / 1000));
          last = storage.append(writes);
        },
        durable: (lsn) => lsn >= last && resolve(),
        failed: (reason) => reject(new NodeSetupError(`${directory}: ${reason}`)),
      });
      storage.open();
    });
  } finally {
    await disk.close();
  }
}
