import type { Plain } from '../../runtime/schema/data.js';
import { stepTaskId, undoId } from './run/ids.js';
import { allSteps, stepsIn } from './workflow/sub-workflows.js';
import type { Step, TaskDefinition } from './task.js';

/** A part of a definition that a worker runs: a task, a step or a compensation. */
export interface NamedWork {
  /** `task`, `task+step` or `task+step+undo`. */
  readonly name: string;
  readonly work: Pick<TaskDefinition, 'executor' | 'simulate' | 'timeoutMs'>;
  /**
   * A made-up result for a step whose real result is unknown, so that a simulated workflow can continue past the step.
   */
  readonly sampleResult: Plain;
  /**
   * True if this step's result can change which later steps run, or how often. The result of its sub-workflow counts
   * too.
   */
  readonly decides?: boolean;
}

/** Returns the task itself or, for a workflow, its steps and their compensations. */
export function namedWorkOf(task: TaskDefinition): readonly NamedWork[] {
  return within({ name: task.id, work: task, sampleResult: null });
}

function within(whole: NamedWork): readonly NamedWork[] {
  const { executor } = whole.work;
  if (executor.kind !== 'workflow') return [whole];
  const nameOf = ({ id }: Step): string => stepTaskId(whole.name, id);
  return executor.steps.flatMap((step) => {
    const sample = {
      sampleResult: sampleResultOf(step, executor.steps),
      decides: whole.decides === true || decides(step, executor.steps),
    };
    const done = within({ name: nameOf(step), work: step, ...sample });
    if (step.undo === undefined) return done;
    return [...done, ...within({ name: undoId(nameOf(step)), work: step.undo, sampleResult: null })];
  });
}

function decides({ id }: Step, siblings: readonly Step[]): boolean {
  return allSteps(siblings).some(
    ({ forEach, plannedBy, if: condition }) =>
      forEach?.step === id || plannedBy === id || condition?.of.some(({ step }) => step === id) === true,
  );
}

/**
 * Returns a placeholder result for a step. If a `forEach` reads the result, it is a list of three elements. If the step
 * generates other steps, it is a plan that uses each step template once.
 */
function sampleResultOf({ id }: Step, siblings: readonly Step[]): Plain {
  const readers = allSteps(siblings);
  const planned = readers.find(({ plannedBy }) => plannedBy === id);
  if (planned !== undefined) return stepsIn(planned).map((template) => ({ id: template.id, use: template.id }));
  const paths = readers.flatMap(({ forEach }) => (forEach?.step === id ? [forEach.path ?? ''] : []));
  return paths.length === 0 ? null : withListsAt(paths.map((path) => (path === '' ? [] : path.split('.'))));
}

function withListsAt(paths: readonly (readonly string[])[]): Plain {
  if (paths.some((path) => path.length === 0)) return ['first', 'second', 'third'];
  const names = [...new Set(paths.map(([name = '']) => name))];
  const below = (name: string): Plain =>
    withListsAt(paths.flatMap(([first, ...rest]) => (first === name ? [rest] : [])));
  return Object.fromEntries(names.map((name) => [name, below(name)]));
}

/** Strips `forEach` element numbers from a step's task id: `import+shops+2+load` becomes `import+shops+load`. */
export function workNameOf(taskId: string, known: { has(name: string): boolean }): string {
  return known.has(taskId) ? taskId : taskId.replace(/\+\d+(?=\+|$)/g, '');
}
