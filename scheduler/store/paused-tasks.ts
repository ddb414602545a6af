import type { Compare } from '../../protocols/coordinator/index.js';
import type { StoreClient, StoreContext } from '../../protocols/recipes/client/client.js';
import { entriesOf, openMirror } from '../../protocols/recipes/client/mirror.js';
import type { TaskDefinition } from '../model/task.js';
import { namespaceOf, qualified } from '../model/namespaces/names.js';
import { KEYS, pausedTaskKey } from './keys.js';
import { rootRunIdOf } from '../model/run/ids.js';
import { isAbsent } from './operations.js';

type NamedTask = Pick<TaskDefinition, 'id' | 'executor'>;

export const PAUSED_TASKS_MIRROR = 'paused-tasks';
const RESYNC_MS = 30_000;

/**
 * Returns every name that can be used to pause a run. These are its task id and its function name, with and without the
 * namespace. The function name is needed because a schedule from the library has its own id. A step uses the names of
 * its workflow.
 */
export function pauseNamesOf(task: NamedTask): readonly string[] {
  const id = rootRunIdOf(task.id);
  return [id, ...functionNamesOf(task).filter((name) => name !== id)];
}

/** Like `pauseNamesOf`, but returns only the function names. */
export function functionNamesOf({ id, executor }: NamedTask): readonly string[] {
  if (executor.kind !== 'function') return [];
  const name = rootRunIdOf(executor.name);
  const inNamespace = qualified(namespaceOf(id), name);
  return inNamespace === name ? [name] : [name, inNamespace];
}

/** Transaction conditions that fail if the task is paused. Every assignment includes them. */
export function isNotPaused(task: NamedTask): readonly Compare[] {
  return pauseNamesOf(task).map((name) => isAbsent(pausedTaskKey(name)));
}

export function followPausedTasks(context: StoreContext, store: StoreClient): void {
  openMirror(context, store, PAUSED_TASKS_MIRROR, KEYS.pausedTasks, { resyncMs: RESYNC_MS });
}

/** The names under which a task is paused, according to this actor's watch cache. */
export function knownPausesOf(store: StoreClient, task: NamedTask): readonly string[] {
  const paused = entriesOf(store, PAUSED_TASKS_MIRROR);
  return paused.size === 0 ? [] : pauseNamesOf(task).filter((name) => paused.has(pausedTaskKey(name)));
}
