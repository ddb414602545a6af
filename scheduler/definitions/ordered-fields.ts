import type { TaskDefinition } from './task.js';

export const NEEDS_ORDER =
  'needs a coordinator that keeps one order of all changes; use raft, lease or etcd instead of gossip';

/** The first field of a task that came with `ROLLOUTS_VERSION`. None of them can be kept to on gossip. */
export function findOrderedField(task: TaskDefinition): string | undefined {
  if (task.rollout !== undefined) return 'rollout';
  if (task.attributes !== undefined) return 'attributes';
  return undefined;
}
