// Lets each call to a sink time out. The sink has done its work by then, so a retry can repeat the effect.
//
// An observed run does not show a call's timeout. So a *probe* repeats the run with the reply held for a long time, and notes
// when the caller gives up. The trial then holds the reply for that long. A caller that never gives up gets no trial, because a
// long wait would only make the test's client time out.
import type { NodeId } from '../../../runtime/actor/address.js';
import { giveUpUsOf, lateReplyFault, requestsLike, type UsualCall } from '../ordering/late-replies.js';
import { isMessage, routeOf, type LoggedActivity, type Message } from '../ordering/messages.js';
import { countUpTo, groupBy, itemAt, uniqueBy } from '../../../runtime/collections/lists.js';
import { TIER } from './candidate.js';
import type { SearchOptions } from './options.js';
import type { ClientRequest, RunWith, Timeline } from './timeline.js';
import { REPEAT_PENALTY, type Trial } from './trials.js';
import type { Workload } from './workload.js';

interface ObservedCall extends UsualCall {
  readonly timeline: Timeline;
  /** Calls with the same description form a group. */
  readonly description: string;
}

/** Only this many calls of a group get a probe. The others are held for the longest timeout that those probes have shown. */
const PROBES_PER_GROUP = 4;
/** Only this many calls of a group get a trial, because a poller keeps calling for as long as the run lasts. */
const CALLS_PER_GROUP = 20;
/** A reply that the caller has abandoned arrives this long afterwards, when the caller has moved on. */
const LINGER_MS = 1_000;

export function timeoutTrialsOf({ timelines, options }: Workload, runWith: RunWith): readonly Trial[] {
  const groupsOfRuns = timelines.flatMap((timeline) => [
    ...groupBy(callsOf(timeline, options), ({ description }) => description),
  ]);
  // Other orders mostly repeat the same calls, so the run with the most calls of a group supplies it.
  const largestFirst = groupsOfRuns.sort(([, a], [, b]) => b.length - a.length);
  const groups = uniqueBy(largestFirst, ([description]) => description);
  return groups.flatMap(([, calls]) => trialsOfGroup(calls.slice(0, CALLS_PER_GROUP), options.callers, runWith));
}

function trialsOfGroup(
  calls: readonly ObservedCall[],
  callers: ReadonlySet<NodeId>,
  runWith: RunWith,
): readonly Trial[] {
  /** The timeout of each probed call, or zero if the caller kept waiting. */
  const probedMs = calls.slice(0, PROBES_PER_GROUP).map((call) => {
    const probe = runWith(call.timeline.routing, lateReplyFault(call.reply));
    const giveUpUs = giveUpUsOf(call, probe.activities, callers);
    return giveUpUs === undefined ? 0 : Math.ceil((giveUpUs - call.reply.atUs) / 1000);
  });
  return calls.flatMap(({ description, reply, timeline: { routing } }, index): Trial[] => {
    const timeoutMs = probedMs[index] ?? Math.max(...probedMs);
    if (timeoutMs <= 0) return [];
    const faults = [lateReplyFault(reply, timeoutMs + LINGER_MS)];
    return [
      { kind: 'late', description, faults, routing, atUs: reply.atUs, rank: TIER.first + REPEAT_PENALTY * index },
    ];
  });
}

/**
 * The servers' calls that a sink answered. The client's own calls are left out, because a test may ask a sink what it has
 * received.
 */
function callsOf(timeline: Timeline, { sinks, callers, settleMs }: SearchOptions): readonly ObservedCall[] {
  const { activities, requests } = timeline;
  const unanswered = new Map<string, Message>();
  const usualCounts = new Map<string, number>();
  const calls: ObservedCall[] = [];
  for (const message of activities.filter(isMessage)) {
    const { type, connection, peer, at } = message;
    const request = unanswered.get(connection);
    if (type === 'socket:request' && sinks.has(peer) && callers.has(at.node))
      unanswered.set(connection, request ?? message);
    if (type !== 'socket:response' || request === undefined) continue;
    unanswered.delete(connection);
    const calledUs = request.call?.atUs ?? request.atUs;
    const isWaiting = ({ startUs, endUs }: ClientRequest): boolean => startUs <= calledUs && message.atUs <= endUs;
    const waiting = requests.findLast(isWaiting);
    const usualCount = usualCounts.get(request.subject) ?? requestsLike(request, activities, callers).length;
    usualCounts.set(request.subject, usualCount);
    calls.push({
      request,
      reply: message,
      timeline,
      usualCount,
      workStartUs: waiting?.message.atUs ?? busySinceUs(request, activities, settleMs * 1000),
      description: `${waiting?.route ?? 'background work'} getting a late reply from ${request.peer} (${routeOf(request)})`,
    });
  }
  return calls;
}

/** Estimates when the background work that sent a request started: at the end of its node's last silence of `settleUs`. */
function busySinceUs(request: Message, activities: readonly LoggedActivity[], settleUs: number): number {
  let sinceUs = request.call?.atUs ?? request.atUs;
  for (let index = countUpTo(activities, ({ atUs }) => atUs, sinceUs) - 1; index >= 0; index--) {
    const { atUs, nodeIndex, connection } = itemAt(activities, index);
    if (atUs < sinceUs - settleUs) break;
    if (nodeIndex === request.nodeIndex && connection !== undefined) sinceUs = atUs;
  }
  return sinceUs - settleUs;
}
