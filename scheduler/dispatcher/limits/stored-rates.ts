import type { KeyValue, Operation } from '../../../protocols/coordinator/index.js';
import { type Transaction } from '../../../protocols/recipes/client/client.js';
import { isLaneFree, transactTogether } from '../../../protocols/recipes/client/lanes.js';
import { entriesOf, isFilled, openMirror } from '../../../protocols/recipes/client/mirror.js';
import { t, type Infer } from '../../../runtime/schema/schema.js';
import { decode } from '../../model/run/records.js';
import type { TaskDefinition } from '../../model/task.js';
import { KEYS, rateKey } from '../../store/keys.js';
import { isUnchanged, put } from '../../store/operations.js';
import type { DispatcherContext } from '../messages.js';
import { releaseQueues } from '../queues/heads.js';
import type { LeaderState } from '../state.js';
import { paceOf } from './pace.js';
import { limitsOf } from './quotas.js';

/*
 * The transaction that assigns an attempt also records the start time for its rate limit. A new dispatcher therefore
 * waits only for the rest of the interval, and does not wait at all if the rate limit has not been used.
 */

/**
 * A rate limit's record in the store. The last run started at `startedMs` (cluster time). The next must wait `everyMs`.
 */
const lastStartType = t.object({ startedMs: t.int, everyMs: t.int });
type LastStart = Infer<typeof lastStartType>;
const NEVER: LastStart = Object.freeze({ startedMs: 0, everyMs: 0 });

export const RATES_MIRROR = 'rates';
/**
 * If a rate limit's interval is shorter than this, its start times are not stored. Its assignments would all write the
 * same key, so they could not share a batch. A new dispatcher waits one full interval instead.
 */
const UNRECORDED_INTERVAL_MS = 250;
/** Allows for the delay between a record's timestamp and its commit, and for clocks that differ slightly. */
const MARGIN_MS = 500;
/** A new dispatcher may not know yet that the clocks were changed, so it distrusts stored times for this long. */
const CLOCK_SETTLING_MS = 2_000;
const RESYNC_MS = 300_000;
const EXPIRE_EVERY_MS = 10_000;
const EXPIRE_BATCH_SIZE = 8_192;
const LANE = 'expire-rates';

/**
 * Extends an assignment transaction so that it also stores the start time. This covers task and namespace rate limits.
 */
export function withRateRecords(
  state: LeaderState,
  task: TaskDefinition,
  startedMs: number,
  assignment: Transaction,
): Transaction {
  const records = limitsOf(state.store, task).flatMap((limit) => {
    const everyMs = paceOf(limit)?.everyMs ?? 0;
    return everyMs > UNRECORDED_INTERVAL_MS ? [put(rateKey(limit.key), { startedMs, everyMs })] : [];
  });
  if (records.length === 0) return assignment;
  return { ...assignment, then: [...assignment.then, ...records] };
}

/**
 * Estimates when a previous dispatcher last started a run under this rate limit (monotonic time). Without a usable
 * stored start time, it assumes the worst case: the moment this dispatcher became leader.
 */
export function inheritedStartMs(state: LeaderState, limitKey: string, everyMs: number): number {
  const { store, lowestEpochMs } = state;
  const { rates, sinceMs } = state.leadership;
  if (everyMs <= UNRECORDED_INTERVAL_MS) return sinceMs;
  const records = entriesOf(store, RATES_MIRROR);
  if (!isFilled(store, RATES_MIRROR)) {
    rates.awaitingRates.add(limitKey);
    return sinceMs;
  }
  const startedMs = Math.max(
    ...[KEYS.rateBaseline, rateKey(limitKey)].map((key) => lastStartIn(records.get(key)).startedMs),
  );
  if (startedMs === 0) return -Infinity;
  // Convert cluster time to monotonic time. With the lowest known clock offset, an error can only delay the next run.
  const byClocksMs = Math.max(startedMs - lowestEpochMs + MARGIN_MS, sinceMs + CLOCK_SETTLING_MS - everyMs);
  return Math.min(sinceMs, byClocksMs);
}

/** If the record is unreadable, assumes that a run started when this dispatcher became leader. */
function lastStartIn(entry: KeyValue | undefined): LastStart {
  return entry === undefined ? NEVER : (decode(lastStartType, entry)?.value ?? { startedMs: Infinity, everyMs: 0 });
}

/** Watches the stored start times of rate limits. Call after an election. */
export function followRates(context: DispatcherContext, { store }: LeaderState): void {
  openMirror(context, store, RATES_MIRROR, KEYS.rates, { resyncMs: RESYNC_MS });
}

/** Releases the queues that were waiting for the stored start times. */
export function ratesChanged({ leadership: { rates, queues } }: LeaderState): void {
  releaseQueues(queues, [...rates.awaitingRates]);
  rates.awaitingRates.clear();
}

/** Call periodically. Deletes the stored start times that are too old to delay another run. */
export function expireRates(context: DispatcherContext, state: LeaderState): void {
  const { store } = state;
  const { rates, guard } = state.leadership;
  const nowMs = context.nowMs();
  const records = entriesOf(store, RATES_MIRROR);
  if (nowMs < rates.expireRatesAtMs || !isFilled(store, RATES_MIRROR)) return;
  if (state.epochMs === null || !isLaneFree(store, LANE)) return;
  rates.expireRatesAtMs = nowMs + EXPIRE_EVERY_MS;
  let left = EXPIRE_BATCH_SIZE;
  for (const [key, entry] of records) {
    const { startedMs, everyMs } = lastStartIn(entry);
    const limitKey = key.slice(KEYS.rates.length);
    const lastMs = rates.recent.get(limitKey)?.times.at(-1) ?? inheritedStartMs(state, limitKey, everyMs);
    if (startedMs === 0 || lastMs + everyMs > nowMs) continue;
    const expiry: Operation = key === KEYS.rateBaseline ? put(key, NEVER) : { kind: 'delete', key };
    const transaction = { compare: [guard, isUnchanged(key, entry.modRevision)], then: [expiry], else: [] };
    transactTogether(context, store, LANE, transaction, { kind: 'expire-rate' });
    if (--left === 0) return;
  }
}
