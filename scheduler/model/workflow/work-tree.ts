import type { Executor, TaskDefinition, WorkExecutor } from '../task.js';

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
