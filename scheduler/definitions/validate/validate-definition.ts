import type { Calendar, TickRules } from '../../../runtime/ports.js';
import { findNotPlain } from '../../../runtime/schema/data.js';
import { validateFields } from '../../model/field-spec.js';
import { FIELDS } from '../../model/fields.js';
import { ID_FORM, isSubmissionKey, KEY_FORM, LIMITS } from '../../model/limits.js';
import { FULL_ID_FORM, isFullTaskId } from '../../model/namespaces/names.js';
import { taskDefinitionType, type Notification, type Step, type TaskDefinition, type Work } from '../../model/task.js';
import { validateBounds } from '../../model/work-bounds.js';
import { enclosingOf, type Enclosing } from '../../model/workflow/sub-workflows.js';
import { validateExecutor } from './validate-executor.js';
import { validateFlow } from './validate-flow.js';
import { validateRollout } from './validate-rollout.js';
import { validateLimitKeys, validateLimit, validateRoute } from './validate-routing.js';
import { validateOverlap, validateStepsSize, validateSteps } from './validate-steps.js';

export const TTL_NEEDS_KEY = 'sets how long a dedupe key is held, but there is no key; add "dedupeKey"';
export const WHILE_OPEN_NEEDS_KEY = 'sets how long a dedupe key is held, but there is no key; add "dedupeKey"';
export const WHILE_OPEN_EXCLUDES_TTL = 'cannot be combined with a time to live for the key; remove one of them';
export const NO_NOTIFICATION_INPUT = 'the function gets the failure as its input; remove "input"';
const DATA_FORM = `use plain data nested at most ${LIMITS.storedDepth} levels deep in total`;

/**
 * Validates a definition that was built in code or received in a message, by the same rules as a definitions file.
 * Returns the first error as `field: reason`, or undefined if the definition is valid. Only a cron schedule needs
 * the calendar.
 */
export function findDefinitionFault(task: TaskDefinition, calendar: Calendar | null): string | undefined {
  const shape = taskDefinitionType.check(task, 'task');
  if (shape !== undefined) return shape;
  const notPlain = findNotPlain(task, 'task', LIMITS.storedDepth);
  if (notPlain !== undefined) return `${notPlain}; ${DATA_FORM}`;
  if (!isFullTaskId(task.id))
    return `id: ${JSON.stringify(task.id.slice(0, 100))} is not a valid id; use ${FULL_ID_FORM}`;
  const routingError = validateRoute(task.route) ?? validateLimitKeys(task);
  if (routingError !== undefined) return routingError;
  if (task.dedupeKey !== '' && !isSubmissionKey(task.dedupeKey)) return `dedupeKey: use ${KEY_FORM}`;
  const { executor, limit, outerLimit } = task;
  const flowError = validateFlow(task);
  if (task.durable === true && executor.kind !== 'function')
    return 'durable: only a function can be durable; remove the field';
  return (
    validateFields(FIELDS.about, task) ??
    validateRollout(task, (version) => validateWork({ ...task, ...version })) ??
    (executor.kind === 'workflow' ? validateWorkflow(task, executor.steps) : validateExecutor(executor)) ??
    (limit && validateLimit(limit)) ??
    (outerLimit && validateLimit(outerLimit)) ??
    (task.onFailure && validateNotification(task.onFailure)) ??
    validateDedupe(task) ??
    (flowError && `${flowError.field}: ${flowError.reason}`) ??
    validateBounds(task) ??
    validateSchedule(task, calendar)
  );
}

/** Validates a function's input and the keys, for a definition that is known to be valid with other values. */
export function validateInput(task: TaskDefinition): string | undefined {
  const { executor, dedupeKey } = task;
  if (dedupeKey !== '' && !isSubmissionKey(dedupeKey)) return `dedupeKey: use ${KEY_FORM}`;
  const flowError = validateFlow(task);
  if (flowError !== undefined) return `${flowError.field}: ${flowError.reason}`;
  if (executor.kind !== 'function') return undefined;
  const notPlain = findNotPlain(executor, 'task.executor', LIMITS.storedDepth - 1);
  return notPlain === undefined ? validateExecutor(executor) : `${notPlain}; ${DATA_FORM}`;
}

function validateWork(work: Work): string | undefined {
  return validateExecutor(work.executor) ?? validateBounds(work);
}

function validateNotification(notification: Notification): string | undefined {
  const { executor, route } = notification;
  if (executor.kind === 'function' && executor.input !== null) return `onFailure: ${NO_NOTIFICATION_INPUT}`;
  const error = validateWork(notification) ?? validateRoute(route);
  return error && `onFailure.${error}`;
}

function validateDedupe({ dedupeForMs, dedupeWhileOpen, dedupeKey }: TaskDefinition): string | undefined {
  if (dedupeWhileOpen === true && dedupeKey === '') return `dedupeWhileOpen: ${WHILE_OPEN_NEEDS_KEY}`;
  if (dedupeWhileOpen === true && dedupeForMs !== undefined) return `dedupeWhileOpen: ${WHILE_OPEN_EXCLUDES_TTL}`;
  return dedupeForMs !== undefined && dedupeKey === '' ? `dedupeForMs: ${TTL_NEEDS_KEY}` : undefined;
}

function validateWorkflow({ retry, schedule }: TaskDefinition, steps: readonly Step[]): string | undefined {
  if (retry.maxAttempts !== 1)
    return 'retry.maxAttempts: must be 1 for a workflow, because each step is retried separately';
  const overlap = validateOverlap(schedule, steps);
  if (overlap !== undefined) return `schedule.overlap: ${overlap}`;
  return validateNestedSteps(steps, undefined);
}

function validateNestedSteps(steps: readonly Step[], outer: Enclosing | undefined): string | undefined {
  const size = validateStepsSize(steps);
  if (size !== undefined) return `executor.steps: ${size}`;
  const [order] = validateSteps(steps, outer?.visible);
  if (order !== undefined) return `executor.steps[${order.step}].${order.field}: ${order.message}`;
  for (const [index, step] of steps.entries()) {
    const place = `executor.steps[${index}]`;
    if (step.id === '') return `${place}.id: use ${ID_FORM}`;
    const workError =
      step.executor.kind === 'workflow'
        ? validateNestedSteps(step.executor.steps, enclosingOf(step, outer))
        : validateExecutor(step.executor);
    const problem = workError ?? validateRoute(step.route) ?? validateBounds(step);
    if (problem !== undefined) return `${place}.${problem}`;
    const undoError = step.undo && validateWork(step.undo);
    if (undoError !== undefined) return `${place}.undo.${undoError}`;
  }
  return undefined;
}

function validateSchedule({ schedule }: TaskDefinition, calendar: Calendar | null): string | undefined {
  if (schedule.kind === 'now') return undefined;
  const boundsError = validateFields(FIELDS[schedule.kind], schedule, 'schedule.');
  if (boundsError !== undefined || schedule.kind === 'delay') return boundsError;
  const { expression, timeZone, rules } = schedule;
  const error = validateDays(rules ?? {}) ?? calendar?.findFault(expression, timeZone, rules);
  return error && `schedule: ${error}`;
}

function validateDays({ onlyDays = [], exceptDays = [] }: TickRules): string | undefined {
  for (const days of [onlyDays, exceptDays]) {
    if (days.length > LIMITS.daysNamed) return `has ${days.length} days; at most ${LIMITS.daysNamed} are allowed`;
    const long = days.find((text) => text.length > LIMITS.expressionLength);
    if (long !== undefined) return `a day is longer than ${LIMITS.expressionLength} characters`;
  }
  return undefined;
}
