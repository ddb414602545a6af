import { isTerminal, type ExecutionChanged } from '../../../scheduler/index.js';
import { isUndoId, OVERDUE_GRACE_MS, rootRunIdOf, taskIdOf } from '../../../scheduler/model/index.js';
import type { Lookout, Monitor, Properties } from '../../../sim/properties/property.js';
import type { Setup } from '../../../sim/setup.js';
import { collecting, watching } from '../../watching.js';
import { ancestryOf, type Ancestor } from './ancestry.js';
import { DUE_BEFORE_END_MS } from '../progress.js';
import { tasksOf } from '../workloads/workload.js';
import { getOrInsert } from '../../../runtime/collections/lists.js';

/** Adds properties about sub-workflows, shards and broadcasts. */
export function withNestingProperties({ always, eventually, sometimes }: Properties): Properties {
  return {
    always: {
      ...always,
      'children-keep-their-deadline': childrenKeepTheirDeadline,
      'compensations-are-not-cut-short': compensationsAreNotCutShort,
      'all-shards-run': allShardsRun,
      'broadcasts-reach-workers-once': broadcastsReachWorkersOnce,
    },
    eventually: { ...eventually, 'children-end-at-their-deadline': childrenEndAtTheirDeadline },
    sometimes: {
      ...sometimes,
      'child-cancelled': childSeen(({ state }, ancestry) => state === 'CANCELLED' && ancestry.length > 1),
      'child-undone': childSeen(({ executionId }, ancestry) => isUndoId(executionId) && ancestry.length > 1),
      'child-planned': childSeen((_fact, ancestry) => ancestry.some(({ step }) => step.plannedBy !== undefined)),
      'broadcast-given-up': childSeen(({ state }, [top]) => state === 'CANCELLED' && top?.step.broadcast !== undefined),
    },
  };
}

function childSeen(isMeant: (fact: ExecutionChanged, ancestry: readonly Ancestor[]) => boolean) {
  return (setup: Setup): Lookout => {
    const tasks = tasksOf(setup);
    return watching(['execution-changed'], (fact) => isMeant(fact, ancestryOf(tasks, fact)));
  };
}

/** The last observed state of a run inside a sub-workflow, with the sub-workflow's deadline. */
interface Child {
  readonly fact: ExecutionChanged;
  /** `workMs` is the minimum duration of the child's work. `allowedMs` is the sub-workflow's timeout. */
  readonly workMs: number;
  readonly allowedMs: number;
  /**
   * An upper bound on the sub-workflow's deadline, in cluster time. It is computed from the start of the first step,
   * because the sub-workflow cannot have started later than that.
   */
  readonly deadlineMs: number;
}

/**
 * Builds a property that checks each child run against every sub-workflow that encloses it. Deadlines are extended by
 * the size of any clock jump.
 */
function checkingChildren(setup: Setup, check: (child: Child, nowMs: number) => string | undefined): Monitor {
  const tasks = tasksOf(setup);
  const startedMs = new Map<string, number>();
  const newest = new Map<string, ExecutionChanged>();
  const offsetsMs = { least: Infinity, most: -Infinity };
  return {
    ...collecting(['execution-changed', 'cluster-time'], (fact, { atUs }) => {
      if (fact.type === 'cluster-time') {
        const offsetMs = fact.clusterMs - Math.floor(atUs / 1000);
        offsetsMs.least = Math.min(offsetsMs.least, offsetMs);
        offsetsMs.most = Math.max(offsetsMs.most, offsetMs);
        return undefined;
      }
      const { executionId, notBeforeMs, createdMs = notBeforeMs, revision } = fact;
      // A compensation may run after the deadline. See `compensationsAreNotCutShort`.
      if (isUndoId(executionId) || notBeforeMs === 0) return undefined;
      for (const { branchId } of ancestryOf(tasks, fact).slice(0, -1)) {
        startedMs.set(branchId, Math.min(startedMs.get(branchId) ?? Infinity, createdMs));
        if (revision > (newest.get(executionId)?.revision ?? 0)) newest.set(executionId, fact);
      }
    }),
    end({ simulatedMs }) {
      for (const fact of newest.values()) {
        const ancestry = ancestryOf(tasks, fact);
        const workMs = ancestry.at(-1)?.step.simulate.minDurationMs ?? 0;
        for (const { step, branchId } of ancestry.slice(0, -1)) {
          const allowedMs = step.timeoutMs + offsetsMs.most - offsetsMs.least;
          const deadlineMs = (startedMs.get(branchId) ?? Infinity) + allowedMs;
          const violation = check({ fact, workMs, allowedMs, deadlineMs }, offsetsMs.least + simulatedMs);
          if (violation !== undefined) return `${fact.executionId} ${violation} the deadline of ${branchId}`;
        }
      }
      return undefined;
    },
  };
}

