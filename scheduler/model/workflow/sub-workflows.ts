import type { Executor, Step, TaskDefinition, WorkExecutor } from '../task.js';

/** The steps of a sub-workflow. Empty for any other step. */
export function stepsIn({ executor }: Pick<Step, 'executor'>): readonly Step[] {
  return executor.kind === 'workflow' ? executor.steps : [];
}

export function allSteps(steps: readonly Step[]): readonly Step[] {
  return steps.flatMap((step) => [step, ...allSteps(stepsIn(step))]);
}

export function hasUndo(step: Step): boolean {
  return step.undo !== undefined || stepsIn(step).some(hasUndo);
}

/** The context that a sub-workflow inherits from its enclosing workflows. */
export interface Enclosing {
  /** The ids of the outer steps whose results are visible inside the sub-workflow. */
  readonly visible: readonly string[];
  /** Whether the steps are templates, which are instantiated at run time from an earlier step's result. */
  readonly isPlanned: boolean;
}

/**
 * Returns the context for the steps nested in `step`. They see the same results as `step`, plus its `forEach` element.
 */
export function enclosingOf(
  step: Pick<Step, 'id' | 'after' | 'forEach' | 'plannedBy'>,
  outer: Enclosing | undefined,
): Enclosing {
  const { id, after, forEach, plannedBy } = step;
  const hasElement = forEach !== undefined || outer?.isPlanned === true;
  return {
    visible: [...(outer?.visible ?? []), ...after, ...(hasElement ? [id] : [])],
    isPlanned: plannedBy !== undefined,
  };
}

export function hasChildren({ executor, shards, broadcast }: Step): boolean {
  return executor.kind === 'workflow' || (shards ?? broadcast) !== undefined;
}

/** A task, step or compensation, with any work that is nested in it. */
export type WorkTree = Pick<TaskDefinition, 'executor' | 'rollout'> & { readonly undo?: WorkTree };

/** Whether `test` holds for the work's own executor, or for that of any step, compensation or version in it. */
export function someExecutor(work: WorkTree, test: (executor: WorkExecutor) => boolean): boolean {
  const { executor, undo, rollout } = work;
  return (
    (executor.kind === 'workflow' ? executor.steps.some((step) => someExecutor(step, test)) : test(executor)) ||
    (undo !== undefined && someExecutor(undo, test)) ||
    rollout?.versions.some((version) => test(version.executor)) === true
  );
}

/** Replaces the work's own executor, and that of every step, compensation and version in it. */
export function mapExecutors<Work extends WorkTree>(work: Work, map: (executor: WorkExecutor) => WorkExecutor): Work {
  const { executor: own, undo, rollout } = work;
  const executor: Executor =
    own.kind === 'workflow' ? { ...own, steps: own.steps.map((step) => mapExecutors(step, map)) } : map(own);
  return {
    ...work,
    executor,
    ...(undo && { undo: mapExecutors(undo, map) }),
    ...(rollout && { rollout: { ...rollout, versions: rollout.versions.map((one) => mapExecutors(one, map)) } }),
  };
}
