import { FORBIDDEN_NOTIFICATION, type JournalCall } from '../../../scheduler/durable/index.js';
import { includesRole, SUBMITS_RUNS, type Caller } from '../../client/roles.js';

/**
 * Only a token that may submit runs can make the cluster run a command or send a request. For any other token, this
 * marks the children that have such an `onFailure`, so that the call is refused.
 */
export function withAllowedNotifications(call: JournalCall, caller: Caller): JournalCall {
  if (call.kind !== 'append' || call.children === undefined || includesRole(caller.role, SUBMITS_RUNS)) return call;
  const children = call.children.map((child) => {
    const { onFailure, ...task } = child.task;
    if (onFailure === undefined || onFailure.executor.kind === 'function') return child;
    return { ...child, task: { ...task, dedupeKey: FORBIDDEN_NOTIFICATION } };
  });
  return { ...call, children };
}
