import { stepTaskId, undoId } from '../store/keys.js';
import type { Step, TaskDefinition } from './task.js';

/** A piece of a definition that workers carry out. */
export interface NamedWork {
  /** `task`, `task+step` or `task+step+undo`. */
  readonly name: string;
  readonly work: Pick<TaskDefinition, 'executor' | 'simulate' | 'timeoutMs'>;
  /** The name of a step that runs for each element of what this one answers. */
  readonly listedFor: string | undefined;
}

/** The task itself or, of a workflow, its steps and what undoes them. */
export function namedWorkOf(task: TaskDefinition): readonly NamedWork[] {
  return within({ name: task.id, work: task, listedFor: undefined });
}

function within(whole: NamedWork): readonly NamedWork[] {
  const { executor } = whole.work;
  if (executor.kind !== 'workflow') return [whole];
  const nameOf = ({ id }: Step): string => stepTaskId(whole.name, id);
  return executor.steps.flatMap((step) => {
    const mapping = executor.steps.find(({ forEach }) => forEach?.step === step.id);
    const done = within({ name: nameOf(step), work: step, listedFor: mapping && nameOf(mapping) });
    if (step.undo === undefined) return done;
    return [...done, ...within({ name: undoId(nameOf(step)), work: step.undo, listedFor: undefined })];
  });
}

/** The name of the work that an execution does: the id of its task, less the numbers of elements, unless a step is named so. */
export function workNameOf(taskId: string, known: { has(name: string): boolean }): string {
  return known.has(taskId) ? taskId : taskId.replace(/\+\d+(?=\+|$)/g, '');
}
