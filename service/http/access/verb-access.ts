import type { TaskDefinition } from '../../../scheduler/model/index.js';
import { rowOf } from '../../client/request-table.js';
import type { StreamRequestBody } from '../../control/control-protocol.js';
import { describeRole, includesRole, type Caller } from '../../client/roles.js';
import { withoutSecretValues } from './hidden-values.js';
import { confineControlRequest, outsideOf } from './namespace-scope.js';

/** Restricts a control request to the caller's role and namespace. Returns the reason if the request is forbidden. */
export function authorizeRequest<Request extends StreamRequestBody>(
  request: Request,
  caller: Caller,
): Request | string {
  const { name, role, namespace } = caller;
  const needed = rowOf(request.verb).role;
  if (needed === null) return `${request.verb} works only on the node's own control socket`;
  if (!includesRole(role, needed)) {
    return `${request.verb} needs the role ${describeRole(needed)}, and the token ${name} has the role ${role}`;
  }
  const confined = namespace === undefined ? request : confineControlRequest(request, namespace);
  if (confined === undefined) return outsideOf(namespace ?? '');
  if (confined.verb !== 'submit' || includesRole(role, 'operator')) return confined as Request;
  return findForbiddenSchedule([confined.task], caller) ?? ({ ...confined, ...submitOptionsOf(caller) } as Request);
}

/**
 * Hides the secrets of definitions in a control response. An operator sees them, because `schedule diff` compares them.
 */
export function visibleReply<Reply>(reply: Reply, { role }: Caller): Reply {
  return includesRole(role, 'operator') ? reply : withoutSecretValues(reply);
}

/** A producer cannot create or replace a schedule. Returns the reason if one of the tasks would. */
export function findForbiddenSchedule(tasks: readonly TaskDefinition[], { name, role }: Caller): string | undefined {
  const task = includesRole(role, 'operator') ? undefined : tasks.find(({ schedule }) => schedule.kind === 'cron');
  return task && `the schedule ${task.id} needs the role operator, and the token ${name} has the role ${role}`;
}

/** Submitting a run removes the schedule with the same id by default. A producer must not do that. */
export function submitOptionsOf({ role }: Caller): { readonly keepsSchedule?: true } {
  return includesRole(role, 'operator') ? {} : { keepsSchedule: true };
}
