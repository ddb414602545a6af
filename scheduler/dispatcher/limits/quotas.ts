import type { StoreClient } from '../../../protocols/recipes/client/client.js';
import { entriesOf, isFilled, openMirror, type Change } from '../../../protocols/recipes/client/mirror.js';
import { namespaceOf } from '../../model/namespaces/names.js';
import { quotaIn } from '../../model/namespaces/quota.js';
import { ownLimitsOf, type StartLimit } from '../../model/start-limit.js';
import type { TaskDefinition } from '../../model/task.js';
import { KEYS, lastPartOf, quotaKey } from '../../store/keys.js';
import type { DispatcherContext } from '../messages.js';
import { releaseQueues, type Queues } from '../queues/heads.js';

/* A namespace's quota is treated as one more limit. Quotas are read when the first task with a namespace appears. */

export const QUOTAS_MIRROR = 'quotas';
/**
 * Queues of namespaced tasks wait on this key until the quotas are read. The slash keeps it distinct from limit keys.
 */
export const QUOTAS_UNREAD = 'quotas/';
const RESYNC_MS = 30_000;

export function namespaceGate(namespace: string): string {
  return `namespace/${namespace}`;
}

export function knowsQuotas(context: DispatcherContext, store: StoreClient): boolean {
  if (!store.mirrors.has(QUOTAS_MIRROR))
    openMirror(context, store, QUOTAS_MIRROR, KEYS.quotas, { resyncMs: RESYNC_MS });
  return isFilled(store, QUOTAS_MIRROR);
}

export function quotaAsLimit(store: StoreClient, namespace: string): StartLimit {
  return { ...quotaIn(entriesOf(store, QUOTAS_MIRROR).get(quotaKey(namespace))), key: namespaceGate(namespace) };
}

/** The task's own limits and its namespace's quota, where they exist. */
export function limitsOf(store: StoreClient, task: TaskDefinition): readonly StartLimit[] {
  const own = ownLimitsOf(task);
  const namespace = namespaceOf(task.id);
  return namespace === '' ? own : [...own, quotaAsLimit(store, namespace)];
}

export function quotasChanged(queues: Queues, changes: readonly Change[]): void {
  for (const { key, after } of changes) {
    const { weight } = quotaIn(after);
    if (weight === undefined) queues.weights.delete(lastPartOf(key));
    else queues.weights.set(lastPartOf(key), weight);
  }
  releaseQueues(queues, [QUOTAS_UNREAD, ...changes.map(({ key }) => namespaceGate(lastPartOf(key)))]);
}
