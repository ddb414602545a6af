import type { Operation } from '../../protocols/coordinator/index.js';
import { readStore, type StoreClient, type StoreContext } from '../../protocols/recipes/client/client.js';
import { estimatedBytes } from '../../runtime/codec/message-pack-size.js';
import { LEVELS } from '../model/limits.js';
import { KEYS } from '../store/keys.js';

/*
 * The store accepts every write. Each actor that adds a user's bytes asks this gate first, before the work that
 * produces them. The gate reads the size in the store's last response, so it costs no request while there is room.
 */

export type Level = keyof typeof LEVELS;

/** Other actors write too, so one actor's writes in flight may take only this share of the capacity. */
export const IN_FLIGHT_SHARE = 1 / 8;

/** Infinity if the store does not report its size. */
export function capacityOf(store: StoreClient): number {
  return store.usage?.maxBytes ?? Infinity;
}

export function hasRoom(store: StoreClient, level: Level): boolean {
  const { usage } = store;
  return usage === null || usage.bytes < LEVELS[level] * usage.maxBytes;
}

/** How much an actor may still send. This visits all its requests in flight, so call it once for a batch of writes. */
export function freeBytesOf(store: StoreClient, level: Level): number {
  const capacity = capacityOf(store);
  if (capacity === Infinity) return Infinity;
  return Math.min(LEVELS[level] * capacity - store.usage!.bytes, IN_FLIGHT_SHARE * capacity) - bytesInFlight(store);
}

/** Whether the store is full once this actor's writes in flight are stored. */
export function wouldOverfill(store: StoreClient): boolean {
  return capacityOf(store) < Infinity && store.usage!.bytes + bytesInFlight(store) >= capacityOf(store);
}

function bytesInFlight({ pending, lanes }: StoreClient): number {
  let bytes = 0;
  for (const { request } of pending.values()) if (request.kind === 'txn') bytes += bytesPutBy(request.transaction.then);
  for (const { waiting } of lanes.values())
    for (const { transaction } of waiting) bytes += bytesPutBy(transaction.then);
  return bytes;
}

export function bytesPutBy(operations: readonly Operation[]): number {
  let bytes = 0;
  for (const operation of operations) {
    if (operation.kind === 'put') bytes += operation.key.length + estimatedBytes(operation.value);
    else if (operation.kind === 'txn') bytes += bytesPutBy(operation.then);
  }
  return bytes;
}

/** An actor that writes nothing would never learn that the store has room again. */
export function measureIfIdle<C extends object>(context: StoreContext, store: StoreClient<C>, then: NoInfer<C>): void {
  if (store.pending.size === 0) readStore(context, store, [{ kind: 'get', key: KEYS.spaceWanted }], then);
}
