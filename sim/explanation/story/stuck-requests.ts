// A client that never finishes names no request in its violation. Its last requests show what it was waiting for.
import type { NodeId } from '../../../runtime/actor/address.js';
import type { StepAddress } from '../../../runtime/actor/envelope.js';
import { subjectsOf, type Subject } from '../../properties/subjects.js';
import type { ProcessSteps } from '../process/process-steps.js';

/** An HTTP request that a node was still repeating, or still waiting for, when the run ended. */
export interface StuckRequest {
  /** The steps that last sent and received the request, and those that sent and received a response after that. */
  readonly steps: readonly StepAddress[];
  /** The ids in its target and its body. */
  readonly ids: readonly Subject[];
  readonly note: string;
}

const REQUESTS_MAX = 2;
/** A request is still being repeated if it was sent in the last quarter of the run. */
const LATE_SHARE = 0.75;
const REPEATS_MIN = 3;

/** Returns the requests of these nodes that were repeated until the end. If there is none, returns the last without a response. */
export function findStuckRequests(
  steps: ProcessSteps,
  nodes: ReadonlySet<NodeId>,
  endUs: number,
): readonly StuckRequest[] {
  const own = [...steps.values()].filter(({ node }) => nodes.has(node));
  const responses = own.flatMap(({ received, atUs }) => received.map((transfer) => ({ ...transfer, atUs })));
  const requests = own.flatMap(({ sent, atUs }) =>
    sent.filter(({ request }) => request !== undefined).map((transfer) => ({ ...transfer, atUs })),
  );
  const lastOfEach = [...Map.groupBy(requests, ({ text }) => text).values()].flatMap((copies) => {
    const withResponses = copies.map((copy) => ({
      ...copy,
      count: copies.length,
      response: responses.find(
        ({ from, text, atUs }) => from === copy.to && atUs >= copy.atUs && text.includes(`(for ${copy.request})`),
      ),
    }));
    // The response to the very last copy may still be in flight.
    return withResponses.slice(-2).findLast(({ response }) => response !== undefined) ?? withResponses.slice(-1);
  });
  const repeated = lastOfEach.filter(({ count, atUs }) => count >= REPEATS_MIN && atUs >= LATE_SHARE * endUs);
  const stuck = repeated.length > 0 ? repeated : lastOfEach.filter(({ response }) => response === undefined);
  return stuck.slice(-REQUESTS_MAX).map(({ request, text, count, sentAt, receivedAt, response }) => ({
    steps: [sentAt, receivedAt, response?.sentAt].filter((step) => step !== undefined),
    ids: subjectsOf(text.replaceAll(/[^\w-]/g, ' '), []).named.filter(({ value }) => typeof value === 'string'),
    note:
      repeated.length > 0
        ? `${request} was sent ${count} times, until the end of the run`
        : `${request} never got a response`,
  }));
}
