import { plainEqual } from '../../protocols/store/index.js';
import type { Plain } from '../../runtime/schema/data.js';
import { stepsIn } from '../model/workflow/sub-workflows.js';
import type { Step, TaskDefinition } from '../model/task.js';
import { notStarted, WAITING, type Branch, type ElementRun, type StepRun } from '../model/workflow/steps.js';
import { definitionsBelow } from '../model/workflow/tree.js';

/**
 * Returns the initial step states for retrying a workflow run. `earlier` is the definition that the old run used. A
 * completed step at any depth stays completed, unless one of its dependencies must run again.
 */
export function stepsToRetry(task: TaskDefinition, before: readonly StepRun[], earlier = task): readonly StepRun[] {
  return keptSteps(stepsIn(task), stepsIn(earlier), before);
}

function keptSteps(
  definitions: readonly Step[],
  earlier: readonly Step[],
  before: readonly StepRun[],
): readonly StepRun[] {
  const done = new Map(before.filter(isDone).map((step) => [step.id, step]));
  const earlierOf = new Map(earlier.map((step) => [step.id, step]));
  for (const { id, if: condition = null } of definitions) {
    if (done.get(id)?.state === 'SKIPPED' && !plainEqual(condition, earlierOf.get(id)?.if ?? null)) done.delete(id);
  }
  const restsOnDone = ({ after }: Step): boolean => after.every((other) => done.has(other));
  for (let isLess = true; isLess;) {
    const again = definitions.filter((step) => done.has(step.id) && !restsOnDone(step));
    for (const step of again) done.delete(step.id);
    isLess = again.length > 0;
  }
  return definitions.map((definition) => {
    const { id } = definition;
    const [step, was] = [before.find((other) => other.id === id), earlierOf.get(id)];
    if (step === undefined || done.has(id)) return step ?? notStarted(id);
    const isResumed = was !== undefined && restsOnDone(definition) && hasSameShape(definition, was);
    return {
      ...notStarted(id),
      ...(step.planned === undefined ? {} : { planned: step.planned }),
      ...(isResumed ? keptBelow(definition, was, step) : {}),
    };
  });
}

function isDone({ state, undo }: Branch): boolean {
  return (state === 'SUCCEEDED' && undo === undefined) || state === 'SKIPPED';
}

/** Whether two definitions of a step have the same children. If not, the old children cannot be reused. */
export function hasSameShape(left: Step, right: Step): boolean {
  return plainEqual(shapeOf(left), shapeOf(right));
}

function shapeOf(step: Step): Plain {
  const { executor, forEach, shards, broadcast, plannedBy } = step;
  return [
    executor.kind === 'workflow',
    forEach === undefined ? null : [forEach.step, forEach.path ?? '', forEach.list],
    shards?.count ?? null,
    broadcast !== undefined,
    plannedBy === undefined ? null : [plannedBy, ...stepsIn(step).map(({ id }) => id)],
  ];
}

/** Returns the nested steps and elements to reuse in a retry. */
function keptBelow(definition: Step, was: Step, step: StepRun): Pick<StepRun, 'steps' | 'elements'> {
  const stepsOf = ({ steps }: Branch): Pick<Branch, 'steps'> =>
    steps === undefined
      ? {}
      : { steps: keptSteps(definitionsBelow(definition, steps), definitionsBelow(was, steps), steps) };
  if (step.elements === undefined) return stepsOf(step);
  return {
    elements: step.elements.map((element): ElementRun => {
      const { node } = element;
      return isDone(element) ? element : { ...WAITING, ...stepsOf(element), ...(node !== undefined && { node }) };
    }),
  };
}