/**
 * No child run is created or retried after its sub-workflow's deadline, and an attempt that lasts beyond that deadline
 * does not succeed.
 */
function childrenKeepTheirDeadline(setup: Setup): Monitor {
  return checkingChildren(setup, ({ fact, workMs, allowedMs, deadlineMs }) => {
    if (fact.notBeforeMs > deadlineMs) return `was scheduled for ${fact.notBeforeMs - deadlineMs} ms after`;
    // Allow for a slow timer on the worker.
    const isTooLong = workMs > 2 * (allowedMs + OVERDUE_GRACE_MS);
    return fact.state === 'SUCCEEDED' && isTooLong ? `succeeded after running for ${workMs} ms, past` : undefined;
  });
}

/** No child run is still unfinished after its deadline, whether it is running or waiting for a worker. */
function childrenEndAtTheirDeadline(setup: Setup): Monitor {
  return checkingChildren(setup, ({ fact: { state }, deadlineMs }, nowMs) =>
    !isTerminal(state) && nowMs - deadlineMs > DUE_BEFORE_END_MS
      ? `is ${state} ${nowMs - deadlineMs} ms after`
      : undefined,
  );
}

/** Neither a deadline nor the cancellation of its workflow takes an attempt away from a compensation. */
function compensationsAreNotCutShort(setup: Setup): Monitor {
  const tasks = tasksOf(setup);
  return watching(['execution-changed'], (fact) => {
    const { executionId, state, attempt, notBeforeMs } = fact;
    if (!isUndoId(executionId) || notBeforeMs === 0) return undefined;
    const { maxAttempts = 0 } = ancestryOf(tasks, fact).at(-1)?.step.undo?.retry ?? {};
    const isCutShort = state === 'CANCELLED' || (state === 'FAILED' && attempt < maxAttempts);
    return isCutShort ? `${executionId} is ${state} after ${attempt} of ${maxAttempts} attempts` : undefined;
  });
}

/** In a successful run, a sharded step has succeeded for exactly its configured shards. */
function allShardsRun(setup: Setup): Monitor {
  const tasks = tasksOf(setup);
  const succeeded = new Set<string>();
  const steps = new Map<string, { readonly count: number; readonly done: Set<number> }>();
  return {
    ...watching(['execution-changed'], (fact) => {
      if (fact.state !== 'SUCCEEDED') return undefined;
      succeeded.add(fact.executionId);
      for (const { step, stepId, index = 0 } of ancestryOf(tasks, fact)) {
        // Stop at a broadcast step. A workflow can succeed with one broadcast branch unfinished, if that branch's
        // worker left the cluster, so shards inside the branch may be missing.
        if (step.broadcast !== undefined) break;
        if (step.shards === undefined) continue;
        if (index >= step.shards.count) return `${stepId} has no shard ${index}`;
        const { count } = step.shards;
        getOrInsert(steps, stepId, () => ({ count, done: new Set<number>() })).done.add(index);
      }
      return undefined;
    }),
    end() {
      for (const [stepId, { count, done }] of steps) {
        if (succeeded.has(rootRunIdOf(stepId)) && done.size < count)
          return `${stepId} ran for ${done.size} of ${count} shards`;
      }
      return undefined;
    },
  };
}

/** Each branch of a broadcast stays on one worker for all its attempts and steps, and no worker runs two branches. */
function broadcastsReachWorkersOnce(setup: Setup): Monitor {
  const tasks = tasksOf(setup);
  const workers = new Map<string, string>();
  const parts = new Map<string, string>();
  return watching(['attempt-claimed'], ({ executionId }, { node }) => {
    for (const { step, stepId, branchId } of ancestryOf(tasks, { executionId, taskId: taskIdOf(executionId) })) {
      if (step.broadcast === undefined) continue;
      const [worker = node, part = branchId] = [workers.get(branchId), parts.get(`${stepId} ${node}`)];
      if (worker !== node) return `${branchId} ran on ${worker} and on ${node}`;
      if (part !== branchId) return `${node} ran both ${part} and ${branchId}`;
      workers.set(branchId, node);
      parts.set(`${stepId} ${node}`, branchId);
    }
    return undefined;
  });
}
