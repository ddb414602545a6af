import { addressOf } from '../../runtime/actor/address.js';
import { findFieldNeedingDispatcher } from '../definitions/dispatcher-fields.js';
import { OLDEST_VERSION } from '../model/cluster-versions.js';
import type { TaskDefinition } from '../model/task.js';
import { hasFinalStep, stepsIn } from '../model/workflow/sub-workflows.js';
import type { SchedulerRequest } from '../requests/messages.js';
import { callerOf, reject } from '../requests/responses.js';
import type { ApiContext, ApiState } from './state.js';

const ONE_LIMIT =
  'limit: the task has another limit, and a run can have both only once all members are upgraded; give only one';
const NO_FINAL_STEP =
  "undo: a workflow's step can be 'impossible' only once all members are upgraded; upgrade them first";

/** The reason for rejecting a request in a cluster without a dispatcher. */
export function needsDispatcher(subject: string): string {
  return `${subject} needs a dispatcher, and a gossip cluster has none; use the coordinator raft, lease or etcd`;
}

/** Returns a validation error if a field of the task needs a dispatcher or a version that the cluster lacks. */
export function validateDispatcherFields(state: ApiState, task: TaskDefinition): string | undefined {
  const { options, clusterVersion } = state;
  if (task.outerLimit !== undefined && clusterVersion === OLDEST_VERSION) return ONE_LIMIT;
  if (clusterVersion === OLDEST_VERSION && stepsIn(task).some(hasFinalStep)) return NO_FINAL_STEP;
  const field = options.assigns ? undefined : findFieldNeedingDispatcher(task);
  return field && `${field}: ${needsDispatcher('this field')}, or leave the field out`;
}

/** Returns a handler that forwards a request to a local actor that exists only in a cluster with a dispatcher. */
export function forwardTo(actor: string): (context: ApiContext, state: ApiState, request: SchedulerRequest) => void {
  return (context, state, request) => {
    const caller = callerOf(context);
    if (!state.options.assigns) return reject(context, caller, needsDispatcher('this request'));
    context.send(addressOf(context.node, actor), { ...request, ...caller });
  };
}
