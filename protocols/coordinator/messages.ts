import { messages, t, type Infer, type MessageOf } from '../../runtime/schema/schema.js';
import { compareType, coordinatorErrorType, keyValueType, operationResultType, operationType } from './operations.js';

/*
 * The coordinator API, as messages to the local coordinator actor. It follows etcd's v3 API: a key-value store with one
 * revision per change, compare-and-swap transactions, watches from a revision, leases and elections. As in etcd, an
 * operation list must not change a key twice (`invalid`), and a value comparison on a missing key is false.
 */
export const watchEventType = t.object({
  kind: t.oneOf('put', 'delete'),
  /** For a delete, this is the key's last entry, with the `modRevision` of the deletion and a null `value`. */
  entry: keyValueType,
  /** The previous entry, if requested. null if the key did not exist; absent if that revision is compacted. */
  previous: t.optional(t.nullable(keyValueType)),
});
export type WatchEvent = Infer<typeof watchEventType>;

/**
 * The requests that a client sends to the coordinator on its own node. Send them with `ask`; the reply is one
 * of `coordinatorAnswers`. The exceptions are `campaign` and `unwatch`, which are one-way messages.
 *
 * A client is an actor or comes from `node.connect`. The coordinator does not notice when the latter closes, so send
 * `resign` and `unwatch` first.
 *
 * Notifications that can arrive much later or repeatedly are separate messages, not replies: `watch-events`,
 * `watch-ended`, `elected`, `deposed`, and every `members` after the first.
 */
export const coordinatorRequests = messages('coordinator-request', {
  /**
   * A transaction. `requestId` must never be reused, and makes retries safe: a coordinator with `transactionsOnce`
   * applies the transaction once and returns the first result for a duplicate.
   *
   * Take the id from `context.uniqueId()`. Under `startNode`, any other id fails with `invalid`, and async code calls
   * `coordinatorClient(node).txn()` instead. A store remembers only its recent requests, so a retry that could be older
   * fails with `unknown` and `isFinal`. So does an unknown id from another node, or from before this node restarted.
   */
  txn: {
    requestId: t.string,
    compare: t.array(compareType),
    then: t.array(operationType),
    else: t.array(operationType),
  },
  /** Reads with the consistency given in the coordinator's `guarantees`. */
  read: { operations: t.array(operationType) },
  /**
   * Sends the caller `watch-events` for keys under `prefix`, starting at `fromRevision` (0 means from now on). It
   * replaces the caller's watch with the same id. With `ifMissing`, such a watch continues and there is no reply, so
   * you can repeat the request on a timer in case the coordinator actor restarts.
   */
  watch: { watchId: t.string, prefix: t.string, fromRevision: t.int, ifMissing: t.optional(t.bool) },
  unwatch: { watchId: t.string },
  'lease-grant': { requestId: t.string, ttlMs: t.int },
  /**
   * Renews a lease. With `pin`, a coordinator whose clients may sleep also stops the lease's countdown, and replies with
   * `isPinned`. The countdown restarts from the full TTL when `watch-started` reports that the clients must wake up.
   */
  'lease-keep-alive': { leaseId: t.string, pin: t.optional(t.bool) },
  'lease-revoke': { requestId: t.string, leaseId: t.string },
  /**
   * Campaigns in an election. The client receives `elected` when it wins and `deposed` when it loses leadership, after
   * which it can campaign again. The request is idempotent and repeats `elected` if the client already leads, so it is
   * safe to retry on a timer.
   *
   * The fencing token increases with every election won. Add `guard` to a transaction's comparisons to make it fail
   * once leadership has changed.
   */
  campaign: { election: t.string, candidate: t.string },
  /** Resigns the leadership identified by `token`. Token 0 withdraws a candidate that is still waiting. */
  resign: { election: t.string, token: t.int },
  /** Returns the members that this node considers alive. Each later change is sent as another `members` message. */
  'watch-members': {},
});
export type CoordinatorRequest = MessageOf<typeof coordinatorRequests>;

