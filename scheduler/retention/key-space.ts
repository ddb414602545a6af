import type { KeyValue, Operation, StoreUsage } from '../../protocols/coordinator/index.js';
import { KEYS } from '../store/keys.js';
import { put } from '../store/operations.js';

/*
 * A dedupe marker stays for its whole time. So that markers cannot crowd out other work, they get a share of the store.
 * While that share is used up, retention keeps the key `keysFull`, and no run with a new dedupe key can be created.
 * The signal keys that are kept equally long count as markers, and new ones are refused too.
 */

/** With the finished runs, which take half of the rest, the store then stays below the level at which runs wait. */
const KEYS_SHARE = 0.4;
const WARNING_SHARE = 0.7;
/** The size of a marker in the store, without its key. */
const MARKER_BYTES = 160;

export type MarkerTotals = { count: number; bytes: number };

export function noMarkers(): MarkerTotals {
  return { count: 0, bytes: 0 };
}

export function addMarker(totals: MarkerTotals, storeKey: string): void {
  totals.count++;
  totals.bytes += MARKER_BYTES + storeKey.length;
}

/** `countMax` is how many keys of the average size fit. */
export type KeyShortage = { readonly count: number; readonly countMax: number };

/** Undefined while there is plenty of room, or if the store does not report its size. */
export function keyShortageOf(
  { markers, signalKeys }: Record<'markers' | 'signalKeys', MarkerTotals>,
  usage: StoreUsage | null,
): KeyShortage | undefined {
  const [count, bytes] = [markers.count + signalKeys.count, markers.bytes + signalKeys.bytes];
  const bytesMax = KEYS_SHARE * (usage?.maxBytes ?? Infinity);
  return bytes < WARNING_SHARE * bytesMax ? undefined : { count, countMax: Math.floor((count * bytesMax) / bytes) };
}

export function areKeysFull(shortage: KeyShortage | undefined): shortage is KeyShortage {
  return shortage !== undefined && shortage.count >= shortage.countMax;
}

/** The value of `keysFull` is the number of keys that fit. */
export function writeKeysFull(shortage: KeyShortage | undefined): Operation {
  return areKeysFull(shortage) ? put(KEYS.keysFull, shortage.countMax) : { kind: 'delete', key: KEYS.keysFull };
}

export const KEYS_REMEDY =
  'lower history.dedupeKeyDays for later runs, give keys a shorter dedupeForMs, or raise the heap limit or maxStateBytes';

export function keysAreFull({ value }: KeyValue): string {
  return `key: the store has room for about ${Number(value)} dedupe keys, and accepts no new one until older ones expire; ${KEYS_REMEDY}`;
}
