import { ID_FORM, isTaskId, LIMITS } from '../limits.js';
import type { TaskDefinition } from '../task.js';
import { hashedKey } from '../user-key.js';

/*
 * A namespace is a prefix of the task id, as in `acme:report`. The ids of runs, steps, schedules and ticks are derived
 * from the task id, so two tenants never collide, and each tenant's keys are adjacent in the store.
 */

export const NAMESPACE = /^[a-z0-9][a-z0-9-]{0,31}$/;
export const NAMESPACE_FORM = 'up to 32 lowercase letters, digits and "-", beginning with a letter or digit';
export const FULL_ID_FORM = `${ID_FORM}; an optional "namespace:" prefix counts towards the length`;

export function isNamespace(text: string): boolean {
  return NAMESPACE.test(text);
}

/** The namespace of a task id or run id, or '' if it has none. */
export function namespaceOf(id: string): string {
  const end = id.indexOf(':');
  return end > 0 && isNamespace(id.slice(0, end)) ? id.slice(0, end) : '';
}

/** Prefixes an id or key with the namespace, unless it already has that prefix or the namespace is ''. */
export function qualified(namespace: string, name: string): string {
  return namespace === '' || namespaceOf(name) === namespace ? name : `${namespace}:${name}`;
}

/** Whether a string is a valid task id, with or without a namespace. */
export function isFullTaskId(text: string): boolean {
  return text.length <= LIMITS.idLength && isTaskId(text.slice(qualified(namespaceOf(text), '').length));
}

/** Puts a task's id, limit key and rollout name into a namespace. The default is the namespace of its id. */
export function inNamespace<Task extends Pick<TaskDefinition, 'id' | 'limit' | 'outerLimit' | 'rollout'>>(
  task: Task,
  namespace: string = namespaceOf(task.id),
): Task {
  if (namespace === '') return task;
  const { id, limit, outerLimit } = task;
  const limited = {
    ...(limit !== undefined && { limit: { ...limit, key: limitKeyIn(namespace, limit.key) } }),
    ...(outerLimit !== undefined && { outerLimit: { ...outerLimit, key: limitKeyIn(namespace, outerLimit.key) } }),
  };
  const versioned = task.rollout && { rollout: { ...task.rollout, name: qualified(namespace, task.rollout.name) } };
  return { ...task, id: qualified(namespace, id), ...limited, ...versioned };
}

function limitKeyIn(namespace: string, key: string): string {
  const own = qualified(namespace, key);
  return own.length <= LIMITS.dedupeKeyLength ? own : qualified(namespace, hashedKey(key));
}

/** A name like `mail:welcome` has a namespace, which would keep its limit from being shared. Returns an error if so. */
export function validateSharedKey(name: string, limitKey: string): string | undefined {
  const namespace = namespaceOf(name);
  if (namespace === '' || namespaceOf(limitKey) === namespace) return undefined;
  return (
    `the colon in "${name}" puts the task in the namespace "${namespace}", so other tasks could not share its limit; ` +
    `rename the task to "${name.replace(':', '.')}", or start the key with "${namespace}:" if the namespace is intended`
  );
}

/** Returns an error if a task's id already has a namespace other than the requested one. */
export function validateTaskNamespaces(
  tasks: readonly TaskDefinition[],
  namespace: string | undefined,
): string | undefined {
  const other = tasks.find(({ id }) => namespaceOf(id) !== '' && !isIn(namespace, id));
  return (
    other &&
    `namespace ${namespace}: the file puts ${other.id} in namespace ${namespaceOf(other.id)}; remove one of the two settings`
  );
}

/** Whether an id is in the namespace. Every id matches if `namespace` is undefined. */
export function isIn(namespace: string | undefined, id: string): boolean {
  return namespace === undefined || namespaceOf(id) === namespace;
}

/** Qualifies the `task` filter of a list request with the request's namespace. */
export function withinNamespace<Query extends { readonly namespace?: string; readonly task?: string }>(
  query: Query,
): Query {
  const { namespace = '', task } = query;
  return task === undefined ? query : { ...query, task: qualified(namespace, task) };
}
