// Marks the statements whose owner may be wrong, so that a report says "work started by POST /a" and not "POST /a".
//
// Code counts for the request that started it, which is wrong for a queue in memory. If request A starts the queue's
// loop and request B adds a task, the task's statements count for A. The tracer corrects that if the queue returns the
// task's result to B (`isDelivered`). Two cases remain uncertain:
//
// 1. The queue returns nothing. So any statement is suspect if A's response did not wait for it, and another request
// has run on the same node and could have added a task.
//
// 2. The queue serves several requests together, as a loader does that answers A and B with one SELECT. See `Batch`.
import type { Work } from './access.js';
import type { Origin } from './records.js';
import type { Owned, Works } from './works.js';

/**
 * The tracer saw a queue pass results to several requests in one callback, or out of order. It cannot tell for which
 * request the queue's latest statements ran. A node numbers its promises and replies with one counter, so ids give an
 * order: with `since` 10 and `after` 25, the queue's statements with replies 11 to 25 are uncertain.
 */
export interface Batch {
  readonly node: string;
  /** The id of the last reply that the queue's code had awaited. */
  readonly after: number;
  /** The id of the promise on which the served request waited. Earlier replies cannot have been for that caller. */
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
  const awaitedByResponse = new Set<Owned>();
  const uncertain = new Set<Owned>();
  // `one.awaited` is the statement that the code had awaited before it sent `one`. Following these links back from a
  // response gives the statements that are certainly the request's own.
  for (const [work, origin = {}] of responses)
    for (let one = works.awaitedBy(work.node, origin); one?.work === work; one = one.awaited)
      awaitedByResponse.add(one);
  // Case 2: follow the same links back from the batch's last reply.
  for (const { node, after, since } of batches) {
    const isUnmarkedInBatch = (one: Owned): boolean =>
      !uncertain.has(one) && one.call.replyIds.some((id) => id > since);
    for (let one = works.awaitedBy(node, { after }); one && isUnmarkedInBatch(one); one = one.awaited)
      uncertain.add(one);
  }
  // Case 1.
  const aloneUntil = findAloneUntil(responses.keys());
  for (const one of statements) {
    const { work, call, isDelivered } = one;
    // If the response awaited a statement of an open transaction, the next statement is the request's too. This matters
    // when a lost connection leaves that next one without a reply to link to.
    if (one.awaited?.call.exchange.isInTransaction && awaitedByResponse.has(one.awaited)) awaitedByResponse.add(one);
    // If the origin of the response is unknown, assume that it awaited every statement that was sent before it.
    const isUnawaited = responses.get(work)
      ? !awaitedByResponse.has(one)
      : call.sent.order > (work.ended?.order ?? Infinity);
    const hasCompany = call.sent.order > (aloneUntil.get(work) ?? Infinity);
    if (isUnawaited && !isDelivered && hasCompany) uncertain.add(one);
  }
  return uncertain;
}

/**
 * For each request, the `order` of the moment at which it stopped being the only request on its node. That is its own
 * start if an earlier request was still running, and otherwise the next request's start. Without either, it has no
 * entry.
 */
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
