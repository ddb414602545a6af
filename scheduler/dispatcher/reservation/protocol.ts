import { compareType } from '../../../protocols/coordinator/index.js';
import type { StoreClient, StoreContext } from '../../../protocols/recipes/client/client.js';
import { entriesOf, openMirror } from '../../../protocols/recipes/client/mirror.js';
import { addressOf, type Address, type NodeId } from '../../../runtime/actor/address.js';
import { messages, t, type Infer, type MessageOf } from '../../../runtime/schema/schema.js';
import { decode } from '../../model/run/records.js';
import type { StartLimit } from '../../model/start-limit.js';
import { KEYS } from '../../store/keys.js';

/*
 * Slot reservation lets a run that is due immediately start after one store transaction instead of two. Normally the API
 * actor writes a run into a queue, and the dispatcher then moves it to a worker. With a reserved slot, the API actor
 * writes the run directly under the worker's key prefix.
 *
 * 1. The API actor (`api-side.ts`) collects submissions and sends `reserve-slots` to the node in the leader record.
 * 2. The dispatcher (`dispatcher-side.ts`) grants free slots (`granting.ts`), unless queued runs are due. If tasks are
 *    so short that a slot will be free in a moment, it keeps the request waiting. The response, `slots-reserved`, names
 *    the workers and carries transaction guards, which fail if the leader or the worker has changed.
 * 3. The API actor creates each run under those guards. A run that got no slot is queued as usual.
 * 4. The reservation ends when the dispatcher's watch delivers the new run, when the API actor returns the slot
 *    (`slot-unused`, `slots-unwanted`), or after a timeout. A reservation under a concurrency limit must not simply
 *    expire, so it is revoked instead (`fence.ts`).
 * 5. The worker (`worker-side.ts`) sends `work-ended` as soon as an attempt ends. The dispatcher can then reuse the slot
 *    while the result is still being written. For very short tasks it batches the freed slots (`waves.ts`).
 *
 * Any of these messages may be lost or duplicated. That can delay a run, or overbook a worker, which then holds the
 * attempt until it has a free slot. Correctness rests on the guards alone.
 */

export const DISPATCHER_ACTOR = 'dispatcher';

/** An API actor waits at most this long for the next free slot. It then queues its runs in the store. */
export const SLOT_WAIT_MS = 100;

/** A response with this `pauseMs` means that slots are expected soon. The API actor should ask again immediately. */
export const ASK_AGAIN = 0;

/** Slots reserved on one worker, each for a run that is about to be created. */
const slotsType = t.object({
  count: t.int,
  worker: t.string,
  /** The session id from the worker's registration in the store. */
  session: t.string,
  /** The fencing token of the granting dispatcher. */
  token: t.int,
  /** Conditions for the transaction that creates a run: the leader and the worker's registration are unchanged. */
  guards: t.array(compareType),
  /** The worker's types that say which of its functions are durable. */
  durableTypes: t.optional(t.array(t.string)),
});
export type Slots = Infer<typeof slotsType>;

const reservableLimitType = t.object({ key: t.string, atOnce: t.int });
export type ReservableLimit = Infer<typeof reservableLimitType>;

/**
 * Converts a limit for use in a slot request. Returns null if its runs cannot reserve slots. Rate limits, breakers and
 * retry budgets depend on exact start times, so they are excluded. A concurrency of 1 is also excluded, because users
 * then rely on the queue order.
 */
export function reservableLimit(limit: StartLimit | undefined): ReservableLimit | null {
  if (limit === undefined || (limit.starts ?? limit.breaker ?? limit.retryBudget) !== undefined) return null;
  const { key, atOnce = 1 } = limit;
  return atOnce > 1 ? { key, atOnce } : null;
}

const endedAttemptType = t.object({ executionId: t.string, token: t.int });
export type EndedAttempt = Infer<typeof endedAttemptType>;

/** API actors and workers send these messages to the dispatcher. */
export const slotRequests = messages('slot-request', {
  /**
   * Requests slots on workers that support all these work `types`. `priority` is set if it is above the default.
   * `limits` has one entry per run. `waitedMs` is how long the oldest submission has waited. The response is
   * `slots-reserved`. It may take up to `waitMs` if no slot is free but some are expected soon.
   */
  'reserve-slots': {
    executionIds: t.array(t.string),
    waitMs: t.number,
    waitedMs: t.optional(t.number),
    types: t.optional(t.array(t.string)),
    priority: t.optional(t.int),
    limits: t.optional(t.array(t.nullable(reservableLimitType))),
  },
  /** Withdraws a request that timed out. The request may already have been granted, or may not have arrived yet. */
  'slots-unwanted': {
    incarnation: t.int,
    questionId: t.int,
    executionIds: t.array(t.string),
    priority: t.optional(t.int),
  },
  /** Returns a reserved slot that the API actor did not use. */
  'slot-unused': { executionId: t.string },
  /** From a worker: these attempts have ended and their results are being written. The longest took `workMs`. */
  'work-ended': {
    attempts: t.array(endedAttemptType),
    workMs: t.number,
    /** The name of a remote worker. Default: the sender's node. */
    worker: t.optional(t.string),
  },
  'probe-answered': { probeId: t.string, session: t.string },
});
export type SlotRequest = MessageOf<typeof slotRequests>;

export const slotAnswers = messages('slot-answer', {
  /**
   * Grants slots to the request's runs, in order. The API actor should not ask again for `pauseMs`. `heldBack` lists
   * skipped runs by index: their limit is reached, or they already have a slot. If a run has a limit, its transaction
   * must also check `limitGuard`. A refusal lists in `setAsideTypes` the work types whose
   * queued runs the dispatcher would move to separate queues.
   */
  'slots-reserved': {
    reserved: t.array(slotsType),
    pauseMs: t.number,
    heldBack: t.optional(t.array(t.int)),
    limitGuard: t.optional(compareType),
    setAsideTypes: t.optional(t.array(t.string)),
  },
});
export type SlotAnswer = MessageOf<typeof slotAnswers>;

/*
 * The leader record names the node of the elected dispatcher, so that API actors and workers know where to send their
 * messages. A stale record is harmless, because a transaction that uses a reservation checks the leadership itself.
 */

const leaderRecordType = t.object({ node: t.string });
export type LeaderRecord = Infer<typeof leaderRecordType>;

export const LEADER_RECORD_MIRROR = 'dispatcher';
const RESYNC_MS = 30_000;

export function followDispatcher(context: StoreContext, store: StoreClient): void {
  openMirror(context, store, LEADER_RECORD_MIRROR, KEYS.dispatcher, { resyncMs: RESYNC_MS });
}

/** The node of the most recent dispatcher that this actor knows of. */
export function dispatcherNode(store: StoreClient): NodeId | undefined {
  const entry = entriesOf(store, LEADER_RECORD_MIRROR).get(KEYS.dispatcher);
  return entry && decode(leaderRecordType, entry)?.value.node;
}

export function dispatcherOf(node: NodeId): Address<SlotRequest> {
  return addressOf<SlotRequest>(node, DISPATCHER_ACTOR);
}
