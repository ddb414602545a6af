import { plainSizeBytes } from '../../../protocols/store/index.js';
import type { SchedulerOptions } from '../../../scheduler/index.js';
import { runIn, KEYS } from '../../../scheduler/store/index.js';
import { isRememberedKey, isTerminal, type RunRecord } from '../../../scheduler/model/index.js';
import type { Lookout, Monitor, Setup } from '../../../sim/index.js';
import { collecting, watching } from '../../watching.js';
import { optionsOf } from '../drawn-options.js';
import { auditedRecords } from '../places.js';
import { ClusterTimeSeen } from '../progress.js';
import { getOrInsert } from '../../../runtime/collections/lists.js';

/**
 * How long an expired record may remain. It allows for two cleanup passes and for clock differences between members.
 */
const GRACE_MS = 8_000;
/**
 * The check tolerates some finished runs that are overdue for deletion. This is their maximum share of all finished
 * runs in the store.
 */
const SURPLUS = 1 / 4;

/** After a jump in cluster time, a run's timestamp makes it look older than it is. `ageMs` is at most its real age. */
type Finished = { readonly run: RunRecord; readonly ageMs: number };

/** If the history exceeds its count or size limit, the excess runs are removed once they are old enough. */
export function historyKeepsToItsBounds(setup: Setup): Monitor {
  const options = optionsOf(setup);
  const times = new Map<string, ClusterTimeSeen>();
  /** The simulated time at which each revision that ends a run was first seen. */
  const seenMs = new Map<number, number>();
  return {
    ...collecting(['cluster-time', 'execution-changed'], (seen, { node, atUs }) => {
      if (seen.type === 'cluster-time')
        getOrInsert(times, node, () => new ClusterTimeSeen()).observe(atUs, seen.clusterMs);
      else if (isTerminal(seen.state)) getOrInsert(seenMs, seen.revision, () => atUs / 1000);
    }),
    end(end) {
      const nowMs = Math.min(...end.core.flatMap((node) => times.get(node)?.at(end.simulatedMs) ?? []));
      if (nowMs === Infinity) return undefined;
      for (const node of end.core) {
        const history = [...auditedRecords(end, node).values()]
          .filter(({ key }) => key.startsWith(KEYS.doneRuns))
          .flatMap((entry): readonly Finished[] => {
            const run = runIn(entry)?.value;
            if (run === undefined || isRememberedKey(run)) return [];
            const elapsedMs = end.simulatedMs - (seenMs.get(entry.createRevision) ?? -Infinity);
            return [{ run, ageMs: Math.min(nowMs - run.finishedMs, elapsedMs) }];
          });
        const overdue = overdueIn(history, options);
        if (overdue > SURPLUS * history.length)
          return `${node}: ${overdue} of ${history.length} runs should have been removed`;
      }
      return undefined;
    },
  };
}

/** Counts the runs that were already eligible for removal `GRACE_MS` ago. */
function overdueIn(history: readonly Finished[], options: SchedulerOptions): number {
  const newestFirst = history
    .filter(({ ageMs }) => ageMs > GRACE_MS)
    .sort((a, b) => b.run.finishedMs - a.run.finishedMs);
  let [bytes, roomFromMs] = [0, Infinity];
  for (const [index, { run }] of newestFirst.entries()) {
    bytes += plainSizeBytes(run);
    if (index > 0 && (index >= options.retentionCount || bytes > options.retentionBytes)) break;
    roomFromMs = run.finishedMs;
  }
  const keptMs = GRACE_MS + options.retentionLeastMs;
  return newestFirst.filter(({ run, ageMs }) => run.finishedMs < roomFromMs && ageMs > keptMs).length;
}

/** A `sometimes` property. It is reached when the waiting runs no longer fit in the dispatcher's memory. */
export function backlogOutgrewMemory(setup: Setup): Lookout {
  const { dueInMemory } = optionsOf(setup);
  const waiting = new Map<string, Set<string>>();
  return watching(['execution-changed'], ({ executionId, state }, { node }) => {
    const seen = getOrInsert(waiting, node, () => new Set());
    if (state === 'PENDING') seen.add(executionId);
    else seen.delete(executionId);
    return seen.size > 2 * dueInMemory;
  });
}
