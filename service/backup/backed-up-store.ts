import { clusterVersionOf, CLUSTER_VERSION_KEY, type KeyValue } from '../../protocols/coordinator/index.js';
import { ELECTION_PREFIX } from '../../protocols/raft/coordinator/elections.js';
import { defaultStoreLimits, storeOfImage, type Store } from '../../protocols/store/index.js';
import { NodeSetupError } from '../../runtime/node/index.js';
import { KEYS, keys, pausedInBackup } from '../../scheduler/store/index.js';
import { decodeCursor, NEWEST_VERSION } from '../../scheduler/model/index.js';
import { readBackupFile } from './backup-file.js';
import type { BackupRecord } from './take-backup.js';
import { tasksToPause } from './tasks-to-pause.js';

/** The contents of a backup, as the initial store of a new cluster. */
export type BackedUpStore = {
  /** The SHA-256 that identifies the backup. */
  readonly digest: string;
  readonly takenMs: number;
  readonly store: Store;
  /** The ids of the schedules that the restore has paused. */
  readonly pausedSchedules: readonly string[];
  /** The names of the tasks that the restore has paused. Tasks that were already paused are not among them. */
  readonly pausedTasks: readonly string[];
};

export type RestoreOptions = { readonly pauseSchedules?: boolean | undefined; readonly pauseTasks?: boolean };

/** Fencing tokens are store revisions. A restore skips this many revisions, so new tokens are higher than old ones. */
const REVISIONS_SKIPPED = 1_000_000_000;

/** Keys that belong to the old cluster's nodes and are not restored. Keys with a lease are dropped too. */
const NOT_RESTORED_PREFIXES = Object.freeze([ELECTION_PREFIX, KEYS.clocks, KEYS.understoodVersions, KEYS.shortLeases]);

/** Throws NodeSetupError if the file is damaged, is not a backup, or needs a newer build. */
export function readBackup(
  file: string,
  { pauseSchedules = false, pauseTasks = true }: RestoreOptions = {},
): BackedUpStore {
  const { digest, records } = readBackupFile(file);
  const newest = new Map<string, KeyValue>();
  const deleted = new Set<KeyValue>();
  let takenMs = 0;
  let endRevision = 0;
  for (const plain of records) {
    const record = plain as unknown as BackupRecord;
    if (record.kind === 'begin') takenMs = record.takenMs;
    else if (record.kind === 'end') endRevision = record.revision;
    else {
      for (const entry of record.entries) {
        if ((newest.get(entry.key)?.modRevision ?? 0) > entry.modRevision) continue;
        newest.set(entry.key, entry);
        if (record.kind === 'deleted') deleted.add(entry);
      }
    }
  }
  checkVersion(file, newest.get(CLUSTER_VERSION_KEY));
  const present = [...newest.values()].filter((entry) => !deleted.has(entry) && outlivesNodes(entry));
  const pausedSchedules: string[] = [];
  const entries = present.map((entry) => {
    const cursor = pauseSchedules ? pausedScheduleIn(entry) : undefined;
    if (cursor === undefined) return entry;
    pausedSchedules.push(cursor.task.id);
    return { ...entry, value: cursor };
  });
  const stored = new Set(entries.map(({ key }) => key));
  const pausedTasks = pauseTasks ? tasksToPause(entries).filter((name) => !stored.has(keys.pausedTaskKey(name))) : [];
  const revision = endRevision + REVISIONS_SKIPPED;
  const pauses = pausedTasks.map((name) => newEntry(keys.pausedTaskKey(name), {}, endRevision));
  return {
    digest,
    takenMs,
    store: storeWith([...entries, ...pauses], revision, takenMs),
    pausedSchedules: pausedSchedules.sort(),
    pausedTasks,
  };
}

function pausedScheduleIn(entry: KeyValue): ReturnType<typeof pausedInBackup> {
  const cursor = entry.key.startsWith(KEYS.schedules) ? decodeCursor(entry)?.value : undefined;
  return cursor && pausedInBackup(cursor);
}

function outlivesNodes({ key, leaseId }: KeyValue): boolean {
  return leaseId === '' && !NOT_RESTORED_PREFIXES.some((prefix) => key.startsWith(prefix));
}

function checkVersion(file: string, entry: KeyValue | undefined): void {
  const version = clusterVersionOf(entry?.value ?? null);
  if (version <= NEWEST_VERSION) return;
  throw new NodeSetupError(
    `${file} is a backup of cluster version ${version}, but this build supports only up to ${NEWEST_VERSION}; restore it with the build that the cluster ran`,
  );
}

function newEntry(key: string, value: KeyValue['value'], revision: number): KeyValue {
  return { key, value, createRevision: revision, modRevision: revision, version: 1, leaseId: '' };
}

/** Builds the store deterministically, so that all members that restore the same file get identical stores. */
function storeWith(present: readonly KeyValue[], revision: number, takenMs: number): Store {
  const restored = newEntry(KEYS.restored, { takenMs }, revision);
  const entries = [...present.filter(({ key }) => key !== KEYS.restored), restored];
  return storeOfImage({
    limits: defaultStoreLimits,
    revision,
    compactedRevision: revision,
    entries: entries.sort((left, right) => (left.key < right.key ? -1 : 1)),
    leases: [],
    // New lease ids must differ from the old cluster's. That cluster had at most one worker lease per revision.
    leasesGranted: revision,
    history: [{ revision, events: [{ kind: 'put', entry: restored }] }],
    past: [],
    clients: [],
  });
}
