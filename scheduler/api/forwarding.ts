import { addressOf } from '../../runtime/address.js';
import { NEEDS_ORDER } from '../definitions/ordered-fields.js';
import { ROLLOUTS_VERSION } from '../upgrade/versions.js';
import { isYoung, reachedVersion } from './awaited-version.js';
import { fail, refuse, TRY_AGAIN } from './forwarded.js';
import type { ApiContext, ApiState, SchedulerRequest } from './messages.js';

/** A handler that leaves a request to another actor of this node, where the cluster can serve it at all. */
export function forwardTo(actor: string): (context: ApiContext, state: ApiState, request: SchedulerRequest) => void {
  return (context, state, request) => {
    const replyTo = context.replyTo();
    if (!state.options.assigns) return refuse(context, replyTo, `this ${NEEDS_ORDER}`);
    const reached = reachedVersion(context, state) ?? 0;
    if (reached >= ROLLOUTS_VERSION) return context.send(addressOf(context.node, actor), { ...request, replyTo });
    if (reached === 0 || isYoung(context, state)) return fail(context, replyTo, TRY_AGAIN);
    const remedy = 'ask again when all its nodes run this release';
    refuse(
      context,
      replyTo,
      `this needs version ${ROLLOUTS_VERSION} of the cluster, which is at ${reached}; ${remedy}`,
    );
  };
}
