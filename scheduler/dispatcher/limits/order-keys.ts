import { entriesOf, isFilled, openMirror, type Change } from '../../../protocols/recipes/client/mirror.js';
import { isOrderQueue, KEYS, orderLockOf } from '../../store/keys.js';
import { mirrorRevision, type LeaderWith } from '../base-state.js';
import type { DispatcherContext } from '../messages.js';
import { releaseQueues, type Queues } from '../queues/heads.js';

/*
 * Blocks the queue of an order key while a run holds the key's lock. The store enforces the order
 * (`store/order-keys.ts`), so this only avoids assignments that would be rejected. The locks are read when the first
 * order queue appears.
 */

/**
 * The locks that this dispatcher is taking, and that its watch cache does not show yet. The value is the revision of
 * the write. It is Infinity while the write is in flight, and after a rejection until the queue has been read again.
 */
export type OrderKeys = Map<string, number>;

type State = LeaderWith<{ readonly orderKeys: OrderKeys; readonly queues: Queues }>;

export const ORDER_MIRROR = 'order-keys';
const RESYNC_MS = 30_000;

/** For a queue whose order key is in use, returns the gate to wait on. */
export function findOrderGate(context: DispatcherContext, state: State, queue: string): string | undefined {
  if (!isOrderQueue(queue)) return undefined;
  const { store, leadership } = state;
  if (!store.mirrors.has(ORDER_MIRROR))
    openMirror(context, store, ORDER_MIRROR, KEYS.orderLocks, { resyncMs: RESYNC_MS });
  if (!isFilled(store, ORDER_MIRROR)) return KEYS.orderLocks;
  const lock = orderLockOf(queue);
  return leadership.orderKeys.has(lock) || entriesOf(store, ORDER_MIRROR).has(lock) ? lock : undefined;
}

/** Call when a run is taken from any queue. */
export function noteTaken(orderKeys: OrderKeys, queue: string): void {
  if (isOrderQueue(queue)) orderKeys.set(orderLockOf(queue), Infinity);
}

/** Call when the transaction for a run from any queue has committed. */
export function takingSettled(state: State, queue: string, revision: number): void {
  if (!isOrderQueue(queue)) return;
  const lock = orderLockOf(queue);
  if (revision <= mirrorRevision(state.store, ORDER_MIRROR)) forget(state, lock);
  else state.leadership.orderKeys.set(lock, revision);
}

/** Call after a page of any queue has been read. A rejected run is back in the cache once the first page is. */
export function orderQueueRead(state: State, from: string): void {
  if (isOrderQueue(from) && from.endsWith('/')) forget(state, orderLockOf(from));
}

export function orderKeysChanged(state: State, changes: readonly Change[]): void {
  const { orderKeys, queues } = state.leadership;
  const shown = mirrorRevision(state.store, ORDER_MIRROR);
  for (const [lock, revision] of orderKeys) if (revision <= shown) forget(state, lock);
  releaseQueues(queues, [KEYS.orderLocks, ...changes.filter(({ after }) => after === undefined).map(({ key }) => key)]);
}

function forget({ store, leadership: { orderKeys, queues } }: State, lock: string): void {
  if (orderKeys.delete(lock) && !entriesOf(store, ORDER_MIRROR).has(lock)) releaseQueues(queues, [lock]);
}
