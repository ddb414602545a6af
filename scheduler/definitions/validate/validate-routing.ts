import { isNodeId } from '../../../runtime/actor/address.js';
import { validateFields } from '../../model/field-spec.js';
import { FIELDS } from '../../model/fields.js';
import { ID_FORM, isSubmissionKey, isTaskId, KEY_FORM } from '../../model/limits.js';
import { namespaceOf, qualified } from '../../model/namespaces/names.js';
import { LABEL, LABEL_FORM, ROUTE_FIELDS, ROUTE_LIMITS, type Route } from '../../model/routing/route.js';
import { ownLimitsOf, type StartLimit } from '../../model/start-limit.js';
import type { TaskDefinition } from '../../model/task.js';

export type RouteField = (typeof ROUTE_FIELDS)[number];

/** If the value is invalid, returns a message that says how to fix it. */
export function validateRouteValue(field: RouteField, text: string): string | undefined {
  switch (field) {
    case 'labels':
      return LABEL.test(text) ? undefined : `write a label as ${LABEL_FORM}`;
    case 'queue':
      return isTaskId(text) ? undefined : `a queue name has ${ID_FORM}`;
    case 'node':
      return isNodeId(text) ? undefined : 'give the name of a node, such as n1';
    case 'shard':
      return text !== '' && text.length <= ROUTE_LIMITS.textLength
        ? undefined
        : `give a key of 1 to ${ROUTE_LIMITS.textLength} characters`;
  }
}

export const TOO_MANY_LABELS = `give at most ${ROUTE_LIMITS.labels} labels`;

export function validateRoute(route: Route | undefined): string | undefined {
  if (route === undefined) return undefined;
  if ((route.labels?.length ?? 0) > ROUTE_LIMITS.labels) return `route.labels: ${TOO_MANY_LABELS}`;
  for (const field of ROUTE_FIELDS) {
    for (const text of [route[field] ?? []].flat()) {
      const problem = validateRouteValue(field, text);
      if (problem !== undefined) return `route.${field}: ${problem}`;
    }
  }
  return undefined;
}

export function validateLimit(limit: StartLimit): string | undefined {
  const { key, atOnce, starts, perMs, breaker, retryBudget } = limit;
  if (!isSubmissionKey(key)) return `limit.key: use ${KEY_FORM}`;
  const error =
    validateFields(FIELDS.limit, limit, 'limit.') ??
    validateFields(FIELDS.breaker, breaker, 'limit.breaker.') ??
    validateFields(FIELDS.retryBudget, retryBudget, 'limit.retryBudget.');
  if (error !== undefined) return error;
  if ((starts === undefined) !== (perMs === undefined)) return 'limit: give both starts and perMs, or neither';
  return (atOnce ?? starts ?? breaker ?? retryBudget) === undefined
    ? 'limit: sets no limit; give concurrency, starts with perMs, breaker or retryBudget'
    : undefined;
}

/** One tenant must not be able to use up another tenant's limit or open its circuit breaker. */
export function validateLimitKeys(task: TaskDefinition): string | undefined {
  const { id, limit, outerLimit } = task;
  if (outerLimit !== undefined && (limit ?? outerLimit).key === outerLimit.key)
    return 'outerLimit: needs a limit with another key';
  for (const { key } of ownLimitsOf(task)) {
    const own = qualified(namespaceOf(id), key);
    if (own !== key) return `limit.key: is outside the task's namespace; write ${own}`;
  }
  return undefined;
}
