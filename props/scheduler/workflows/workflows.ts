import { append, getOrInsert } from '../../../runtime/collections/lists.js';
import { isTerminal, type ExecutionChanged } from '../../../scheduler/index.js';
import { isUndoId, rootRunIdOf, stepRunId } from '../../../scheduler/model/index.js';
import type { Lookout, Monitor } from '../../../sim/properties/property.js';
import type { Setup } from '../../../sim/setup.js';
import { collecting, firstViolation, watching } from '../../watching.js';
import { ancestryOf, fanOutOf, type Ancestor } from './ancestry.js';
import { findTooMany, type Span } from '../limits/spans.js';
import { DUE_BEFORE_END_MS } from '../progress.js';
import { tasksOf } from '../workloads/workload.js';
import { onTwoNodes } from '../reachability.js';

/** The observed state of a step or a workflow run. */
interface Seen {
  readonly fact: ExecutionChanged;
  /**
   * `sinceRevision` is the lowest store revision at which this step or run was observed. `atMs` is the simulated time
   * at which `fact`, its latest state, was observed.
   */
  readonly sinceRevision: number;
  readonly atMs: number;
}

export function isStep(runId: string): boolean {
  return rootRunIdOf(runId) !== runId;
}

/** Keeps the latest state of each run, regardless of which node reports it. */
function watchingNewest(seen: Map<string, Seen>, isWanted: (runId: string) => boolean): Monitor {
  return collecting(['execution-changed'], (fact, { atUs }) => {
    if (!isWanted(fact.executionId)) return;
    const known = seen.get(fact.executionId);
    const sinceRevision = Math.min(known?.sinceRevision ?? Infinity, fact.revision);
    if (known !== undefined && known.fact.revision >= fact.revision) {
      seen.set(fact.executionId, { ...known, sinceRevision });
    } else seen.set(fact.executionId, { fact, sinceRevision, atMs: Math.floor(atUs / 1000) });
  });
}

const isForwardStep = (runId: string): boolean => isStep(runId) && !isUndoId(runId);

/**
 * Checks that a step starts only after its dependencies have ended, in revision order. Their final states must satisfy
 * the step's `when` condition. If the step is a sub-workflow, this applies to all of its nested steps.
 */
export function stepsComeInOrder(setup: Setup): Monitor {
  const tasks = tasksOf(setup);
  const seen = new Map<string, Seen>();
  return {
    ...watchingNewest(seen, isForwardStep),
    end() {
      const below = new Map<string, Below[]>();
      for (const { fact } of seen.values()) {
        let isRequired = true;
        for (const { step, stepId } of ancestryOf(tasks, fact).toReversed()) {
          isRequired &&= step.broadcast === undefined;
          append(below, stepId, { fact, isRequired });
        }
      }
      for (const [runId, { fact, sinceRevision }] of seen) {
        const [early] = ancestryOf(tasks, fact).flatMap((ancestor) => unmetBy(ancestor, sinceRevision, below));
        if (early !== undefined)
          return `${runId} started at revision ${sinceRevision}, before ${early} had ended in the required state`;
      }
      return undefined;
    },
  };
}

/**
 * A run that belongs to a step, directly or through sub-workflows. `isRequired` is false inside a broadcast. A
 * broadcast step can succeed without this run if the worker has left the cluster.
 */
interface Below {
  readonly fact: ExecutionChanged;
  readonly isRequired: boolean;
}

/** Returns the step's dependencies that had not ended in the required state by the given revision. */
function unmetBy(
  { step, siblings, workflowId }: Ancestor,
  revision: number,
  below: ReadonlyMap<string, readonly Below[]>,
): readonly string[] {
  const needsSuccess = step.when === 'succeeded' || step.when === 'not-failed';
  return step.after.filter((id) => {
    const before = below.get(stepRunId(workflowId, id));
    // The dependency created no run. That is an error only if this step has `when: 'succeeded'` and the dependency is a
    // plain step. A `forEach` step or a sub-workflow can succeed without running anything.
    if (before === undefined) {
      const earlier = siblings.find((other) => other.id === id);
      return step.when === 'succeeded' && earlier?.forEach === undefined && earlier?.executor.kind !== 'workflow';
    }
    return before.some(({ fact, isRequired }) => {
      const hasEnded = isTerminal(fact.state) && fact.revision < revision;
      return !hasEnded || (needsSuccess && isRequired && fact.state !== 'SUCCEEDED');
    });
  });
}