/** The size of a store's entries, and the size from which the store counts as full. */
export const storeUsageType = t.object({ bytes: t.int, maxBytes: t.int });
export type StoreUsage = Infer<typeof storeUsageType>;

/** The replies and notifications that a coordinator sends to its clients. */
export const coordinatorAnswers = messages('coordinator-answer', {
  /**
   * `isFull` means that the store has reached its size limit. The store still accepts writes, but clients should not
   * submit new work until the store has shrunk. Gossip does not report `usage`.
   */
  'txn-done': {
    requestId: t.string,
    succeeded: t.bool,
    revision: t.int,
    results: t.array(operationResultType),
    isFull: t.optional(t.bool),
    usage: t.optional(storeUsageType),
  },
  'read-done': { revision: t.int, results: t.array(operationResultType), usage: t.optional(storeUsageType) },
  /** All events of one revision. Each watch receives every event exactly once, in order. */
  'watch-events': { watchId: t.string, revision: t.int, events: t.array(watchEventType) },
  /** The watch has ended and must be restarted. If the error is `compacted`, read the current state first. */
  'watch-ended': { watchId: t.string, error: coordinatorErrorType },
  /**
   * `revision` is the first revision whose events will be delivered. `maySleep` means that this node is the whole
   * cluster, so the client need not poll. The coordinator repeats this message whenever `maySleep` changes.
   */
  'watch-started': { watchId: t.string, revision: t.int, maySleep: t.optional(t.bool) },
  'lease-granted': { requestId: t.string, leaseId: t.string, ttlMs: t.int },
  'lease-kept': { leaseId: t.string, ttlMs: t.int, isPinned: t.optional(t.bool) },
  'lease-revoked': { leaseId: t.string },
  elected: { election: t.string, token: t.int, guard: compareType },
  deposed: { election: t.string, token: t.int },
  resigned: { election: t.string },
  members: { members: t.array(t.object({ node: t.string, alive: t.bool })) },
  /**
   * `requestId` is the id of the failed request. For a request without an id, it is the lease id, watch id or election
   * name, or '' for a read. `isFinal` marks an `unknown` outcome that the store can no longer resolve, so a retry under
   * the same id from this node would fail in the same way.
   */
  failed: { requestId: t.string, error: coordinatorErrorType, detail: t.string, isFinal: t.optional(t.bool) },
});
export type CoordinatorAnswer = MessageOf<typeof coordinatorAnswers>;

/*
 * A store remembers only its recent request ids, so it could take a late retry for a new request. To prevent that, a
 * client notes the store's position, such as a log index, before it first sends a write. Every copy of the write
 * carries that position as `after`. The store refuses a write that it does not know if it has forgotten any request
 * since `after`.
 *
 * The position is a part of the request id, so it passes through every layer, and through nodes that do not check it.
 */

/** A position that every store refuses. The refusal tells a remote client the current position. */
export const UNKNOWN_POSITION = -1;

/** A position that no store refuses, for a write that is harmless to repeat. */
export const NEVER_LATE = 999_999_999_999_999;

/** The `detail` of the refusal. Clients compare it, and release 0.5.0 sends it too, so do not reword it. */
export const LATE_REQUEST = '10000 commands came after this one was first sent, so it could be a duplicate';

export function requestIdAfter(position: number, uniqueId: string): string {
  return `after/${position}/${uniqueId}`;
}

/** Returns the position in a request id, or undefined if the id has none. */
export function positionIn(requestId: string): number | undefined {
  const position = requestId.startsWith('after/') ? /^after\/(-?\d{1,15})\//.exec(requestId)?.[1] : undefined;
  return position === undefined ? undefined : Number(position);
}

/**
 * Whether the store must refuse a request that it does not know.
 * @param forgottenUpTo The store remembers every request that it has applied after this position.
 */
export function isLate(after: number | undefined, forgottenUpTo: number): boolean {
  return after !== undefined && after < Math.max(0, forgottenUpTo);
}
