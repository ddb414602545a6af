import type { KeyValue } from '../../../protocols/coordinator/index.js';
import { FIRST_PAGE } from '../../../protocols/recipes/client/page-size.js';
import { isRememberedKey } from '../../model/run/run.js';
import { isIn, qualified } from '../../model/namespaces/names.js';
import { dedupedRunId, submittedRunId, tickRunId } from '../../model/run/ids.js';
import {
  doneKey,
  dueKey,
  dueMsOf,
  endOfQueue,
  KEYS,
  lastPartOf,
  openKey,
  queuedKey,
  queueOf,
  scheduleKey,
  waitsUntilMs,
} from '../../store/keys.js';
import { skipPrefix, type Reading } from '../../store/pages.js';
import type { ListQuery, PlaceInList } from '../../requests/messages.js';
import { runsIn, type PartialList } from './partial-list.js';
import { comparePlaces, placeInList } from '../../requests/list-order.js';

/* Chooses the key ranges to scan for a list request. */

/**
 * The store may receive a run's result this long after the run ended. So results are not stored in order of end time.
 */
const LATE_REPORT_MS = 10_000;

/**
 * Returns the key prefixes to scan for a list request. A run's record moves between prefixes: waiting, running,
 * finished. The scan follows the same order. It visits the `ids` prefix twice. The first visit finds runs in clusters
 * without a dispatcher. The second finds runs that were requeued during the scan (see `moved.ts`). The second visit can
 * be slow, so it is omitted for workflow-only lists and when `before` is set.
 */
export function prefixesOf(query: ListQuery): readonly string[] {
  const { task, state, before, workflows, namespace = '' } = query;
  const others = (...keys: readonly string[]): readonly string[] => (workflows === true ? [] : keys);
  const ids = others(...idPrefixesOf(query).map(openKey));
  const waiting = [...others(...(namespace === '' ? [KEYS.due] : []), KEYS.queued), KEYS.dueRuns];
  const running = [...others(KEYS.work), KEYS.runs];
  const done = idPrefixesOf(query).map(doneKey);
  if (state === 'RUNNING') return [...ids, ...running];
  if (state === 'PENDING') return [...ids, ...waiting, ...(before === undefined ? ids : [])];
  if (state !== undefined || before !== undefined) return done;
  return [...ids, ...waiting, ...running, ...ids, ...done, ...others(scheduleKey(task ?? qualified(namespace, '')))];
}

/** Returns the prefixes shared by all run ids of the requested task or namespace, and by no other ids. */
export function idPrefixesOf({ task, namespace = '' }: ListQuery): readonly string[] {
  if (task === undefined) return [qualified(namespace, '')];
  const ofTicks = tickRunId(task, 0, 0).slice(0, -'0.0'.length);
  return [submittedRunId(task, ''), ofTicks, dedupedRunId(task, '')];
}

/** Returns where the scan continues after a page: at `next` or later. Returns undefined if the scan is finished. */
export function readingAfter(
  partial: PartialList,
  reading: Reading,
  entries: readonly KeyValue[],
  next: Reading | undefined,
): Reading | undefined {
  const { query, open } = partial;
  const last = entries.at(-1);
  const hasMore = last !== undefined && next?.prefixes.length === reading.prefixes.length;
  if (!hasMore || isEnough(partial, reading, entries)) return nextPrefix(query, reading);
  if (reading.prefixes[0] !== KEYS.queued) return next;
  // All runs in a queue belong to the same namespace, so the whole queue can be skipped.
  if (!isIn(query.namespace, lastPartOf(last.key))) return { ...next, after: endOfQueue(queueOf(last.key)) };
  return skipWithinQueue(next, last.key, query.before, open[query.limit]?.notBeforeMs ?? Infinity);
}

/** Continues the scan at the next key prefix. The page size is reset, because the records there may be much larger. */
export function nextPrefix({ before }: ListQuery, reading: Reading): Reading | undefined {
  const next = skipPrefix({ ...reading, size: Math.min(reading.size, FIRST_PAGE) });
  if (before === undefined || next?.prefixes[0] !== KEYS.due) return next;
  return { ...next, after: dueKey(before.atMs, before.executionId) };
}

/** True if the remaining keys under this prefix would all sort after the last requested result. */
function isEnough(partial: PartialList, reading: Reading, entries: readonly KeyValue[]): boolean {
  const { query, open, done, schedules } = partial;
  const [prefix = ''] = reading.prefixes;
  const last = entries.at(-1);
  if (prefix === KEYS.due || prefix === KEYS.dueRuns) {
    const tooLate = open[query.limit];
    if (tooLate === undefined || last === undefined) return false;
    const reached = { atMs: waitsUntilMs(last.key), executionId: lastPartOf(last.key) };
    return comparePlaces('PENDING', reached, placeInList(tooLate)) >= 0;
  }
  if (prefix.startsWith(KEYS.schedules)) return schedules.length === query.limit;
  if (!prefix.startsWith(KEYS.doneRuns) || reading.isWhole || last === undefined) return false;
  const ended = runsIn(entries);
  // The remaining records belong to deleted runs, and exist only for deduplication.
  if (ended.every(isRememberedKey)) return true;
  const first = done[query.limit];
  return first !== undefined && (ended.at(-1)?.finishedMs ?? 0) < first.finishedMs - LATE_REPORT_MS;
}

/**
 * Skips the parts of a long queue that cannot appear in the list. Queues are sorted by due time. So the scan can skip
 * everything before the `before` cursor, and everything due after `latestMs`. `lastKey` is the last key that was read.
 */
function skipWithinQueue(
  reading: Reading,
  lastKey: string,
  before: PlaceInList | undefined,
  latestMs: number,
): Reading {
  const queue = queueOf(lastKey);
  const dueMs = dueMsOf(lastKey);
  if (dueMs > latestMs) return { ...reading, after: endOfQueue(queue) };
  const isEarlier = before !== undefined && dueMs < before.atMs;
  return isEarlier ? { ...reading, after: queuedKey(queue, before.atMs, before.executionId) } : reading;
}
