import type { Operation } from '../../protocols/coordinator/index.js';
import type { RunningNode } from '../../runtime/node/index.js';
import { wallClockMs } from '../../runtime/node/real-time.js';
import { dueMsOf, endOfQueue, keys, KEYS, queueOf, WAITING_PLACES } from '../../scheduler/store/index.js';
import { countIn, countKeys, readCoordinator } from '../client/node-queries.js';

const PAGE_KEYS = 250;
/** With more queues than fit in this many pages, all runs in the remaining queues count as due. */
const PAGES_MAX = 100;

/**
 * Counts the runs that are due but have not started, without delayed runs and sleeping durable runs.
 * Reads only keys. Short queues are counted from the pages, and the store counts the rest of a long one. Undefined if
 * the coordinator does not respond or does not support counting.
 */
export async function countDueRuns(node: RunningNode): Promise<number | undefined> {
  const nowMs = wallClockMs();
  let due = 0;
  for (const prefix of WAITING_PLACES) {
    let from: string = prefix;
    for (let pagesLeft = PAGES_MAX; pagesLeft > 0; pagesLeft--) {
      const [page] = await readCoordinator(node, [{ kind: 'range', prefix, from, limit: PAGE_KEYS, keysOnly: true }]);
      if (page?.kind !== 'range') return undefined;
      due += page.found.filter(({ key }) => dueMsOf(key) <= nowMs).length;
      if (!page.more) break;
      const { key } = page.found.at(-1)!;
      from = endOfQueue(queueOf(key));
      const counting = { kind: 'range', prefix, limit: 0, countOnly: true } as const;
      const counts: Operation[] = pagesLeft === 1 ? [{ ...counting, from }] : [];
      const end = queueOf(key) + keys.inKey(Math.floor(nowMs) + 1);
      if (key < end) counts.push({ ...counting, from: `${key}\0`, end });
      const results = counts.length === 0 ? [] : await readCoordinator(node, counts);
      if (results.length < counts.length) return undefined;
      for (const result of results) due += countIn(result) ?? 0;
    }
  }
  return due;
}

type QueueLengths = {
  /** Runs that are delayed or waiting for a worker. */
  readonly waiting: number;
  /** Runs that are assigned to a worker. */
  readonly given: number;
};

/** Counts the cluster's unfinished runs. Undefined if the coordinator does not respond or does not support counting. */
export async function readQueueLengths(node: RunningNode): Promise<QueueLengths | undefined> {
  const counts = [countKeys(KEYS.due), countKeys(KEYS.queued), countKeys(KEYS.work)];
  const [due, queued, given] = (await readCoordinator(node, counts)).map(countIn);
  const isWhole = due !== undefined && queued !== undefined && given !== undefined;
  return isWhole ? { waiting: due + queued, given } : undefined;
}
