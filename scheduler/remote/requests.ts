import { messages, t, type MessageOf, type Type } from '../../runtime/schema/schema.js';
import { SESSION_LIMITS } from '../remote-client/limits.js';
import type { WorkerRequest } from '../remote-client/protocol.js';

const workerRequestType: Type<WorkerRequest> = {
  describes: 'a request of a remote worker',
  // The actor validates the request itself, so that it can respond with the reason.
  check: (value, path) => t.plain.check(value, path),
};

/** The requests that a member's `sessions` actor accepts. */
export const sessionRequests = messages('session-request', {
  /**
   * A remote worker's request, with the name and namespace of the token that it carried. Send it with `ask`, and wait
   * for `responseTimeoutMs`. Reply: one of `workerResponses`.
   */
  'worker-request': { owner: t.string, namespace: t.optional(t.string), request: workerRequestType },
  /** The connection of a waiting poll has closed, so the worker has probably stopped. No reply. */
  'poll-abandoned': { owner: t.string, session: t.string, epoch: t.int, member: t.string },
  /** Ends this member's sessions that belong to a token that is not listed. No reply. */
  'keep-owners': { owners: t.array(t.string) },
});
export type SessionRequest = MessageOf<typeof sessionRequests>;

const RESPONSE_MS = 15_000;

/** How long a member may take to respond to a request. */
export function responseTimeoutMs(request: WorkerRequest): number {
  return RESPONSE_MS + (request.type === 'poll' ? Math.min(Math.max(0, request.waitMs), SESSION_LIMITS.waitMs) : 0);
}
