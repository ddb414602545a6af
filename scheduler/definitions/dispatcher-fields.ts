import { isRouted } from '../model/routing/route-class.js';
import type { TaskDefinition } from '../model/task.js';
import { fannedStepOf } from '../model/workflow/fan-out.js';
import { readServiceUrl } from '../model/executors/executor-fields.js';

/**
 * Some fields need a dispatcher, which the gossip coordinator does not have. Returns the task's first such field, named
 * as in a definitions file.
 */
export function findFieldNeedingDispatcher(task: TaskDefinition): string | undefined {
  const fanned = fannedStepOf(task);
  if (fanned !== undefined) return fanned.shards === undefined ? 'broadcast' : 'shards';
  if (task.executor.kind === 'workflow') return 'steps';
  if (isRouted(task)) return task.route === undefined ? 'namespace' : 'route';
  if (task.durable === true) return 'durable';
  if (task.limit !== undefined) return 'limit';
  if (task.dedupeWhileOpen === true) return 'dedupeWhileOpen';
  if (task.fairnessKey !== undefined) return 'fairnessKey';
  if (task.orderKey !== undefined) return 'orderKey';
  if (task.debounceMs !== undefined) return 'debounce';
  if (task.priority !== undefined) return 'priority';
  if (task.rollout !== undefined) return 'rollout';
  if (task.attributes !== undefined) return 'attributes';
  if (task.dedupeForMs !== undefined) return 'dedupeFor';
  const { executor, onFailure } = task;
  if (onFailure?.route !== undefined) return 'onFailure.route';
  const namesService = [executor, onFailure?.executor].some(
    (one) => one?.kind === 'http' && readServiceUrl(one.url) !== undefined,
  );
  return namesService ? 'the address of a service' : undefined;
}
