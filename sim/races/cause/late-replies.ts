// Describes a `late-reply` fault for the report of a cause: which reply was held, for how long, and whether the caller sent its
// request again.
import { lateReply } from '../../faults/kinds/database.js';
import type { PlannedFault } from '../../faults/plan.js';
import { isSameTrigger, routeOf } from '../ordering/messages.js';
import { durationText } from './table.js';
import { periodOf, type Trial } from './trials.js';

export function isLateReply({ fault }: PlannedFault): boolean {
  return fault === lateReply.name;
}

/** For example `bank got api's POST /refunds, but its reply came late: api had none for 5 s, and sent the request again.` */
export function describeLateReplies(faults: readonly PlannedFault[], failing: Trial, passing: Trial): string[] {
  return faults.filter(isLateReply).flatMap(({ name, at }) => {
    const reply = failing.messages.find((message) => isSameTrigger(message.at, at));
    if (reply?.type !== 'socket:response') return [];
    const request = failing.messages.findLast(
      ({ type, connection, atUs }) => type === 'socket:request' && connection === reply.connection && atUs < reply.atUs,
    );
    if (request === undefined) return [];
    const countIn = ({ messages }: Trial): number =>
      messages.filter((one) => one.subject === request.subject && one.at.node === request.at.node).length;
    const hasRepeated = countIn(failing) > countIn(passing);
    const { startUs, endUs } = periodOf(failing, name);
    const [sink, caller] = [reply.at.node, reply.peer];
    return `${sink} got ${caller}'s ${routeOf(request) || 'request'}, but its reply came late: ${caller} had none for ${durationText(endUs - startUs)}${hasRepeated ? ', and sent the request again' : ''}.`;
  });
}
