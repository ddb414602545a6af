import type { Operation, OperationResult } from '../../coordinator/index.js';
import { plainSizeBytes } from '../../store/index.js';
import {
  batchLimit,
  transactBatch,
  type Batch,
  type Lane,
  type Merging,
  type Outcome,
  type Part,
  type Settled,
  type StoreClient,
  type StoreContext,
  type Transaction,
} from './client.js';
import { alone, groupsOf, type Group } from './merge.js';
import { assert } from '../../../runtime/assert.js';

/**
 * The maximum number of transactions in a batch. A coordinator accepts 128 operations per request, and half of that
 * limit is reserved for the operations inside each transaction.
 */
export const TRANSACTIONS_MAX = 64;
/**
 * The maximum total size of the values in a batch, as estimated by `plainSizeBytes` (two bytes per character). Even at
 * three bytes per character, such a batch is well within etcd's request limit of 1.5 MiB.
 */
export const BATCH_BYTES = 512 * 1024;
/**
 * Maximum number of batches in flight per queue. Each batch costs every replica a disk write, so while one batch is in
 * flight, further batches are sent only if they are full.
 */
const IN_FLIGHT_MAX = 4;

/**
 * Like `transact`, but batches the transaction with others in the same named queue (lane). A batch is sent on a
 * zero-delay timer, and transactions that arrive while a batch is in flight go into the next batch.
 *
 * Each transaction has its own comparisons, which are evaluated against the state before the batch, and gets its own
 * result. A transaction that writes the same key as an earlier one waits for the next batch. Do not attach keys to
 * leases here, because one expired lease would fail the whole batch.
 */
export function transactTogether<C extends object>(
  context: StoreContext,
  client: StoreClient<C>,
  name: string,
  transaction: Transaction,
  continuation: NoInfer<C>,
  merging?: Merging,
): void {
  const part = merging === undefined ? { transaction, continuation } : { transaction, continuation, merging };
  addToLane(context, client, name, part);
}

/** Like `transactTogether`, for a caller that already has a `Part`. */
export function addToLane<C extends object>(
  context: StoreContext,
  client: StoreClient<C>,
  name: string,
  part: Part<NoInfer<C>>,
): void {
  const lane = laneOf(client, name);
  const { waiting } = lane;
  if (waiting.length === 0 && lane.batchesInFlight === 0) {
    lane.isTimerSet = true;
    context.setTimer(`lane/${name}`, 0, { type: 'send-lane', lane: name });
  }
  const count = waiting.push(part);
  const isHeavy = sizeOf(part.transaction.then) > BATCH_BYTES / TRANSACTIONS_MAX;
  if (count >= TRANSACTIONS_MAX || (isHeavy && fillsBatch(waiting))) sendWaiting(context, client, name);
}

/** Like `transactTogether` for several transactions, but sends the batch without waiting for the zero-delay timer. */
export function transactAll<C extends object>(
  context: StoreContext,
  client: StoreClient<C>,
  name: string,
  parts: readonly Part<NoInfer<C>>[],
): void {
  const { waiting } = laneOf(client, name);
  for (const part of parts) waiting.push(part);
  sendWaiting(context, client, name);
}

/** Does the work of a lane's zero-delay timer now. Call it when no further transaction is about to follow. */
export function flushLane(context: StoreContext, client: StoreClient, name: string): void {
  const lane = client.lanes.get(name);
  if (lane?.isTimerSet !== true) return;
  lane.isTimerSet = false;
  context.cancelTimer(`lane/${name}`);
  sendWaiting(context, client, name, true);
}

function laneOf<C extends object>({ lanes }: StoreClient<C>, name: string): Lane<C> {
  let lane = lanes.get(name);
  if (lane === undefined) lanes.set(name, (lane = { waiting: [], batchesInFlight: 0, isTimerSet: false }));
  return lane;
}

/** True if the named batching queue has no waiting transactions and no batch in flight. */
export function isLaneFree(client: StoreClient, name: string): boolean {
  const lane = client.lanes.get(name);
  return lane === undefined || (lane.waiting.length === 0 && lane.batchesInFlight === 0);
}

/**
 * Returns the result of each transaction in a finished batch, and sends the transactions that were queued in the
 * meantime.
 */
export function endBatch<C extends object>(
  context: StoreContext,
  client: StoreClient<C>,
  batch: Batch<C>,
  outcome: Outcome,
): readonly Settled<C>[] {
  const lane = client.lanes.get(batch.lane);
  assert(lane !== undefined && lane.batchesInFlight > 0, 'a lane counts every batch that is in flight');
  lane.batchesInFlight--;
  const ends =
    outcome.kind === 'failed' ? failedParts(context, client, batch, outcome) : partsOf(context, client, batch, outcome);
  sendWaiting(context, client, batch.lane);
  return ends;
}

type NestedResult = Extract<OperationResult, { kind: 'txn' }>;

