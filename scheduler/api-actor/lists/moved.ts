import type { KeyValue, Operation, OperationResult } from '../../../protocols/coordinator/index.js';
import { nextPageSize } from '../../../protocols/recipes/client/page-size.js';
import { plainSizeBytes } from '../../../protocols/store/index.js';
import { isIn } from '../../model/namespaces/names.js';
import { findRun, LOOKUPS_PER_BATCH, LOOKUPS_MAX, lookupOperations } from '../../store/find-run.js';
import { KEYS, lastPartOf, runKey, workflowIdOf } from '../../store/keys.js';
import type { Reading } from '../../store/pages.js';
import { rootRunIdOf } from '../../model/run/ids.js';
import { placeIn } from '../../store/places.js';
import type { RunRecord } from '../../model/run/records.js';
import { idsOf, isSinceFirstPage, type PartialList } from './partial-list.js';
import { isWaitingPlace } from './shortcuts.js';

/*
 * Each page is read at a different revision, so the scan can miss a run. For example, the run may move from its worker
 * back to a queue that the scan has passed. The run's index entry maps its id to its current key, so the scan can still
 * find it. Reading all pages at one revision is not an option: under load, the embedded store may compact that revision
 * too early.
 */

/** The scan missed this open run. `place` is its last known store key. */
export type Moved = { readonly executionId: string; readonly place: string; readonly triesLeft: number };

const OPERATIONS_PER_RUN = lookupOperations('', '').length;
/** Maximum number of small runs per lookup. A store request allows at most 128 operations. */
const SMALL_RUNS_PER_READ = 40;

/**
 * Finds the runs whose store key has changed since the scan started. It ignores runs created since then, because
 * otherwise the scan might never finish.
 */
export function movedAmong(partial: PartialList, indexEntries: readonly KeyValue[]): readonly Moved[] {
  const { state, task, namespace } = partial.query;
  const met = idsOf(partial.open);
  return indexEntries.flatMap((indexEntry) => {
    if (isSinceFirstPage(partial, indexEntry.createRevision) || !isSinceFirstPage(partial, indexEntry.modRevision))
      return [];
    const [executionId, place] = [lastPartOf(indexEntry.key), placeIn(indexEntry)];
    if (place === undefined || met.has(executionId) || !isIn(namespace, executionId)) return [];
    const isOfOtherTask = task !== undefined && rootRunIdOf(executionId) !== executionId;
    const isInOtherState = state === 'PENDING' && !isWaitingPlace(place);
    return isOfOtherTask || isInOtherState ? [] : [{ executionId, place, triesLeft: LOOKUPS_MAX }];
  });
}

/** The running workflow at the end of a page, if its updates may continue on the next page. */
export function cutWorkflow(page: readonly KeyValue[], rest: Reading | undefined): Moved | undefined {
  const lastKey = page.at(-1)?.key;
  if (lastKey === undefined || rest?.prefixes[0] !== KEYS.runs || rest.after !== lastKey) return undefined;
  const executionId = workflowIdOf(lastKey);
  return { executionId, place: runKey(executionId), triesLeft: LOOKUPS_MAX };
}

/** Builds the store reads for the next batch of `moved`. The batch is smaller if the records so far were large. */
export function readMoved({ open }: PartialList, moved: readonly Moved[]): readonly Operation[] {
  const weightsBytes = open.map((run) => plainSizeBytes(run));
  const fitting = open.length === 0 ? 0 : nextPageSize(SMALL_RUNS_PER_READ, 1, Math.max(...weightsBytes));
  const count = Math.max(LOOKUPS_PER_BATCH, Math.min(fitting, SMALL_RUNS_PER_READ));
  return moved.slice(0, count).flatMap(({ executionId, place }) => lookupOperations(executionId, place));
}

/**
 * Handles the results of `readMoved`. If a run has moved again, it is looked up again. If it has finished, it will
 * appear on a later page.
 */
export function movedResults(
  moved: readonly Moved[],
  results: readonly OperationResult[],
): { readonly found: readonly RunRecord[]; readonly left: readonly Moved[] } {
  const asked = moved.slice(0, results.length / OPERATIONS_PER_RUN);
  const found: RunRecord[] = [];
  const again: Moved[] = [];
  for (const [n, { executionId, triesLeft }] of asked.entries()) {
    const reads = results.slice(n * OPERATIONS_PER_RUN, (n + 1) * OPERATIONS_PER_RUN);
    const { execution, done, movedTo } = findRun(reads);
    if (movedTo !== undefined) again.push({ executionId, place: movedTo, triesLeft: triesLeft - 1 });
    else if (execution !== undefined && done === undefined) found.push(execution);
  }
  return { found, left: [...again, ...moved.slice(asked.length)] };
}
