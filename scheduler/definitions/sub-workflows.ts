import type { Step } from './task.js';

/** The steps of a step that is a workflow itself; none of any other. */
export function stepsIn({ executor }: Pick<Step, 'executor'>): readonly Step[] {
  return executor.kind === 'workflow' ? executor.steps : [];
}

/** These steps and all below them. */
export function allSteps(steps: readonly Step[]): readonly Step[] {
  return steps.flatMap((step) => [step, ...allSteps(stepsIn(step))]);
}

/** Whether a step says how it is undone, or any below it does. */
export function hasUndo(step: Step): boolean {
  return step.undo !== undefined || stepsIn(step).some(hasUndo);
}

/** The names under which a step and all below it are told results: `outer` are those that its workflow is told. */
export function namesToldBelow(
  { id, after, forEach }: Pick<Step, 'id' | 'after' | 'forEach'>,
  outer: readonly string[],
): readonly string[] {
  return [...outer, ...after, ...(forEach === undefined ? [] : [id])];
}

/** Whether a step has children other than the elements of a list. */
export function hasChildren({ executor, shards, broadcast }: Step): boolean {
  return executor.kind === 'workflow' || (shards ?? broadcast) !== undefined;
}

/** Whether a task has steps that a cluster before `NESTING_VERSION` cannot read. */
export function needsNesting(task: Pick<Step, 'executor'>): boolean {
  return stepsIn(task).some(
    (step) => hasChildren(step) || (step.if ?? step.route) !== undefined || step.when === 'not-failed',
  );
}
