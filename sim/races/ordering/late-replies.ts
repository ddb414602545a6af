// Simulates a slow outside service. The fault `late-reply` holds a sink's reply. `giveUpUsOf` examines a run with that fault,
// and finds when the caller stopped waiting.
import type { NodeId } from '../../../runtime/actor/address.js';
import { lateReply } from '../../faults/kinds/database.js';
import type { PlannedFault } from '../../faults/plan.js';
import type { LoggedActivity, Message } from './messages.js';

/**
 * The longest hold. It outlasts a timeout of two minutes. It stays below the 300 s after which `fetch` gives up by itself,
 * because the application did not choose that timeout.
 */
export const LATE_REPLY_MAX_MS = 125_000;

/** A request to a sink, and the first write of its reply. */
export interface OutsideCall {
  readonly request: Message;
  readonly reply: Message;
}

/** What a run without the fault shows about a call. */
export interface UsualCall extends OutsideCall {
  /** When the work that made the call started. A timer that was set before then cannot be the call's timeout. */
  readonly workStartUs: number;
  /** How many requests of this kind the sink got in the whole run. */
  readonly usualCount: number;
}

/** Holds a reply for `forMs`, or until the caller closes the connection. */
export function lateReplyFault({ at, peer }: Message, forMs = LATE_REPLY_MAX_MS): PlannedFault {
  return { name: lateReply.name, fault: lateReply.name, at, target: { kind: 'node', node: peer }, forMs, params: {} };
}

/** The requests of `callers` that have the same receiver and route as this one. */
export function requestsLike(
  { subject }: Message,
  activities: readonly LoggedActivity[],
  callers: ReadonlySet<NodeId>,
): readonly LoggedActivity[] {
  return activities.filter(
    (one) => one.type === 'socket:request' && one.subject === subject && callers.has(one.at.node),
  );
}

/**
 * Returns when the caller gave up on a held reply, or undefined if it kept waiting. The caller has given up when it closes the
 * connection. If it does not close it, the time is that of the latest other sign: a timer of its work wakes the application (as
 * in `Promise.race`), or the request is sent again.
 *
 * @param activities The activities of the run in which the reply was held.
 * @param callers All servers, because the timeout may be in a server that waits for the caller.
 */
export function giveUpUsOf(
  { request, reply, workStartUs, usualCount }: UsualCall,
  activities: readonly LoggedActivity[],
  callers: ReadonlySet<NodeId>,
): number | undefined {
  const later = activities.filter(({ atUs }) => atUs > reply.atUs);
  const end = later.find(
    ({ type, connection, at }) =>
      connection === reply.connection && at.node === reply.peer && (type === 'socket:close' || type === 'socket:read'),
  );
  if (end?.type === 'socket:close') return end.atUs;
  const timeouts = later.filter(
    ({ setUs, at }) => setUs !== undefined && setUs >= workStartUs && setUs <= reply.atUs && callers.has(at.node),
  );
  const repeat = requestsLike(request, activities, callers).slice(usualCount, usualCount + 1);
  const timesUs = [...timeouts, ...repeat].map(({ atUs }) => atUs).filter((atUs) => atUs < (end?.atUs ?? Infinity));
  return timesUs.length === 0 ? undefined : Math.max(...timesUs);
}
