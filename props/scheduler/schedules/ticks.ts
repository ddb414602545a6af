import type { Monitor } from '../../../sim/properties/property.js';
import type { Setup, WorkItem } from '../../../sim/setup.js';
import type { ExecutionChanged, TaskDefinition, TickRecorded } from '../../../scheduler/index.js';
import { submittedRunId } from '../../../scheduler/model/index.js';
import { watching } from '../../watching.js';
import { endOf, tasksOf } from '../workloads/workload.js';
import { isStep } from '../workflows/workflows.js';
import { withExemptions } from '../../exemptions.js';

function keyOf({ taskId, nominalMs, generation }: Pick<TickRecorded, 'taskId' | 'nominalMs' | 'generation'>): string {
  return `${taskId}/${nominalMs}/${generation}`;
}

/** A tick has exactly one outcome. It is written once, and all nodes see the same record. */
export function tickHasOneOutcome(): Monitor {
  const ticks = new Map<string, TickRecorded>();
  return watching(['tick-recorded'], (fact) => {
    const key = keyOf(fact);
    if (fact.version !== 1) return `tick ${key} was written ${fact.version} times`;
    const first = ticks.get(key);
    ticks.set(key, first ?? fact);
    if (first === undefined || (first.outcome === fact.outcome && first.revision === fact.revision)) return undefined;
    return `tick ${key} is ${first.outcome} at revision ${first.revision} and ${fact.outcome} at ${fact.revision}`;
  });
}

/**
 * A schedule's record has a cursor, which shows how far its ticks have been processed. The store must contain a record
 * for every tick up to the cursor. The auditor actor emits `tick-unaccounted` for each missing tick.
 */
export function ticksAccounted(): Monitor {
  return watching(
    ['tick-unaccounted'],
    (fact, { node }) => `tick ${keyOf(fact)} is missing from the ledger on ${node}`,
  );
}

/**
 * The gossip variant of `ticksAccounted`. Tick records may replicate late, so only each node's last audit is checked. A
 * node is excused if it had no way to receive a tick. That happens if the node stays down or partitioned, or if all
 * nodes with the tick do.
 */
export function ticksAccountedAtLast(): Monitor {
  const lastAudits = new Map<
    string,
    { readonly node: string; readonly taskId: string; readonly unaccounted: number; readonly startCount: number }
  >();
  const startCounts = new Map<string, number>();
  const missed = new Map<string, Set<string>>();
  const holders = new Map<string, Set<string>>();
  const add = (sets: Map<string, Set<string>>, key: string, item: string): void =>
    void sets.set(key, (sets.get(key) ?? new Set<string>()).add(item));
  return withExemptions((excuses) => ({
    ...watching(['node-started', 'ticks-audited', 'tick-unaccounted', 'tick-recorded'], (fact, { node }) => {
      const startCount = startCounts.get(node) ?? 0;
      if (fact.type === 'node-started') return void startCounts.set(node, startCount + 1);
      const place = `${node} ${fact.taskId}`;
      if (fact.type === 'tick-recorded') add(holders, keyOf(fact), node);
      else if (fact.type === 'tick-unaccounted') {
        for (const key of [place, `${place} ${startCount}`]) add(missed, key, keyOf(fact));
      } else lastAudits.set(place, { ...fact, node, startCount });
      return undefined;
    }),
    end({ core }) {
      for (const [place, { node, taskId, unaccounted, startCount }] of lastAudits) {
        const isOutOfReach = (tick: string): boolean =>
          holders.has(tick) && !(core.includes(node) && core.some((other) => holders.get(tick)?.has(other)));
        // Excuse the ticks that this node had no way of receiving. `unaccounted` restarts at zero when the node
        // restarts, so consider only the ticks that were reported missing since then.
        const missedTicks = [...(missed.get(`${place} ${startCount}`) ?? [])];
        const isLost = [...(missed.get(place) ?? [])].some((tick) => !holders.has(tick));
        const excusedCount = isLost ? 0 : missedTicks.filter(isOutOfReach).length;
        excuses('ticks out of reach', excusedCount > 0);
        if (unaccounted > excusedCount) {
          return `${unaccounted} ticks of ${taskId} are missing from the ledger on ${node}`;
        }
      }
      return undefined;
    },
  }));
}

/** Every stored tick matches its schedule's cron expression. */
export function ticksKnown(): Monitor {
  return watching(
    ['tick-unknown'],
    (fact, { node }) => `${node} found tick ${keyOf(fact)}, which does not match its schedule`,
  );
}

