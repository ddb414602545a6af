import type { Compare, KeyValue, Operation } from '../../protocols/coordinator/index.js';
import { endedRunsIn } from '../store/ended-runs.js';
import { doneKey, openKey } from '../store/keys.js';
import { isAbsent } from '../store/operations.js';
import { isToBeRemembered } from './remembered-key.js';
import { deleteJournalAndInbox } from '../store/journal.js';

/**
 * Builds the operation that deletes an entry of the index of finished runs, and the runs that it lists. `leavesRuns` is
 * true if some of them need a dedupe marker. Those runs stay for the scan of `done/`, which writes the markers. Without
 * `needsMarkers`, all runs are deleted.
 */
export function removalOfListed(
  entry: KeyValue,
  needsMarkers: boolean,
): { readonly removal: Operation; readonly leavesRuns: boolean } {
  const listed = endedRunsIn(entry);
  const runs = listed.filter(({ executionId }) => !needsMarkers || !isToBeRemembered(executionId));
  const keys = runs.map(({ executionId }) => doneKey(executionId));
  const durableIds = runs.flatMap(({ executionId, isDurable }) => (isDurable ? executionId : []));
  // The scan may have deleted a listed run already, and a newer run may have taken its id.
  const compare = keys.map((key): Compare => ({
    key,
    target: 'create',
    operator: '<',
    operand: entry.modRevision + 1,
  }));
  // Such a run may still be open, and must keep its journal.
  for (const executionId of durableIds) compare.push(isAbsent(openKey(executionId)));
  const unlist: Operation = { kind: 'delete', key: entry.key };
  const then = [
    unlist,
    ...keys.map((key): Operation => ({ kind: 'delete', key })),
    ...durableIds.map(deleteJournalAndInbox),
  ];
  return { removal: { kind: 'txn', compare, then, else: [unlist] }, leavesRuns: keys.length < listed.length };
}
