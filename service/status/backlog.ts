import type { RunningNode } from '../../runtime/node/index.js';
import { dueMsOf, endOfQueue, KEYS, opaqueRunIn, queueOf } from '../../scheduler/store/index.js';
import { readCoordinator } from '../client/node-queries.js';
import { gossipCapacity } from './watch-capacity.js';

const PAGE_KEYS = 100;
/** Every order key and fairness key has a queue, so there can be too many to read. The age is then a lower bound. */
const PAGES_MAX = 100;

/** How long the oldest due run has been waiting, or 0 if none is. Undefined if the store does not respond. */
export async function readBacklogAgeMs(node: RunningNode): Promise<number | undefined> {
  const nowMs = Date.now();
  const dueTimes = await (gossipCapacity(node) === undefined ? readQueueHeads(node) : readUnclaimed(node));
  return dueTimes?.reduce((ageMs, dueMs) => (nowMs - dueMs > ageMs ? nowMs - dueMs : ageMs), 0);
}

async function readQueueHeads(node: RunningNode): Promise<readonly number[] | undefined> {
  const dueTimes: number[] = [];
  for (const prefix of [KEYS.due, KEYS.dueRuns, KEYS.queued]) {
    let from: string = prefix;
    for (let pages = 0; pages < PAGES_MAX; pages++) {
      const [page] = await readCoordinator(node, [{ kind: 'range', prefix, from, limit: PAGE_KEYS, keysOnly: true }]);
      if (page?.kind !== 'range') return undefined;
      dueTimes.push(...page.found.map(({ key }) => dueMsOf(key)));
      if (!page.more) break;
      from = endOfQueue(queueOf(page.found.at(-1)!.key));
    }
  }
  return dueTimes;
}

/** Gossip has no queues, and few enough runs to read them all. */
async function readUnclaimed(node: RunningNode): Promise<readonly number[] | undefined> {
  const [open] = await readCoordinator(node, [{ kind: 'range', prefix: KEYS.openRuns, limit: 0 }]);
  if (open?.kind !== 'range') return undefined;
  return open.found.flatMap((entry) => {
    const run = opaqueRunIn(entry)?.value;
    return run?.claim === null ? run.notBeforeMs : [];
  });
}
