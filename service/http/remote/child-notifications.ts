import type { JournalCall } from '../../../scheduler/durable/index.js';
import { includesRole, SUBMITS_RUNS, type Caller } from '../../client/roles.js';
import type { Log } from '../../log/log.js';

/**
 * Only a token that may submit runs can make the cluster run a command or send a request. For any other token, this
 * removes such an `onFailure` from the children of a call. Refusing the call would fail their parent.
 */
export function withAllowedNotifications(call: JournalCall, caller: Caller, log: Log): JournalCall {
  if (call.kind !== 'append' || call.children === undefined || includesRole(caller.role, SUBMITS_RUNS)) return call;
  const ignored = new Set<string>();
  const children = call.children.map((child) => {
    const { onFailure, ...task } = child.task;
    if (onFailure === undefined || onFailure.executor.kind === 'function') return child;
    ignored.add(task.id);
    return { ...child, task };
  });
  const reason = `the token ${caller.name} may not submit runs, so the onFailure of a child can only name a task`;
  const remedy = 'give the worker a token with the role worker+producer';
  for (const task of ignored) log('warn', 'options-ignored', { task, options: 'onFailure', reason, remedy });
  return { ...call, children };
}
