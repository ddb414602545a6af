import { rootRunIdOf, stepsIn, type Step, type TaskDefinition } from '../../../scheduler/model/index.js';

/** One step on the path from a workflow run down to a nested step. */
export interface Ancestor {
  readonly step: Step;
  /** All steps of the workflow that contains this step. */
  readonly siblings: readonly Step[];
  /**
   * Id prefixes. For element 2 of step `each` in run `r`, `workflowId` is `r`, `stepId` is `r+each`, and `branchId` is
   * `r+each+2`. If the step does not fan out, `branchId` equals `stepId`.
   */
  readonly workflowId: string;
  readonly stepId: string;
  readonly branchId: string;
  /** The zero-based element index, or undefined if the step does not fan out. */
  readonly index: number | undefined;
}

/**
 * Returns the workflow steps that enclose a run, outermost first. They are derived from the run id, independently of
 * the state of the conductor (the actor that runs workflows).
 */
export function ancestryOf(
  tasks: ReadonlyMap<string, TaskDefinition>,
  { executionId, taskId }: { readonly executionId: string; readonly taskId: string },
): readonly Ancestor[] {
  const task = tasks.get(rootRunIdOf(taskId));
  const names = executionId.split('+').slice(1);
  const ancestry: Ancestor[] = [];
  let siblings = task === undefined ? [] : stepsIn(task);
  for (let name = names.shift(); name !== undefined; name = names.shift()) {
    const step = siblings.find(({ id }) => id === name);
    if (step === undefined) break;
    const parent = ancestry.at(-1);
    const workflowId = parent?.branchId ?? rootRunIdOf(executionId);
    const stepId = `${workflowId}+${name}`;
    const index = fanOutOf(step) === undefined ? undefined : Number(names.shift()) - 1;
    ancestry.push({
      step,
      siblings,
      workflowId,
      stepId,
      index,
      branchId: index === undefined ? stepId : `${stepId}+${index + 1}`,
    });
    siblings = step.plannedBy === undefined ? stepsIn(step) : plannedIn(step, parent);
  }
  return ancestry;
}

export function fanOutOf({ forEach, shards, broadcast }: Step): { readonly atOnce: number } | undefined {
  return forEach ?? shards ?? broadcast;
}

/**
 * Returns the steps of a sub-workflow with `plannedBy`, whose step list is computed at run time. The checks cannot see
 * step results, so this works only if the list comes from the parent's literal `forEach.list`. Otherwise it returns no
 * steps.
 */
function plannedIn(step: Step, parent: Ancestor | undefined): readonly Step[] {
  const plan = parent?.step.id === step.plannedBy ? parent?.step.forEach?.list[parent.index ?? 0] : undefined;
  if (!Array.isArray(plan)) return [];
  return (plan as readonly { id: string; use: string; after?: string[] }[]).flatMap(({ id, use, after = [] }) =>
    stepsIn(step).flatMap((template) => (template.id === use ? [{ ...template, id, after }] : [])),
  );
}
