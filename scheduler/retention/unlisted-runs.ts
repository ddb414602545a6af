import type { KeyValue, Operation } from '../../protocols/coordinator/index.js';
import { isFilled } from '../../protocols/recipes/client/mirror.js';
import type { Execution } from '../model/execution/records.js';
import { endedRunOf, endedRunsIn, isNeededForUndo, lineOf } from '../store/ended-runs.js';
import { endedKey } from '../store/keys.js';
import { isAbsent, put } from '../store/operations.js';
import { ifUnchanged } from './other-records.js';
import { isRememberedKey } from './remembered-key.js';
import { INDEX_BYTES_PER_BYTE } from './selection.js';
import { INDEX_MIRROR, type IndexSnapshot, type RetentionState } from './state.js';

/*
 * Only listed runs give way to new work, and a run that ended before cluster version 12 is not listed. A scan therefore
 * adds such runs to the index when they may take more than this share of the store's capacity.
 */
const UNLISTED_SHARE = 1 / 4;

export function isMuchUnlisted({ store, trim }: RetentionState): boolean {
  if (store.usage === null || !isFilled(store, INDEX_MIRROR)) return false;
  return store.usage.bytes - trim.runs.bytes / INDEX_BYTES_PER_BYTE > UNLISTED_SHARE * store.usage.maxBytes;
}

export function snapshotIndex({ store, trim }: RetentionState): IndexSnapshot {
  const runs = [...trim.runs.entries.values()].flatMap(({ entry }) => endedRunsIn(entry));
  const { revision } = store.mirrors.get(INDEX_MIRROR)!;
  return { revision, ids: new Set(runs.map(({ executionId }) => executionId)) };
}

/** Returns an operation that adds a run to the index, if the run is missing there and may give way. */
export function listingOf(
  { trim }: RetentionState,
  { revision, ids }: IndexSnapshot,
  record: KeyValue,
  run: Execution,
): Operation | undefined {
  if (record.createRevision > revision || ids.has(run.executionId)) return undefined;
  if (isRememberedKey(run) || isNeededForUndo(run)) return undefined;
  const key = endedKey(run.finishedMs, run.executionId);
  if (trim.runs.entries.has(key)) return undefined;
  trim.runs.endRevisions.set(key, record.modRevision);
  return ifUnchanged(record, [put(key, lineOf(endedRunOf(run)))], [isAbsent(key)]);
}
