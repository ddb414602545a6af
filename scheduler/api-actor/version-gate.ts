import { findFieldNeedingOrder, neededVersion } from '../upgrade/definition-requirements.js';
import type { TaskDefinition } from '../model/task.js';
import { followVersion, isVersionKnown, knownVersion, VERSION_MIRROR } from '../upgrade/cluster-version.js';
import { releaseVersionOf, VERSION_11, VERSION_12 } from '../model/cluster-versions.js';
import type { ApiContext, ApiState } from './state.js';
import { hasInputTypes } from '../model/values/input-types.js';
import { addressOf } from '../../runtime/actor/address.js';
import type { SchedulerRequest } from '../requests/messages.js';
import { askToRetry, callerOf, reject, rejectSubmission, type Caller, type Submitter } from '../requests/responses.js';

/**
 * A new cluster raises its version within seconds. So the API actor does not reject requests for a higher version right
 * after it starts. For this long, it asks the caller to retry instead.
 */
const STARTUP_WAIT_MS = 15_000;
/**
 * After each change of the cluster version, callers are asked to retry for this long too. `STARTUP_WAIT_MS` alone is
 * not enough, because the node may spend all that time waiting for its peers.
 */
const NEXT_VERSION_WAIT_MS = 5_000;

export const TYPED_INPUT = 'an input that is not plain JSON or bytes, such as one with a Date,';

/**
 * Returns whether the cluster has reached version `needed`, is likely to reach it soon, or cannot reach it until its
 * nodes are upgraded.
 */
export function versionStatus(
  context: ApiContext,
  state: ApiState,
  needed: number,
  waitMs = STARTUP_WAIT_MS,
): 'reached' | 'awaited' | 'lacking' {
  const { store, startedMs, version } = state;
  if (!store.mirrors.has(VERSION_MIRROR)) followVersion(context, store);
  if (!isVersionKnown(store)) return 'awaited';
  if (releaseVersionOf(knownVersion(store)) >= needed) return 'reached';
  return context.nowMs() < Math.max(startedMs + waitMs, version.sinceMs + NEXT_VERSION_WAIT_MS) ? 'awaited' : 'lacking';
}

/**
 * Returns true if the cluster version is too low for this definition. In that case it also responds to the submitter,
 * with a rejection or, if the version should rise soon, a request to retry.
 */
export function isTaskBlocked(context: ApiContext, state: ApiState, caller: Submitter, task: TaskDefinition): boolean {
  const needed = neededVersion(task);
  if (needed === 1) return false;
  const field = state.options.assigns ? undefined : findFieldNeedingOrder(task);
  if (field === undefined) {
    return isBlockedByVersion(context, state, caller, needed, hasInputTypes(task) ? TYPED_INPUT : 'this definition');
  }
  rejectSubmission(context, caller, `${field}: ${needsDispatcher('this field')}, or leave the field out`);
  return true;
}

export function needsDispatcher(subject: string): string {
  return `${subject} needs a dispatcher, and a gossip cluster has none; use the coordinator raft, lease or etcd`;
}

/**
 * Returns true if the Buffers in a run's input should keep their type, which needs cluster version 12. Otherwise they
 * are stored as plain bytes, as in older releases. Also returns true in a new cluster that is still at version 1, so
 * that the request waits for version 12.
 */
export function keepsBuffers(context: ApiContext, state: ApiState): boolean {
  const status = versionStatus(context, state, VERSION_12);
  return status === 'reached' || (status === 'awaited' && knownVersion(state.store) === 1);
}

export function noteVersion(context: ApiContext, { store, version }: ApiState): void {
  if (!isVersionKnown(store) || knownVersion(store) === version.seen) return;
  version.seen = knownVersion(store);
  version.sinceMs = context.nowMs();
}

/**
 * Returns true if the cluster is below version `needed`. In that case it also rejects the request or asks for a retry.
 */
export function isBlockedByVersion(
  context: ApiContext,
  state: ApiState,
  caller: Caller | Submitter,
  needed: number,
  subject: string,
): boolean {
  const status = versionStatus(context, state, needed);
  if (status === 'reached') return false;
  const reason =
    `${subject} needs cluster version ${needed}, but the cluster is at version ${knownVersion(state.store)}; ` +
    'retry when all nodes are up and run this release without stayAtVersion ' +
    '(the log event "version-waits" lists the nodes that are not ready)';
  if (status === 'awaited') askToRetry(context, caller);
  else if ('submissionId' in caller) rejectSubmission(context, caller, reason, { awaitsVersion: needed });
  else reject(context, caller, reason);
  return true;
}

/** Returns a handler that forwards a request to another actor on this node, if the cluster supports the request. */
export function forwardTo(actor: string): (context: ApiContext, state: ApiState, request: SchedulerRequest) => void {
  return (context, state, request) => {
    const caller = callerOf(context);
    if (!state.options.assigns) return reject(context, caller, needsDispatcher('this request'));
    if (isBlockedByVersion(context, state, caller, VERSION_11, 'this request')) return;
    context.send(addressOf(context.node, actor), { ...request, ...caller });
  };
}
