import { validateFields } from '../../model/field-spec.js';
import { FIELDS } from '../../model/fields.js';
import type { Comparison, Condition } from '../../model/workflow/condition.js';
import { ID_FORM, isTaskId, LIMITS } from '../../model/limits.js';
import { validateSize } from './validate-executor.js';
import { hasUndo, stepsIn } from '../../model/workflow/sub-workflows.js';
import type { Schedule, Step } from '../../model/task.js';

/** An error in a workflow. `step` is the index of the invalid step. */
export interface StepError {
  readonly step: number;
  readonly field: keyof Step;
  /** The index of the invalid entry, if the field is `after`. */
  readonly entry?: number;
  readonly message: string;
}

type Ordered = Pick<Step, 'id' | 'after' | 'when'>;

/**
 * Returns all errors in the ids, dependencies and fan-outs of one workflow's steps. For a sub-workflow, `outer` lists
 * the enclosing workflow's steps whose results are visible.
 */
export function validateSteps(steps: readonly Step[], outer?: readonly string[]): readonly StepError[] {
  const own = steps.flatMap((definition, step) =>
    Object.entries(validateStepFields(definition, [...(outer ?? []), ...definition.after])).flatMap(
      ([field, message]) => (message === undefined ? [] : [{ step, field: field as keyof Step, message }]),
    ),
  );
  const errors = [...validateIds(steps, outer), ...validateDependencies(steps), ...own];
  return errors.length > 0 ? errors : findCycle(steps);
}

/** Validates steps that an earlier step generated at run time. Returns the first error. */
export function validatePlannedSteps(steps: readonly Ordered[], outer: readonly string[]): StepError | undefined {
  return validateIds(steps, outer)[0] ?? validateDependencies(steps)[0] ?? findCycle(steps)[0];
}

export function validateStepsSize(steps: readonly Step[]): string | undefined {
  if (steps.length === 0) return 'is empty; add at least one step';
  const { stepsPerWorkflow, stepsBytes } = LIMITS;
  if (steps.length > stepsPerWorkflow) {
    return `has ${steps.length} steps; at most ${stepsPerWorkflow} are allowed, so move some into a sub-workflow`;
  }
  const sizeError = validateSize(steps, stepsBytes);
  return sizeError && `the list of steps, with the input of each step, ${sizeError}`;
}

export function validateOverlap(schedule: Schedule, steps: readonly Step[]): string | undefined {
  if (schedule.kind !== 'cron') return undefined;
  const { overlap } = schedule;
  if ((overlap === 'replace' || overlap === 'cancel-running') && steps.some(hasUndo)) {
    return 'a run must finish its "undo" steps before the next run starts; use queue-one or skip';
  }
  if (overlap !== 'cancel-running') return undefined;
  return 'cancel-running cannot detect when all steps of a workflow have stopped; use replace or queue-one';
}

/** Converts a step id for use in environment variable names: `load-data` becomes `LOAD_DATA`. */
export function variableOf(stepId: string): string {
  return stepId.toUpperCase().replace(/[^A-Z0-9]/g, '_');
}

function validateIds(steps: readonly Ordered[], outer: readonly string[] | undefined): readonly StepError[] {
  const known = new Map(outer?.map((id) => [variableOf(id), id]));
  const validateId = (id: string): string | undefined => {
    if (!isTaskId(id)) return `"${id}" is not a valid id; use ${ID_FORM}`;
    if (outer !== undefined && id === 'undo')
      return '"undo" is reserved for the compensation of the enclosing step; use another id';
    if (outer?.includes(id) === true) return `"${id}" would hide a result from the enclosing workflow; use another id`;
    const other = known.get(variableOf(id));
    known.set(variableOf(id), id);
    if (other === id) return `"${id}" is already the id of another step; use another id`;
    return other && `"${id}" and "${other}" would get the same environment variable names; use another id`;
  };
  return steps.flatMap(({ id }, step) => {
    const message = id === '' ? undefined : validateId(id);
    return message === undefined ? [] : [{ step, field: 'id', message }];
  });
}

function validateDependencies(steps: readonly Ordered[]): readonly StepError[] {
  const ids = new Set(steps.map(({ id }) => id));
  return steps.flatMap(({ id, after, when }, step) => {
    const errors: StepError[] = [];
    for (const [entry, earlier] of after.entries()) {
      const problem = { step, field: 'after', entry } as const;
      if (earlier === id) errors.push({ ...problem, message: 'a step cannot come after itself; remove this entry' });
      else if (after.indexOf(earlier) < entry) errors.push({ ...problem, message: `"${earlier}" is listed twice` });
      else if (!ids.has(earlier)) {
        const names = [...ids].filter((name) => name !== '' && name !== id).slice(0, 20);
        const remedy = names.length === 0 ? 'this is the only step' : `use one of ${names.join(', ')}`;
        errors.push({ ...problem, message: `there is no step "${earlier}"; ${remedy}` });
      }
    }
    if (when !== 'succeeded' && after.length === 0) {
      errors.push({ step, field: 'when', message: 'depends on the outcome of earlier steps; list them under "after"' });
    }
    return errors;
  });
}

