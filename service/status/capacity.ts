import { LEVELS } from '../../scheduler/model/index.js';

/** How full the store is. It refuses new runs while `used` is at least `limit`. */
export type Capacity = { readonly used: number; readonly limit: number; readonly unit: 'bytes' | 'registers' };

/** Finished runs alone take up to half of the store. */
const NEARLY_FULL_SHARE = 0.7;

export function isFull({ used, limit }: Capacity): boolean {
  return used >= limit;
}

export function isNearlyFull({ used, limit }: Capacity): boolean {
  return used >= NEARLY_FULL_SHARE * limit;
}

export function holdsBackRuns({ used, limit, unit }: Capacity): boolean {
  return unit === 'bytes' && used >= LEVELS.start * limit;
}

export function describeReserveHolders(ids: readonly string[]): string {
  return `the store's reserve is held by ${ids.join(', ')}; if other runs are stuck, send the signal that a holder waits for (see "orrery task show"), or cancel it`;
}

/** For example `75% full (6 of 8 MB)`. */
export function describeCapacity({ used, limit, unit }: Capacity): string {
  const amount = (count: number): number => (unit === 'bytes' ? Number((count / 1e6).toFixed(1)) : count);
  const percent = limit === 0 ? 100 : Math.floor((100 * used) / limit);
  return `${percent}% full (${amount(used)} of ${amount(limit)} ${unit === 'bytes' ? 'MB' : unit})`;
}

const WAYS_TO_GROW: Readonly<Record<string, string>> = {
  raft: 'raise the heap limit (--max-old-space-size) or coordinatorOptions.maxStateBytes',
  lease: "raise the heap limit (--max-old-space-size) or coordinatorOptions.store.maxStateBytes on the store's nodes",
  etcd: 'compact etcd more often, or raise its --quota-backend-bytes (and coordinatorOptions.store.maxStateBytes, if set)',
  gossip: 'raise coordinatorOptions.registersMax',
};

export function capacityRemedy(coordinator: string): string {
  return `send the signals that runs are waiting for, cancel runs that you do not need, add workers if all slots are busy, or ${WAYS_TO_GROW[coordinator]}`;
}

/** Undefined while the store has enough room. */
export function describeShortage(capacity: Capacity | undefined, coordinator: string): string | undefined {
  if (capacity === undefined || !isNearlyFull(capacity)) return undefined;
  const consequence = isFull(capacity) ? 'refuses new runs' : 'will refuse new runs at 100%';
  const holding = holdsBackRuns(capacity) ? ', holds back durable runs and workflows until others have finished,' : '';
  return `the store is ${describeCapacity(capacity)}${holding} and ${consequence}; ${capacityRemedy(coordinator)}`;
}
