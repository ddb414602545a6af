import type { Plain } from '../../runtime/schema/data.js';
import type { Route } from '../model/routing/route.js';
import type { Step } from '../model/task.js';
import { stepRunId } from '../model/run/ids.js';
import type { RunRecord } from '../model/run/records.js';
import { hasFailed, type Branch, type Shard, type StepRun, type StepOutcomes } from '../model/workflow/steps.js';
import { isSaga, stepsIn } from '../model/workflow/sub-workflows.js';
import { anyKeepsEffects, isFinalStepRunning } from '../model/workflow/tree.js';
import { typedResult, type ValueTypes } from '../model/values/value-types.js';

/** A position in a workflow run's step tree, with the values inherited from the enclosing workflows. */
export interface Scope {
  readonly run: RunRecord;
  /** The run id followed by the steps and elements that lead here, such as `import=7+shops+2+load`. */
  readonly id: string;
  readonly outcomes: StepOutcomes;
  readonly route: Route | undefined;
  /** The earliest deadline of all enclosing workflows. */
  readonly deadlineMs: number;
  /** If true, no more steps start, and running steps are being cancelled. */
  readonly isStopping: boolean;
  readonly willFail: boolean;
  /** The run is a saga that is certain to fail. Only the steps that handle a failure may start. */
  readonly isDoomed: boolean;
  /** Whether a failure would leave the run's effects in place. It is undecided while a point of no return is running. */
  readonly effects: 'kept' | 'undecided' | 'reversible';
  readonly element?: Plain;
  readonly elementTypes?: ValueTypes | undefined;
  readonly shard?: Shard;
}

export function deadlineMsOf({ task, claim }: RunRecord): number {
  return (claim?.claimedMs ?? 0) + task.timeoutMs;
}

export function scopeOfRun(run: RunRecord): Scope {
  const { executionId: id, task, undo, steps = [] } = run;
  const [definitions, willFail] = [stepsIn(task), steps.some(failsRun)];
  return {
    run,
    id,
    outcomes: new Map(),
    route: task.route,
    deadlineMs: deadlineMsOf(run),
    isStopping: undo !== undefined,
    willFail,
    isDoomed: willFail && isSaga(definitions),
    effects: anyKeepsEffects(steps) ? 'kept' : isFinalStepRunning(definitions, steps) ? 'undecided' : 'reversible',
  };
}

/** A broadcast does not fail because its worker has left, and so has cancelled a branch. */
function failsRun(branch: Branch & Pick<StepRun, 'elements'>): boolean {
  if (branch.stopping === 'left') return branch.state === 'FAILED';
  return hasFailed(branch) || (branch.elements ?? branch.steps)?.some(failsRun) === true;
}

/** `steps` holds the steps of the enclosing workflow, by id. */
export function scopeOfStep(
  outer: Scope,
  { id, after, route, executor }: Step,
  steps: ReadonlyMap<string, StepRun>,
): Scope {
  const before = after.flatMap((earlier) => steps.get(earlier) ?? []);
  const outcomes = new Map([...outer.outcomes, ...before.map((step) => [step.id, step] as const)]);
  const { use, element, elementTypes } = steps.get(id)?.planned ?? {};
  return {
    ...outer,
    id: stepRunId(outer.id, id),
    outcomes:
      use !== undefined && executor.kind === 'workflow'
        ? withElementOutcome(outcomes, use, element ?? null, elementTypes)
        : outcomes,
    route: narrowed(outer.route, route),
    ...(element === undefined ? {} : { element, elementTypes }),
  };
}

/**
 * Makes a sub-workflow's `forEach` element available under the sub-workflow's name. A nested `forEach` has its own
 * element, but its conditions can still refer to the outer one by that name.
 */
export function withElementOutcome(
  outcomes: StepOutcomes,
  name: string,
  element: Plain,
  types: ValueTypes | undefined,
): StepOutcomes {
  return new Map(outcomes).set(name, { state: 'SUCCEEDED', ...typedResult(element, types), reason: '' });
}

/** Merges two routes. Labels accumulate. For all other fields, the inner route wins. */
export function narrowed(outer: Route | undefined, inner: Route | undefined): Route | undefined {
  if (outer === undefined || inner === undefined) return outer ?? inner;
  const labels = [...new Set([...(outer.labels ?? []), ...(inner.labels ?? [])])];
  return { ...outer, ...inner, ...(labels.length === 0 ? {} : { labels }) };
}
