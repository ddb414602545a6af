import type { StartLimit } from '../../model/start-limit.js';

/** At most `count` runs may start in any interval of `everyMs`. */
export interface Pace {
  readonly count: number;
  readonly everyMs: number;
}

/** When runs last started under each rate limit. Times are monotonic. */
export interface Rates {
  /** The most recent start times, by limit key. Infinity marks an assignment in flight. */
  readonly recent: Map<string, { readonly times: number[]; readonly most: number; readonly longestMs: number }>;
  /** When the map of start times grows beyond this size, its old entries are removed. */
  pruneAtSize: number;
  /** The queues of these limit keys are blocked until the stored start times have been read. */
  readonly awaitingRates: Set<string>;
  /** When to look for expired rate records next (monotonic). */
  expireRatesAtMs: number;
}

const MIN_PRUNE_SIZE = 1_000;
/** Rate limits are enforced over intervals of about this length. 1,000 runs per second becomes 100 runs per 100 ms. */
const INTERVAL_MS = 100;

export function newRates(): Rates {
  return { recent: new Map(), pruneAtSize: 0, awaitingRates: new Set(), expireRatesAtMs: 0 };
}

/**
 * Splits a rate limit into short, equal intervals. No sliding window then exceeds the limit, and a new dispatcher has
 * to wait only one interval. Returns undefined if the limit has no rate.
 */
export function paceOf({ starts, perMs }: StartLimit): Pace | undefined {
  if (starts === undefined || perMs === undefined) return undefined;
  const count = Math.max(1, Math.ceil((starts * INTERVAL_MS) / perMs));
  const intervals = Math.max(1, Math.floor(starts / count));
  return { count, everyMs: Math.ceil(perMs / intervals) };
}

/** Records an assignment in flight. Its start time is filled in when the transaction completes. */
export function notePendingStart({ recent }: Rates, limitKey: string, { count, everyMs }: Pace): void {
  const known = recent.get(limitKey) ?? { times: [], most: 0, longestMs: 0 };
  const most = Math.max(known.most, count);
  const times = [...known.times, Infinity].slice(-most);
  recent.set(limitKey, { times, most, longestMs: Math.max(known.longestMs, everyMs) });
}

/** Records the start time of an assignment, even of a failed one. Returns whether the limit has a rate. */
export function noteStartTime(rates: Rates, limitKey: string, nowMs: number): boolean {
  const known = rates.recent.get(limitKey);
  if (known === undefined) return false;
  const place = known.times.indexOf(Infinity);
  if (place >= 0) known.times[place] = nowMs;
  if (rates.recent.size > rates.pruneAtSize) forgetOld(rates, nowMs);
  return true;
}

/** Forgets limits whose last start is too old to matter. Runs whenever the map has doubled in size. */
function forgetOld(rates: Rates, nowMs: number): void {
  for (const [limitKey, { times, longestMs }] of rates.recent) {
    if ((times.at(-1) ?? 0) + longestMs < nowMs) rates.recent.delete(limitKey);
  }
  rates.pruneAtSize = Math.max(MIN_PRUNE_SIZE, 2 * rates.recent.size);
}
