import type { KeyValue } from '../../protocols/coordinator/index.js';
import { entriesOf } from '../../protocols/recipes/client/mirror.js';
import type { AuditorState } from '../../scheduler/schedules/index.js';
import {
  doneKey,
  holdIn,
  isPlace,
  KEYS,
  keys,
  lastPartOf,
  mergedEntries,
  openKey,
  placeIn,
} from '../../scheduler/store/index.js';
import type { EndOfRun } from '../../sim/index.js';
import { checkedOnHealedNodes } from '../watching.js';

const AUDITOR = 'auditor';
const MIRROR = 'all';

/**
 * Checks the store's index of unfinished runs. The record of a run is moved to a new key when the run is queued or
 * assigned. An index entry holds the current key. The record and the index entry must both exist and have the same
 * revision. This shows that they were written atomically. The check reads each node's final snapshot of the store.
 */
export const runsHaveOnePlace = checkedOnHealedNodes((node, end) => {
  const violation = findMisplaced(auditedRecords(end, node));
  return violation && `${node}: ${violation}`;
});

/** Returns the final copy of the store held by a node's auditor. The map is empty if the node has no auditor. */
export function auditedRecords({ state }: EndOfRun, node: string): ReadonlyMap<string, KeyValue> {
  const auditor = state(node, AUDITOR) as AuditorState | undefined;
  return auditor === undefined ? new Map() : entriesOf(auditor.store, MIRROR);
}

export function findMisplaced(entries: ReadonlyMap<string, KeyValue>): string | undefined {
  const updates = [...entries.values()].filter(({ key }) => keys.isUpdateKey(key));
  const stale = updates.find(({ key, modRevision }) => {
    const record = entries.get(keys.runKey(keys.workflowIdOf(key)));
    return record === undefined || record.modRevision >= modRevision;
  });
  if (stale !== undefined) return `${stale.key} has outlived the record that it updates`;
  for (const entry of mergedEntries([...entries.values()])) {
    const { key, value, modRevision } = entry;
    if (holdIn(entry) !== undefined) {
      if (!entries.has(doneKey(lastPartOf(key)))) return `${key} is a hold for a run that has not ended`;
    } else if (isPlace(key)) {
      const indexEntry = entries.get(openKey(lastPartOf(key)));
      if (indexEntry === undefined || placeIn(indexEntry) !== key) return `no index entry points to ${key}`;
      if (indexEntry.modRevision !== modRevision)
        return `${key} has revision ${modRevision}, but its index entry has revision ${indexEntry.modRevision}`;
    } else if (key.startsWith(KEYS.openRuns)) {
      const place = placeIn({ key, value });
      if (place !== undefined && !entries.has(place)) return `${key} points to ${place}, which does not exist`;
    }
  }
  return undefined;
}
