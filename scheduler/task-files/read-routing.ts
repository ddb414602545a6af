import { validateSharedKey } from '../model/namespaces/names.js';
import { fileNames } from '../model/field-spec.js';
import { FIELDS } from '../model/fields.js';
import { ROUTE_FIELDS, ROUTE_LIMITS, type Route } from '../model/routing/route.js';
import type { StartLimit } from '../model/start-limit.js';
import { storedKey, USER_KEY_BYTES, validateUserKey } from '../model/user-key.js';
import { TOO_MANY_LABELS, validateRouteValue, type RouteField } from '../definitions/validate/validate-routing.js';
import { itemsOf, type Field, type FieldReader } from './field-reader.js';

export const LIMIT_FIELDS = ['key', ...fileNames(FIELDS.limit), 'breaker', 'retryBudget'] as const;
const LIMIT_FORM = '{ concurrency: 3 }, { starts: 100, per: 1m }, or both together';

/** Reads a dedupe key or a limit key, and returns it as it is stored. */
export function readUserKey(reader: FieldReader, field: Field | undefined, fallback = ''): string {
  const key = reader.string(field, USER_KEY_BYTES, fallback);
  const error = validateUserKey(key);
  if (field !== undefined && error !== undefined) reader.report(field, error);
  return storedKey(key);
}

/** Reads a fairness key or an order key. An invalid key is reported and replaced, so that it gets only one error. */
export function readFlowKey(reader: FieldReader, field: Field): string {
  const key = readUserKey(reader, field, 'unread');
  if (key === '') reader.report(field, 'is empty; give a key, or remove the field');
  return key || 'unread';
}

/** Reads a concurrency or rate limit. Its key defaults to the task id. */
export function readLimit(reader: FieldReader, field: Field, taskId: string): StartLimit {
  const fields = reader.map(field, LIMIT_FIELDS);
  const { key: keyField, concurrency, starts, per, breaker, retryBudget } = Object.fromEntries(fields);
  const key = readUserKey(reader, keyField, taskId);
  if (keyField !== undefined && key === '' && taskId !== '') {
    reader.report(keyField, 'is empty; give a key, or omit it to use the task id');
  }
  const splitError = validateSharedKey(taskId, key);
  if (keyField !== undefined && splitError !== undefined) reader.report(keyField, splitError);
  const isComplete =
    (starts === undefined) === (per === undefined) && (concurrency ?? starts ?? breaker ?? retryBudget) !== undefined;
  if (!isComplete && field.node.kind === 'map') reader.report(field, `is incomplete; write ${LIMIT_FORM}`);
  return {
    key,
    ...reader.scalars(FIELDS.limit, fields),
    ...(breaker && { breaker: reader.group(FIELDS.breaker, breaker) }),
    ...(retryBudget && { retryBudget: reader.group(FIELDS.retryBudget, retryBudget) }),
  };
}

export function readRoute(reader: FieldReader, field: Field): Route {
  const { labels, queue, node, shard } = Object.fromEntries(reader.map(field, ROUTE_FIELDS));
  return {
    ...(labels && { labels: readLabels(reader, labels) }),
    ...(queue && { queue: readRouteValue(reader, queue, 'queue') }),
    ...(node && { node: readRouteValue(reader, node, 'node') }),
    ...(shard && { shard: readRouteValue(reader, shard, 'shard') }),
  };
}

function readLabels(reader: FieldReader, field: Field): readonly string[] {
  const { node } = field;
  if (node.kind === 'list' && node.items.length <= ROUTE_LIMITS.labels) {
    return itemsOf(field).map((label) => readRouteValue(reader, label, 'labels'));
  }
  reader.report(field, node.kind === 'list' ? TOO_MANY_LABELS : 'write a list, such as [gpu, region=eu]');
  return [];
}

function readRouteValue(reader: FieldReader, field: Field, name: RouteField): string {
  // If the value is not a string, the fallback `name` passes the check below, so the field gets only one error.
  const value = reader.string(field, ROUTE_LIMITS.textLength, name);
  const remedy = validateRouteValue(name, value);
  if (remedy !== undefined) reader.report(field, `${JSON.stringify(value)} is not valid; ${remedy}`);
  return value;
}
