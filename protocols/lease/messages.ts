import { messages, t, type Infer, type MessageOf } from '../../runtime/schema/schema.js';
import {
  coordinatorErrorType,
  operationResultType,
  operationType,
  positionIn,
  storeUsageType,
  watchEventType,
} from '../coordinator/index.js';
import { outcomeType, storeCommandType } from '../store/index.js';
import { watchFilterFields } from './client-messages.js';

/** The actor path of the lease store on a store node. */
export const LEASE_STORE_ACTOR = 'lease-store';

const watchSpecType = t.object({
  watchId: t.string,
  prefix: t.string,
  ...watchFilterFields,
  /** 0 means from now on. The first batch reports the actual start revision. */
  nextRevision: t.int,
  /** The index of the next expected event within revision `nextRevision`. */
  nextEvent: t.optional(t.int),
  /** Requests a batch even if it is empty, to learn the watch's progress. */
  report: t.optional(t.bool),
});
export type WatchSpec = Infer<typeof watchSpecType>;

/**
 * Requests from members to the store. The network may lose, duplicate and delay messages, so every request has an id
 * that makes it safe to retry and identifies its response. Responses go to the sender.
 */
export const storeRequests = messages('store-request', {
  /**
   * `command.requestId` must not be empty. Only the store itself issues `lease-expire`. Response: `store-executed`.
   * `after` stands in for a position in the request id. Only a store that has reported a position understands it.
   */
  'store-execute': { command: storeCommandType, after: t.optional(t.int) },
  /** Linearizable. Response: `store-read-done`, or `store-read-failed` for an invalid read. */
  'store-read': { readId: t.string, operations: t.array(operationType) },
  /**
   * Renews a lease. Response: `store-kept` or `store-lease-gone`. The response echoes `attempt`, so the sender can
   * count the TTL from the time at which it sent that attempt.
   */
  'store-keep-alive': { leaseId: t.string, attempt: t.int },
  /**
   * Reads a lease's remaining time and, optionally, its keys. Response: `store-lease-time-left` or
   * `store-lease-unknown`.
   */
  'store-time-to-live': { readId: t.string, leaseId: t.string, keys: t.bool },
  /** Lists all leases. Response: `store-leases-listed`. */
  'store-leases': { readId: t.string },
  /**
   * Sent by a member every few hundred milliseconds. It lists all of the member's watches and the next revision that
   * each one expects, so the store can resend lost events or rebuild the watches after a restart. Watches that are not
   * listed are closed. `session` identifies this start of the member. `round` increases with each message, and the
   * store ignores a message that arrives out of order. Response: `store-watch-batch` for each watch that is new or
   * behind.
   */
  'store-watch': {
    session: t.string,
    round: t.int,
    watches: t.array(watchSpecType),
  },
  /**
   * Reports one watch's position and requests its next batch without waiting for the next round. Response:
   * `store-watch-batch`.
   */
  'store-watch-next': { session: t.string, watchId: t.string, nextRevision: t.int, nextEvent: t.optional(t.int) },
});
export type StoreRequest = MessageOf<typeof storeRequests>;

export const storeAnswers = messages('store-answer', {
  /**
   * Replicated store only: this server is not the leader, or cannot confirm that it is. The server can send this in
   * response to any request except watch requests. The request may have taken effect, and is safe to retry with the
   * same id. `leader` is the last known leader, or ''.
   */
  'store-elsewhere': { leader: t.string },
  /**
   * Replicated store only: acknowledges a `store-watch` message. The server has applied everything up to `revision`. An
   * empty `leader` means that the server knows no leader and may be missing updates.
   */
  'store-watching': { session: t.string, round: t.int, leader: t.string, revision: t.int },
  /**
   * `isFull` means that the store has reached `maxStateBytes`. The store still accepts writes, but clients should not
   * submit new work. `position` is the last applied index of the store's log.
   */
  'store-executed': {
    requestId: t.string,
    outcome: outcomeType,
    isFull: t.optional(t.bool),
    usage: t.optional(storeUsageType),
    position: t.optional(t.int),
  },
  'store-read-done': {
    readId: t.string,
    revision: t.int,
    results: t.array(operationResultType),
    usage: t.optional(storeUsageType),
  },
  'store-read-failed': { readId: t.string, detail: t.string },
  /**
   * The lease is valid for `ttlMs` after the store handled the request. The member can therefore safely count `ttlMs`
   * from when it sent the request.
   */
  'store-kept': { leaseId: t.string, attempt: t.int, ttlMs: t.int },
  'store-lease-gone': { leaseId: t.string, attempt: t.int },
  /**
   * `remainingMs` is the lease's remaining TTL when the store responded. Keys are sorted; `more` means that the list
   * was truncated.
   */
  'store-lease-time-left': {
    readId: t.string,
    leaseId: t.string,
    ttlMs: t.int,
    remainingMs: t.int,
    keys: t.array(t.string),
    more: t.bool,
  },
  'store-lease-unknown': { readId: t.string, leaseId: t.string },
  /** Lease ids, in the order granted. `more` means that the list was truncated. */
  'store-leases-listed': { readId: t.string, leases: t.array(t.string), more: t.bool },
  /**
   * All events of the watch from (`fromRevision`, `fromEvent`) up to but excluding (`nextRevision`, `nextEvent`).
   * `fromEvent` and `nextEvent` are event indexes within a revision, and default to 0. `revision` is the store's
   * current revision. If `revision` >= `nextRevision`, the watch has not caught up yet.
   */
  'store-watch-batch': {
    session: t.string,
    watchId: t.string,
    fromRevision: t.int,
    fromEvent: t.optional(t.int),
    nextRevision: t.int,
    nextEvent: t.optional(t.int),
    revision: t.int,
    changes: t.array(t.object({ revision: t.int, events: t.array(watchEventType) })),
  },
  'store-watch-failed': { session: t.string, watchId: t.string, error: coordinatorErrorType, detail: t.string },
});
export type StoreAnswer = MessageOf<typeof storeAnswers>;

/** Only a request whose id has a position gets one back, because a member of release 0.5.0 rejects the field. */
export function positionField(requestId: string, position: number): { position?: number } {
  return positionIn(requestId) === undefined ? {} : { position };
}
