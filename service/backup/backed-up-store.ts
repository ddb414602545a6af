import { clusterVersionOf, CLUSTER_VERSION_KEY, type KeyValue } from '../../protocols/coordinator/index.js';
import { ELECTION_PREFIX } from '../../protocols/raft/coordinator/elections.js';
import { defaultStoreLimits, storeOfImage, type Store } from '../../protocols/store/index.js';
import { NodeSetupError } from '../../runtime/node/index.js';
import { KEYS, pausedInBackup } from '../../scheduler/store/index.js';
import { decodeCursor, NEWEST_VERSION } from '../../scheduler/model/index.js';
import { readBackupFile } from './backup-file.js';
import type { BackupRecord } from './take-backup.js';

/** The contents of a backup, as the initial store of a new cluster. */
export type BackedUpStore = {
  /** The SHA-256 that identifies the backup. */
  readonly digest: string;
  readonly takenMs: number;
  readonly store: Store;
  /** The ids of the schedules that the restore has paused. */
  readonly paused: readonly string[];
};

export type RestoreOptions = { readonly pauseSchedules?: boolean | undefined };

/** Fencing tokens are store revisions. A restore skips this many revisions, so new tokens are higher than old ones. */
const REVISIONS_SKIPPED = 1_000_000_000;

/** Keys that belong to the old cluster's nodes and are not restored. Keys with a lease are dropped too. */
const NOT_RESTORED_PREFIXES = Object.freeze([ELECTION_PREFIX, KEYS.clocks, KEYS.understoodVersions, KEYS.shortLeases]);

/** Throws NodeSetupError if the file is damaged, is not a backup, or needs a newer build. */
export function readBackup(file: string, { pauseSchedules = false }: RestoreOptions = {}): BackedUpStore {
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
  const paused: string[] = [];
  const entries = present.map((entry) => {
    const cursor = pauseSchedules ? pausedScheduleIn(entry) : undefined;
    if (cursor === undefined) return entry;
    paused.push(cursor.task.id);
    return { ...entry, value: cursor };
  });
  return {
    digest,
    takenMs,
    store: storeWith(entries, endRevision + REVISIONS_SKIPPED, takenMs),
    paused: paused.sort(),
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

/** Builds the store deterministically, so that all members that restore the same file get identical stores. */
function storeWith(present: readonly KeyValue[], revision: number, takenMs: number): Store {
  const restored: KeyValue = {
    key: KEYS.restored,
    value: { takenMs },
    createRevision: revision,
    modRevision: revision,
    version: 1,
    leaseId: '',
  };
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
