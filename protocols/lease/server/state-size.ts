import type { Context } from '../../../runtime/actor/context.js';
import type { StoreUsage } from '../../coordinator/index.js';
import { DEFAULT_MAX_STATE_BYTES, isExhausted } from '../../store/index.js';
import type { StoreObservation } from '../../../runtime/observations/lease.js';
import type { ServerMessage } from './server-messages.js';
import type { LeaseServer } from './state.js';

/** The store warns once it reaches this fraction of the size limit, so that an operator has time to react. */
const WARNED_FROM = 0.7;

export function usageOf({ store, options }: LeaseServer): StoreUsage {
  return { bytes: store.entryBytes, maxBytes: options.maxStateBytes ?? DEFAULT_MAX_STATE_BYTES };
}

/** The fields that report the store's size in the response to a write. */
export function sizeFields(usage: StoreUsage): { isFull?: true; usage: StoreUsage } {
  return { ...(isExhausted(usage) && { isFull: true }), usage };
}

export function warnIfLarge(context: Context<ServerMessage>, server: LeaseServer): void {
  const { bytes: size, maxBytes: maxStateBytes } = usageOf(server);
  const warning: StoreObservation = { type: 'store-state-large', size, maxStateBytes };
  if (size > WARNED_FROM * maxStateBytes) context.observe(warning);
}