/** `visible` lists the steps whose results this step can read. */
function validateStepFields(step: Step, visible: readonly string[]): Partial<Record<keyof Step, string | undefined>> {
  const isRetried = step.executor.kind === 'workflow' && step.retry.maxAttempts !== 1;
  return {
    if: step.if === undefined ? undefined : validateCondition(step.if, visible),
    forEach: validateForEach(step, visible),
    shards: validateShards(step),
    broadcast: validateBroadcast(step),
    plannedBy: validatePlannedBy(step, visible),
    undo: validateUndo(step),
    retry: isRetried ? 'maxAttempts must be 1 for a workflow, because each step is retried separately' : undefined,
  };
}

function validateCondition({ of }: Condition, visible: readonly string[]): string | undefined {
  if (of.length === 0 || of.length > LIMITS.comparisons) {
    return `has ${of.length} comparisons; give 1 to ${LIMITS.comparisons}`;
  }
  return of.map((comparison) => validateComparison(comparison, visible)).find((problem) => problem !== undefined);
}

function validateComparison(
  { step, path, operator, value }: Comparison,
  visible: readonly string[],
): string | undefined {
  if (step === '') return '"step" is missing; name the step whose result is compared';
  if (!visible.includes(step)) return `uses the result of "${step}"; add that step to "after"`;
  const pathError = validatePath(path);
  if (pathError !== undefined) return pathError;
  if (operator === 'in' && !Array.isArray(value)) return 'in: give a list';
  if (operator === 'exists' && typeof value !== 'boolean') return 'exists: write true or false';
  const isOrder = operator === 'above' || operator === 'below';
  return isOrder && typeof value !== 'number' ? `${operator}: give a number` : undefined;
}

function validatePath(path: string): string | undefined {
  if (path.length <= LIMITS.expressionLength && (path === '' || !path.split('.').includes(''))) return undefined;
  return `path: must be names and indexes of up to ${LIMITS.expressionLength} characters in total, such as rows.0.price`;
}

function validateForEach({ forEach }: Step, visible: readonly string[]): string | undefined {
  if (forEach === undefined) return undefined;
  const { step: source, path = '', list } = forEach;
  if (source !== '' && !visible.includes(source)) {
    const whole = visible.find((id) => source.startsWith(`${id}.`));
    if (whole !== undefined)
      return `to use part of a result, write { of: ${whole}, path: ${source.slice(whole.length + 1)} }`;
    return `uses the result of "${source}"; add that step to "after"`;
  }
  if (source === '' && path !== '')
    return 'path: applies only to the result of a step; name a step in "of", or remove "path"';
  if (list.length > LIMITS.elements) return `has ${list.length} elements; at most ${LIMITS.elements} are allowed`;
  return validatePath(path) ?? validateFields(FIELDS.forEach, forEach);
}

const ONE_FAN_OUT =
  'a step can have only one of "forEach", "shards" and "broadcast"; move the other into a nested step';

function validateShards({ shards, forEach }: Step): string | undefined {
  if (shards === undefined) return undefined;
  return forEach === undefined ? validateFields(FIELDS.shards, shards) : ONE_FAN_OUT;
}

function validateBroadcast(step: Step): string | undefined {
  const { broadcast, shards, forEach } = step;
  if (broadcast === undefined) return undefined;
  if ((forEach ?? shards) !== undefined) return ONE_FAN_OUT;
  if (hasUndo(step))
    return 'cannot be combined with "undo", because a worker may have left by then; clean up in a step with "when: failed"';
  return validateFields(FIELDS.broadcast, broadcast);
}

function validatePlannedBy(step: Step, visible: readonly string[]): string | undefined {
  const { plannedBy, executor } = step;
  if (plannedBy === undefined) return undefined;
  if (executor.kind !== 'workflow') return 'needs "steps" for the plan to choose from; replace "run" with "steps"';
  if (!visible.includes(plannedBy)) return `uses the result of "${plannedBy}"; add that step to "after"`;
  const ordered = stepsIn(step).find(({ after }) => after.length > 0);
  return ordered === undefined ? undefined : `the plan sets the order of the steps; remove "after" from ${ordered.id}`;
}

function validateUndo({ undo, isFinal, executor, forEach, shards }: Step): string | undefined {
  if (undo === undefined && isFinal !== true) return undefined;
  if (executor.kind === 'workflow') return 'cannot be combined with "steps"; set it on the individual steps';
  if (undo === undefined || (forEach ?? shards) === undefined) return undefined;
  return `cannot be combined with "${shards === undefined ? 'forEach' : 'shards'}"; move "run" and "undo" into a nested step, or use eachWorkflow() in the library`;
}

/** Repeatedly removes steps with no remaining dependencies. Any steps left are in a cycle or depend on one. */
function findCycle(steps: readonly Ordered[]): readonly StepError[] {
  const waiting = new Map(steps.map((step) => [step.id, step]));
  for (let hasRemoved = true; hasRemoved;) {
    hasRemoved = false;
    for (const { id, after } of waiting.values()) {
      if (after.some((earlier) => waiting.has(earlier))) continue;
      waiting.delete(id);
      hasRemoved = true;
    }
  }
  // Each remaining step waits for another remaining step, so following the dependencies leads into a cycle.
  const chain: string[] = [];
  let id = waiting.keys().next().value;
  while (id !== undefined && !chain.includes(id)) {
    chain.push(id);
    id = waiting.get(id)?.after.find((earlier) => waiting.has(earlier));
  }
  if (id === undefined) return [];
  const cycle = [...chain.slice(chain.indexOf(id)), id];
  const message = `the steps form a cycle: ${cycle.join(' waits for ')}; remove one of these dependencies`;
  return [{ step: steps.findIndex((step) => step.id === id), field: 'after', message }];
}