/** Returns the results of a batch that the store has executed. The parts of a failed merge are sent again instead. */
function partsOf<C extends object>(
  context: StoreContext,
  client: StoreClient<C>,
  { lane, groups }: Batch<C>,
  outcome: Exclude<Outcome, { kind: 'failed' }>,
): readonly Settled<C>[] {
  const { revision } = outcome;
  const whole: OperationResult = { kind: 'txn', succeeded: outcome.kind === 'done', results: outcome.results };
  const ended: { readonly part: Part<C>; readonly result: NestedResult }[] = [];
  const again: Part<C>[] = [];
  groups.forEach((parts, index) => {
    const result = groups.length === 1 ? whole : outcome.results[index];
    if (result?.kind !== 'txn') return;
    if (parts.length === 1) ended.push({ part: parts[0]!, result });
    else if (result.succeeded) for (const part of parts) ended.push({ part, result: MERGED });
    else again.push(...parts);
  });
  if (again.length > 0) start(context, client, lane, again.map(alone));
  return ended.map(({ part: { continuation }, result: { succeeded, results } }, position) => {
    const left = ended.length - position - 1;
    return succeeded
      ? { kind: 'done', continuation, revision, results, position, left }
      : { kind: 'lost', continuation, revision, results, left };
  });
}

const MERGED: NestedResult = Object.freeze({ kind: 'txn', succeeded: true, results: [] });

/**
 * Handles a failed batch. A batch that the store refused had no effect, so its transactions are resent one by one and
 * only the invalid one fails.
 */
function failedParts<C extends object>(
  context: StoreContext,
  client: StoreClient<C>,
  { lane, groups }: Batch<C>,
  outcome: Extract<Outcome, { kind: 'failed' }>,
): readonly Settled<C>[] {
  const parts = groups.flat();
  const isRefused = outcome.error !== 'unavailable' && outcome.error !== 'unknown';
  if (!isRefused || parts.length === 1) {
    return parts.map(({ continuation }, position) => ({ continuation, left: parts.length - position - 1, ...outcome }));
  }
  for (const part of parts) start(context, client, lane, rejectSeparated([part]).map(alone));
  return [];
}

/**
 * Sends the full batches of a lane, up to the limit on batches in flight. With `isDue`, or if no batch is in flight, it
 * sends the rest too, so that transactions that arrived together share a disk write.
 */
function sendWaiting(context: StoreContext, client: StoreClient, name: string, isDue = false): void {
  const lane = laneOf(client, name);
  const { waiting } = lane;
  isDue ||= lane.batchesInFlight === 0;
  while (waiting.length > 0 && lane.batchesInFlight < IN_FLIGHT_MAX && (isDue || fillsBatch(waiting))) {
    const limit = batchLimit(context, TRANSACTIONS_MAX);
    const parts = takeBatch(waiting, limit);
    isDue &&= parts.length === limit;
    start(context, client, name, groupsOf(rejectSeparated(parts)));
  }
}

const ALWAYS_LOST: Transaction = Object.freeze<Transaction>({
  compare: [{ key: 'never', target: 'version', operator: '<', operand: 0 }],
  then: [],
  else: [],
});

/**
 * Prepares the parts of one request. Leading parts with `followsPrevious` have been separated from their predecessor,
 * and could overtake it. They are changed so that they write nothing, and settle as `lost` without results.
 */
export function rejectSeparated<C>(parts: readonly Part<C>[]): readonly Part<C>[] {
  let count = 0;
  while (parts[count]?.followsPrevious === true) count++;
  if (count === 0) return parts;
  return parts.map((part, index) => (index < count ? { ...part, transaction: ALWAYS_LOST } : part));
}

function fillsBatch(waiting: readonly Part[]): boolean {
  if (waiting.length >= TRANSACTIONS_MAX) return true;
  return waiting.reduce((bytes, { transaction }) => bytes + sizeOf(transaction.then), 0) >= BATCH_BYTES;
}

function start<C extends object>(
  context: StoreContext,
  client: StoreClient<C>,
  name: string,
  groups: readonly Group<C>[],
): void {
  const lane = client.lanes.get(name);
  if (lane !== undefined) lane.batchesInFlight++;
  const batch = { lane: name, groups: groups.map(({ parts }) => parts) };
  transactBatch(
    context,
    client,
    batch,
    groups.map(({ transaction }) => transaction),
  );
}

/** Removes the next batch from the front of the queue. The batch has at least one transaction. */
function takeBatch<C extends object>(waiting: Part<C>[], limit: number): readonly Part<C>[] {
  const parts: Part<C>[] = [];
  const keys = new Set<string>();
  let bytes = 0;
  for (const part of waiting) {
    const { then } = part.transaction;
    bytes += sizeOf(then);
    const isFull = parts.length === limit || (bytes > BATCH_BYTES && parts.length > 0);
    if (isFull || then.some((operation) => 'key' in operation && keys.has(operation.key))) break;
    for (const operation of then) if ('key' in operation) keys.add(operation.key);
    parts.push(part);
  }
  waiting.splice(0, parts.length);
  return parts;
}

function sizeOf(operations: readonly Operation[]): number {
  let bytes = 0;
  for (const operation of operations) if (operation.kind === 'put') bytes += plainSizeBytes(operation.value);
  return bytes;
}
