import { hasFinalStep, isFannedOut, stepsIn } from './sub-workflows.js';
import type { Step } from '../task.js';
import { stepRunId } from '../run/ids.js';
import { elementRunId, type Branch, type ElementRun, type StepRun } from './steps.js';

/** Every step and element of a workflow run, at any depth. */
export function branchesOf(steps: readonly StepRun[]): readonly (StepRun | ElementRun)[] {
  const branches: (StepRun | ElementRun)[] = [];
  const add = (branch: StepRun | ElementRun): void => {
    branches.push(branch);
    branch.steps?.forEach(add);
    if ('elements' in branch) branch.elements?.forEach(add);
  };
  steps.forEach(add);
  return branches;
}

/** Whether a step at any depth forbids the compensation of its workflow. */
export function anyKeepsEffects(parts: readonly (Branch & Pick<StepRun, 'elements'>)[]): boolean {
  return parts.some(({ keepsEffects, elements, steps = [] }) => keepsEffects ?? anyKeepsEffects(elements ?? steps));
}

/** Whether a point of no return is running at any depth, so that its effect is not known yet. */
export function isFinalStepRunning(definitions: readonly Step[], steps: readonly StepRun[]): boolean {
  return definitions.filter(hasFinalStep).some((definition) => {
    const step = steps.find(({ id }) => id === definition.id);
    return (step?.elements ?? [step]).some((branch) =>
      branch?.steps === undefined
        ? branch?.state === 'RUNNING'
        : isFinalStepRunning(definitionsBelow(definition, branch.steps), branch.steps),
    );
  });
}

/** Sets `keepsEffects` in each point of no return that may have had its effect, also in a run that this one retries. */
export function withFinalSteps(definitions: readonly Step[], steps: readonly StepRun[]): readonly StepRun[] {
  if (!definitions.some(hasFinalStep)) return steps;
  return steps.map((step) => {
    const definition = definitions.find(({ id }) => id === step.id);
    if (definition === undefined || !hasFinalStep(definition)) return step;
    const mark = <B extends Branch>(branch: B, isWork = true): B => {
      const { steps: below, state, isUncertain } = branch;
      if (below !== undefined) return { ...branch, steps: withFinalSteps(definitionsBelow(definition, below), below) };
      // The doubt about a sub-workflow may concern only its other steps.
      const isPassed = definition.isFinal === true && (isUncertain === true || (isWork && state === 'SUCCEEDED'));
      return isPassed ? { ...branch, keepsEffects: true } : branch;
    };
    // A fan-out that has ended has the marks of its elements, and may have had none.
    if (step.elements === undefined) return mark(step, !isFannedOut(definition));
    return { ...step, elements: step.elements.map((element) => mark(element)) };
  });
}

/**
 * Applies `change` to every step and fan-out element at any depth, children first. `id` is, for example,
 * `<runId>+shops+2`.
 */
export function mapBranches(
  runId: string,
  steps: readonly StepRun[],
  change: <B extends Branch>(branch: B, id: string) => B,
): readonly StepRun[] {
  const withBelow = <B extends Branch>(branch: B, id: string): B =>
    change(branch.steps === undefined ? branch : { ...branch, steps: mapBranches(id, branch.steps, change) }, id);
  return steps.map((step) => {
    const elements = step.elements?.map((element, index) => withBelow(element, elementRunId(runId, step.id, index)));
    return withBelow(elements === undefined ? step : { ...step, elements }, stepRunId(runId, step.id));
  });
}

/** The definitions of a sub-workflow's steps: as written, or as instantiated from its templates at run time. */
export function definitionsBelow(definition: Step, steps: readonly StepRun[]): readonly Step[] {
  if (definition.plannedBy === undefined) return stepsIn(definition);
  return steps.flatMap(({ id, planned }) => {
    const template = stepsIn(definition).find((step) => step.id === planned?.use);
    return template === undefined || planned === undefined ? [] : [{ ...template, id, after: planned.after }];
  });
}

/** Whether any of these steps, at any depth, has a compensation and satisfies `isDone`. */
export function isAnyToUndo(
  definitions: readonly Step[],
  steps: readonly StepRun[],
  isDone: (step: StepRun) => boolean,
): boolean {
  return definitions.some((definition) => {
    const step = steps.find(({ id }) => id === definition.id);
    if (step === undefined) return false;
    if (definition.undo !== undefined) return isDone(step);
    return (step.elements ?? [step]).some(
      ({ steps: below }) => below !== undefined && isAnyToUndo(definitionsBelow(definition, below), below, isDone),
    );
  });
}

/** All steps that depend on the given step, directly or indirectly. */
export function laterThan(id: string, definitions: readonly Step[]): readonly Step[] {
  const later = new Set([id]);
  for (let size = 0; size < later.size;) {
    size = later.size;
    for (const step of definitions) if (step.after.some((earlier) => later.has(earlier))) later.add(step.id);
  }
  return definitions.filter((step) => step.id !== id && later.has(step.id));
}
