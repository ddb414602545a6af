import { getOrInsert } from '../../../runtime/collections/lists.js';
import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import { DEFAULT_SCHEDULER_OPTIONS, isTerminal } from '../../../scheduler/index.js';
import { rootRunIdOf } from '../../../scheduler/model/index.js';
import type { Observer, Properties } from '../../../sim/index.js';
import { optionsOf } from '../drawn-options.js';
import { factOf } from '../facts.js';
import { withExemptions } from '../../exemptions.js';

type Section = NonNullable<Properties['always']>;

/**
 * These properties are exempt from the filtering in `whileHistoryKeeps`. They compare observed attempts with stored
 * counters, so they must see the attempts of every run, even one that reuses the id of a deleted run.
 */
const COUNT_RECREATED_RUNS: ReadonlySet<string> = new Set(['outcomes-count-once']);

/**
 * Wraps properties so that they ignore runs whose id was legitimately reused. With a retention shorter than the default
 * minute, the network can replay a submission after its run was deleted. The scheduler then creates a second run with
 * the same id, which would look like a run that ended twice. An id that is reused before the retention period is over
 * is still checked.
 */
export function whileHistoryKeeps(properties: Properties): Properties {
  const { always = {}, eventually = {} } = properties;
  return { ...properties, always: withoutRecreatedRuns(always), eventually: withoutRecreatedRuns(eventually) };
}

function withoutRecreatedRuns(properties: Section): Section {
  const changed = Object.entries(properties).map(([name, property]): [string, Section[string]] => [
    name,
    (setup, shared) => {
      const monitor = property(setup, shared);
      const { retentionMs, retentionLeastMs } = optionsOf(setup);
      const keptMs = Math.min(retentionMs, retentionLeastMs);
      if (keptMs >= DEFAULT_SCHEDULER_OPTIONS.retentionLeastMs || monitor.observe === undefined) return monitor;
      if (COUNT_RECREATED_RUNS.has(name)) return monitor;
      const recreated = shared.the(RecreatedRuns);
      return withExemptions((excuses) => ({
        ...monitor,
        observe: (record) =>
          excuses('recreated run', recreated.ageMsAtRecreation(record) >= keptMs)
            ? undefined
            : monitor.observe?.(record),
      }));
    },
  ]);
  return Object.fromEntries(changed);
}

interface RunLifetime {
  readonly sinceUs: number;
  endedRevision?: number;
  againAtAgeMs?: number;
}

/**
 * Detects that a run id is reused after the first run has ended. It records the age of the first run at that moment, as
 * the scheduler may have seen it with clock error. That age is later compared with the retention period.
 */
class RecreatedRuns implements Observer {
  readonly watches = ['cluster-time', 'execution-changed', 'task-accepted', 'attempt-claimed'];
  readonly #lifetimes = new Map<string, RunLifetime>();
  /** The minimum and maximum offset of cluster time from simulated time. */
  #aheadMs: readonly [number, number] = [Infinity, -Infinity];

  observe(record: ObservedRecord): void {
    const fact = factOf(record, 'cluster-time', 'execution-changed', 'task-accepted', 'attempt-claimed');
    if (fact === undefined) return;
    if (fact.type === 'cluster-time') {
      const aheadMs = fact.clusterMs - record.atUs / 1000;
      this.#aheadMs = [Math.min(this.#aheadMs[0], aheadMs), Math.max(this.#aheadMs[1], aheadMs)];
      return;
    }
    // Only ids of the form `<task>=<submission>` may be reused. A schedule tick never creates its run twice, and a
    // dedupe key is remembered after its run is deleted.
    if (!fact.executionId.includes('=')) return;
    const lifetime = getOrInsert(this.#lifetimes, fact.executionId, () => ({ sinceUs: record.atUs }));
    if (lifetime.endedRevision === undefined) {
      if (fact.type === 'execution-changed' && isTerminal(fact.state)) lifetime.endedRevision = fact.revision;
      return;
    }
    const isOfFirst =
      fact.type === 'execution-changed'
        ? fact.revision <= lifetime.endedRevision
        : 'isDuplicate' in fact && fact.isDuplicate;
    if (isOfFirst) return;
    const ageMs = (record.atUs - lifetime.sinceUs) / 1000 + Math.max(0, this.#aheadMs[1] - this.#aheadMs[0]);
    lifetime.againAtAgeMs = Math.max(lifetime.againAtAgeMs ?? 0, ageMs);
  }

  /**
   * If the observation's run was recreated, returns the age of the original run at that moment. Otherwise returns 0.
   */
  ageMsAtRecreation({ observation: { executionId } }: ObservedRecord): number {
    return (typeof executionId === 'string' ? this.#lifetimes.get(rootRunIdOf(executionId))?.againAtAgeMs : 0) ?? 0;
  }
}