/**
 * A step can fan out into list elements, shards or broadcast branches. Checks that the number in progress never exceeds
 * the step's concurrency limit, at any revision.
 */
export function elementsKeepTheirNumber(setup: Setup): Monitor {
  const tasks = tasksOf(setup);
  const seen = new Map<string, Seen>();
  return {
    ...watchingNewest(seen, isForwardStep),
    end() {
      const spans = new Map<string, { readonly most: number; readonly elements: Map<string, Span> }>();
      for (const { fact, sinceRevision } of seen.values()) {
        for (const { step, stepId, branchId } of ancestryOf(tasks, fact)) {
          const elements = spans.get(stepId)?.elements ?? new Map<string, Span>();
          spans.set(stepId, { most: fanOutOf(step)?.atOnce ?? 1, elements });
          // A sub-workflow is in progress from the start of its first step to the end of its last.
          const { from = Infinity, to = 0 } = elements.get(branchId) ?? {};
          const end = isTerminal(fact.state) ? fact.revision : Infinity;
          elements.set(branchId, { executionId: branchId, from: Math.min(from, sinceRevision), to: Math.max(to, end) });
        }
      }
      return firstViolation(spans, ([step, { most, elements }]) => {
        const tooMany = findTooMany([...elements.values()], most);
        return tooMany && `elements of ${step}: ${tooMany}`;
      });
    },
  };
}

/** Each step of a workflow run is created only once. */
export function stepsStartOnce(): Monitor {
  const made = new Map<string, number>();
  return watching(['execution-changed'], ({ executionId, state, attempt, revision, isSetAside, createdMs }) => {
    const hasMoved = isSetAside === true || createdMs !== undefined;
    if (!isStep(executionId) || state !== 'PENDING' || attempt > 0 || hasMoved) return undefined;
    const first = getOrInsert(made, executionId, () => revision);
    return first === revision ? undefined : `${executionId} was created at revision ${first}, and again at ${revision}`;
  });
}

/** When a workflow run ends early for any reason, its steps end soon afterwards. */
export function stepsEndWithTheirRun(): Monitor {
  const seen = new Map<string, Seen>();
  return {
    ...watchingNewest(seen, () => true),
    end({ simulatedMs }) {
      for (const [runId, { fact }] of seen) {
        if (!isStep(runId) || isTerminal(fact.state)) continue;
        const run = seen.get(rootRunIdOf(runId));
        if (run === undefined || !isTerminal(run.fact.state)) continue;
        const sinceMs = simulatedMs - run.atMs;
        if (sinceMs > DUE_BEFORE_END_MS) return `${runId} is ${fact.state}, ${sinceMs} ms after the end of its run`;
      }
      return undefined;
    },
  };
}

export const conductorChanged = onTwoNodes('conductor-active');

/**
 * A `sometimes` property that is reached when a step is cancelled because its workflow was cancelled or passed its
 * deadline.
 */
export const stepCancelled = (): Lookout =>
  watching(['execution-changed'], ({ executionId, state }) => isStep(executionId) && state === 'CANCELLED');

/** A `sometimes` property that is reached when a workflow run succeeds. */
export const workflowSucceeded = (): Lookout => {
  const runs = new Set<string>();
  return watching(['execution-changed'], ({ executionId, state }) => {
    if (isStep(executionId)) runs.add(rootRunIdOf(executionId));
    return state === 'SUCCEEDED' && runs.has(executionId);
  });
};
