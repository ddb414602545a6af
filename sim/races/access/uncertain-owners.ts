// Marks the statements whose owner may be wrong, so that a report says "work started by POST /a" and not "POST /a".
//
// The rule: a statement is certainly a request's own if the response waited for it. Otherwise, if another request has run on
// the same node, it may be that request's task in a queue. A queue that returns nothing leaves no other trace.
import type { Work } from './access.js';
import type { Origin } from './records.js';
import type { Owned, Works } from './works.js';

/** The statements that led to the reply `after` have served several requests, from the reply `since` on. Both are ids. */
export interface Batch {
  readonly node: string;
  readonly after: number;
  readonly since: number;
}

/**
 * The statements that count for a request, but may have been sent for another one.
 * @param responses All requests in the order of their arrival, with the origin of the response if that is known.
 */
export function findUncertain(
  statements: readonly Owned[],
  works: Works,
  responses: ReadonlyMap<Work, Origin | undefined>,
  batches: readonly Batch[],
): ReadonlySet<Owned> {
  const awaited = new Set<Owned>();
  const uncertain = new Set<Owned>();
  // Each statement links to the one that its code awaited before, so these loops follow a chain backwards.
  for (const [work, origin = {}] of responses)
    for (let one = works.awaitedBy(work.node, origin); one?.work === work; one = one.awaited) awaited.add(one);
  for (const { node, after, since } of batches) {
    const isNew = (one: Owned): boolean => !uncertain.has(one) && one.call.replyIds.some((id) => id > since);
    for (let one = works.awaitedBy(node, { after }); one && isNew(one); one = one.awaited) uncertain.add(one);
  }
  const aloneUntil = findAloneUntil(responses.keys());
  for (const one of statements) {
    const { work, call, isDelivered } = one;
    // A transaction does not change hands, even if a lost connection hides who awaited its statement.
    if (one.awaited?.call.exchange.isInTransaction && awaited.has(one.awaited)) awaited.add(one);
    // If the origin of the response is unknown, assume that it awaited every statement that was sent before it.
    const isUnawaited = responses.get(work) ? !awaited.has(one) : call.sent.order > (work.ended?.order ?? Infinity);
    const hasCompany = call.sent.order > (aloneUntil.get(work) ?? Infinity);
    if (isUnawaited && !isDelivered && hasCompany) uncertain.add(one);
  }
  return uncertain;
}

/** For each request, the `order` from which another request on its node could have added a task to its queue. */
function findAloneUntil(requests: Iterable<Work>): ReadonlyMap<Work, number> {
  const orders = new Map<Work, number>();
  const nodes = new Map<string, { readonly last: Work; readonly busyUntil: number }>();
  for (const work of requests) {
    const { node, started, ended } = work;
    const { last, busyUntil = 0 } = nodes.get(node) ?? {};
    // The previous request is alone no longer. Nor is this one, if an earlier one is still running.
    if (last !== undefined && !orders.has(last)) orders.set(last, started.order);
    if (busyUntil > started.order) orders.set(work, started.order);
    nodes.set(node, { last: work, busyUntil: Math.max(busyUntil, ended?.order ?? Infinity) });
  }
  return orders;
}