/** A tick was definitely missed if its grace period ended this long ago. */
const MISSED_MS = 1_000;

/**
 * With `misfire: run-all`, the overlap policy never skips a missed tick. The tick waits for the previous run to end
 * instead. A tick counts as missed if it was due before the current planner took over.
 */
export function missedTicksRun(setup: Setup): Monitor {
  const tasks = tasksOf(setup);
  const epochsMs = new Map<string, number>();
  const leaderships = new Map<number, { readonly node: string; sinceMs: number }>();
  return watching(['cluster-time', 'planner-active', 'tick-recorded'], (fact, { node, atUs }) => {
    if (fact.type === 'cluster-time') {
      epochsMs.set(node, fact.clusterMs - atUs / 1000);
      for (const leadership of leaderships.values()) {
        if (leadership.node === node) leadership.sinceMs = Math.min(leadership.sinceMs, fact.clusterMs);
      }
      return undefined;
    }
    if (fact.type === 'planner-active') {
      const epochMs = epochsMs.get(node);
      if (epochMs !== undefined) leaderships.set(fact.token, { node, sinceMs: epochMs + atUs / 1000 });
      return undefined;
    }
    const schedule = tasks.get(fact.taskId)?.schedule;
    if (schedule?.kind !== 'cron' || schedule.misfire !== 'run-all' || fact.outcome !== 'skipped-overlap')
      return undefined;
    const { misfireGraceMs, jitterMs = 0 } = schedule;
    const missedMs = (leaderships.get(fact.plannerToken)?.sinceMs ?? 0) - jitterMs - misfireGraceMs - MISSED_MS;
    return fact.nominalMs < missedMs
      ? `missed tick ${keyOf(fact)} was skipped although the misfire policy is run-all`
      : undefined;
  });
}

/** Every stored tick with the outcome `ran` created a run, and every scheduled run has such a tick. */
export function ticksMakeRuns(): Monitor {
  const ran = new Map<string, TickRecorded>();
  const made = new Map<string, ExecutionChanged>();
  return {
    ...watching(['tick-recorded', 'execution-changed'], (fact) => {
      if (fact.type === 'execution-changed') {
        if (fact.nominalMs > 0 && !isStep(fact.executionId)) made.set(fact.executionId, fact);
      } else if (fact.outcome === 'ran') ran.set(fact.executionId, fact);
      return undefined;
    }),
    end() {
      for (const [runId, tick] of ran) {
        if (!made.has(runId)) return `tick ${keyOf(tick)} is recorded as run, but run ${runId} does not exist`;
      }
      for (const runId of made.keys()) {
        if (!ran.has(runId)) return `run ${runId} comes from a tick that is not recorded as run`;
      }
      return undefined;
    },
  };
}

/**
 * A one-off task under the id of a schedule is accepted only once that schedule is removed. Checks that the schedule
 * creates no run at a later store revision, unless it is registered again.
 */
export function endedSchedulesRest(setup: Setup): Monitor {
  const ends = new Set(setup.workload.flatMap(({ message }) => endIn(message)));
  const endedAt = new Map<string, number>();
  const generations = new Map<string, { readonly taskId: string; since: number; lastRan: number }>();
  return {
    ...watching(['execution-changed', 'schedule-changed', 'tick-recorded'], (fact) => {
      const { taskId, revision, generation } = fact;
      if (fact.type === 'execution-changed') {
        if (ends.has(fact.executionId)) endedAt.set(taskId, Math.min(endedAt.get(taskId) ?? Infinity, revision));
        return undefined;
      }
      const key = `${taskId}/${generation}`;
      const known = generations.get(key) ?? { taskId, since: Infinity, lastRan: 0 };
      generations.set(key, known);
      if (fact.type === 'schedule-changed') known.since = Math.min(known.since, revision);
      else if (fact.outcome === 'ran') known.lastRan = Math.max(known.lastRan, revision);
      return undefined;
    }),
    end() {
      for (const [key, { taskId, since, lastRan }] of generations) {
        const endRevision = endedAt.get(taskId) ?? Infinity;
        if (since < endRevision && lastRan > endRevision) return `schedule ${key} ran after it had ended`;
      }
      return undefined;
    },
  };
}

/** If the message is a submission that ends a schedule, returns the id of the resulting run. */
function endIn(message: WorkItem['message']): readonly string[] {
  const { submissionId, task } = message as { readonly submissionId?: string; readonly task?: TaskDefinition };
  return task !== undefined && submissionId === endOf(task.id) ? [submittedRunId(task.id, submissionId)] : [];
}
