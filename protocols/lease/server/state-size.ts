import type { Context } from '../../../runtime/actor/context.js';
import { FULLNESS_VERSION, USAGE_VERSION, type StoreUsage } from '../../coordinator/index.js';
import { DEFAULT_MAX_STATE_BYTES, isExhausted } from '../../store/index.js';
import type { StoreObservation } from '../observations.js';
import type { ServerMessage } from './server-messages.js';
import type { LeaseServer } from './state.js';

/** The store warns once it reaches this fraction of the size limit, so that an operator has time to react. */
const WARNED_FROM = 0.7;

export function usageOf({ store, options }: LeaseServer): StoreUsage {
  return { bytes: store.entryBytes, maxBytes: options.maxStateBytes ?? DEFAULT_MAX_STATE_BYTES };
}

/** The field `usage` of a response, if all members can read it. */
export function usageField(usage: StoreUsage, clusterVersion: number): { usage?: StoreUsage } {
  return clusterVersion >= USAGE_VERSION ? { usage } : {};
}

/** The fields that report the store's size in the response to a write, as far as all members can read them. */
export function sizeFields(usage: StoreUsage, clusterVersion: number): { isFull?: true; usage?: StoreUsage } {
  const isFull = isExhausted(usage) && clusterVersion >= FULLNESS_VERSION;
  return { ...(isFull && { isFull }), ...usageField(usage, clusterVersion) };
}

export function warnIfLarge(context: Context<ServerMessage>, server: LeaseServer): void {
  const { bytes: size, maxBytes: maxStateBytes } = usageOf(server);
  const warning: StoreObservation = { type: 'store-state-large', size, maxStateBytes };
  if (size > WARNED_FROM * maxStateBytes) context.observe(warning);
}
