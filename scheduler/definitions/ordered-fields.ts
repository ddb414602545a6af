import { readServiceUrl } from './service-url.js';
import type { Executor, TaskDefinition } from './task.js';

export const NEEDS_ORDER =
  'needs a coordinator that keeps one order of all changes; use raft, lease or etcd instead of gossip';

/** The first field of a task that came with `ROLLOUTS_VERSION`. None of them can be kept to on gossip. */
export function findOrderedField(task: TaskDefinition): string | undefined {
  if (task.rollout !== undefined) return 'rollout';
  if (task.attributes !== undefined) return 'attributes';
  if (task.dedupeForMs !== undefined) return 'dedupeFor';
  if (task.limit?.retryBudget !== undefined) return 'limit.retryBudget';
  return namesService(task.executor) ? 'the address of a service' : undefined;
}

function namesService(executor: Executor): boolean {
  if (executor.kind === 'http') return readServiceUrl(executor.url) !== undefined;
  if (executor.kind !== 'workflow') return false;
  return executor.steps.some((step) => namesService(step.executor) || (step.undo && namesService(step.undo.executor)));
}
