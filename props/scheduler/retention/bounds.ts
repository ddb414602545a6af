import { plainSizeBytes } from '../../../protocols/store/index.js';
import type { SchedulerOptions } from '../../../scheduler/index.js';
import { isRememberedKey } from '../../../scheduler/retention/index.js';
import { runIn, KEYS } from '../../../scheduler/store/index.js';
import type { RunRecord } from '../../../scheduler/model/index.js';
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

/** If the history exceeds its count or size limit, the excess runs are removed once they are old enough. */
export function historyKeepsToItsBounds(setup: Setup): Monitor {
  const options = optionsOf(setup);
  const times = new Map<string, ClusterTimeSeen>();
  return {
    ...collecting(['cluster-time'], ({ clusterMs }, { node, atUs }) => {
      getOrInsert(times, node, () => new ClusterTimeSeen()).observe(atUs, clusterMs);
    }),
    end(end) {
      const nowMs = Math.min(...end.core.flatMap((node) => times.get(node)?.at(end.simulatedMs) ?? []));
      if (nowMs === Infinity) return undefined;
      for (const node of end.core) {
        const history = [...auditedRecords(end, node).values()]
          .flatMap((entry) => (entry.key.startsWith(KEYS.doneRuns) ? (runIn(entry)?.value ?? []) : []))
          .filter((run) => !isRememberedKey(run));
        const overdue = overdueIn(history, options, nowMs);
        if (overdue > SURPLUS * history.length)
          return `${node}: ${overdue} of ${history.length} runs should have been removed`;
      }
      return undefined;
    },
  };
}

/** Counts the runs that were already eligible for removal `GRACE_MS` ago. */
function overdueIn(history: readonly RunRecord[], options: SchedulerOptions, nowMs: number): number {
  const thenMs = nowMs - GRACE_MS;
  const newestFirst = history
    .filter(({ finishedMs }) => finishedMs < thenMs)
    .sort((a, b) => b.finishedMs - a.finishedMs);
  let [bytes, roomFromMs] = [0, Infinity];
  for (const [index, run] of newestFirst.entries()) {
    bytes += plainSizeBytes(run);
    if (index > 0 && (index >= options.retentionCount || bytes > options.retentionBytes)) break;
    roomFromMs = run.finishedMs;
  }
  const keptFromMs = Math.min(roomFromMs, thenMs - options.retentionLeastMs);
  return newestFirst.filter(({ finishedMs }) => finishedMs < keptFromMs).length;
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
