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
import { isBefore, type Moment, type Work } from './access.js';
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

/** All requests in the order of their arrival, with the origin of the response if that is known. */
type Responses = ReadonlyMap<Work, Origin | undefined>;

/** The statements that count for a request, but may have been sent for another one. */
export function findUncertain(
  sent: readonly Owned[],
  works: Works,
  responses: Responses,
  batches: Batch[],
): Set<Owned> {
  return findUnawaited(sent, works, responses).union(findBatched(works, batches));
}

/** The statements that some code had awaited, latest first: `last`, the one awaited before it was sent, and so on. */
function* awaitedChain(last: Owned | undefined): Generator<Owned> {
  for (let one = last; one !== undefined; one = one.awaited) yield one;
}

/** Case 1: the statements that their request's response did not await, and that were sent once it was no longer alone. */
function findUnawaited(statements: readonly Owned[], works: Works, responses: Responses): ReadonlySet<Owned> {
  const awaitedByResponse = new Set<Owned>();
  for (const [work, origin = {}] of responses) {
    for (const one of awaitedChain(works.awaitedBy(work.node, origin))) {
      if (one.work !== work) break;
      awaitedByResponse.add(one);
    }
  }
  const aloneUntil = findAloneUntil(responses.keys());
  const uncertain = new Set<Owned>();
  for (const one of statements) {
    const { work, call, isDelivered } = one;
    // If the response awaited a statement of an open transaction, the next statement is the request's too. This matters
    // when a lost connection leaves that next one without a reply to link to.
    if (one.awaited?.call.exchange.isInTransaction && awaitedByResponse.has(one.awaited)) awaitedByResponse.add(one);
    // If the origin of the response is unknown, assume that it awaited every statement that was sent before it.
    const isUnawaited = responses.get(work) ? !awaitedByResponse.has(one) : isBefore(work.ended, call.sent);
    const hasCompany = isBefore(aloneUntil.get(work), call.sent);
    if (isUnawaited && !isDelivered && hasCompany) uncertain.add(one);
  }
  return uncertain;
}

/** Case 2: the statements that a queue's code awaited during a batch. */
function findBatched(works: Works, batches: readonly Batch[]): ReadonlySet<Owned> {
  const batched = new Set<Owned>();
  for (const { node, after, since } of batches) {
    for (const one of awaitedChain(works.awaitedBy(node, { after }))) {
      if (batched.has(one) || one.call.replyIds.every((id) => id <= since)) break;
      batched.add(one);
    }
  }
  return batched;
}

/** When each request stopped being the only one on its node. A request that stayed alone has no entry. */
function findAloneUntil(requests: Iterable<Work>): ReadonlyMap<Work, Moment> {
  const aloneUntil = new Map<Work, Moment>();
  for (const ofNode of Map.groupBy(requests, ({ node }) => node).values()) {
    /** Of the earlier requests, the one that ends last. */
    let longest: Work | undefined;
    for (const [index, work] of ofNode.entries()) {
      const next = ofNode[index + 1];
      if (longest && isBefore(work.started, longest.ended)) aloneUntil.set(work, work.started);
      else if (next) aloneUntil.set(work, next.started);
      if (!longest || isBefore(longest.ended, work.ended)) longest = work;
    }
  }
  return aloneUntil;
}
