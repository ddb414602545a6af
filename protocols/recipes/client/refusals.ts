import type { Plain } from '../../../runtime/schema/data.js';
import type { Operation } from '../../coordinator/index.js';
import { fingerprintOf, plainSizeBytes } from '../../store/index.js';
import type { Settled, StoreClient, StoreContext, Transaction } from './client.js';

/*
 * The store refuses a request that is too large or not permitted, and would refuse it again on every retry. Most actors
 * simply retry failed requests. The client therefore emits an observation for every refused write, and slows the
 * retries by waiting before it reports a repeated refusal to the actor. Once an operator removes the cause, the next
 * retry succeeds.
 */

/**
 * The store refused a transaction, so it had no effect. `key` is the key with the largest value, and `detail` is the
 * store's reason.
 */
export type WriteRefused = { readonly type: 'write-refused'; readonly key: string; readonly detail: string };

const FIRST_BACKOFF_MS = 250;
export const MAX_BACKOFF_MS = 5_000;
/** The backoff of a write is reset when the write has not been refused for this long. */
const FORGET_AFTER_MS = 60_000;
const REMEMBERED_MAX = 1_024;

/**
 * Returns the result of a rejected write if the actor should get it now. Otherwise the result is held back, and
 * `releaseRefusal` returns it when the backoff timer fires.
 */
export function takeRefusal<C extends object>(
  context: StoreContext,
  client: StoreClient<C>,
  { requestId, transaction }: { readonly requestId: string; readonly transaction: Transaction },
  refusal: Extract<Settled<C>, { kind: 'failed' }>,
): Settled<C> | undefined {
  context.observe<WriteRefused>({
    type: 'write-refused',
    key: keyToName(transaction.then),
    detail: refusal.detail ?? '',
  });
  const backoffMs = nextBackoffMs(client, fingerprintOf(refusal.continuation as Plain), context.nowMs());
  return backoffMs === 0 ? refusal : holdRefusal(context, client, requestId, refusal, backoffMs);
}

/**
 * Like `takeRefusal`, for a read. The first refusal is not delayed, because gossip always refuses a paged read, and the
 * actor then falls back to a whole one.
 */
export function takeReadRefusal<C extends object>(
  context: StoreContext,
  client: StoreClient<C>,
  requestId: string,
  refusal: Settled<C>,
): Settled<C> | undefined {
  if (client.wasReadRefused === true) return holdRefusal(context, client, requestId, refusal, client.options.retryMs);
  client.wasReadRefused = true;
  return refusal;
}

function holdRefusal<C extends object>(
  context: StoreContext,
  client: StoreClient<C>,
  requestId: string,
  refusal: Settled<C>,
  delayMs: number,
): undefined {
  client.heldRefusals.set(requestId, refusal);
  context.setTimer(`retry/${requestId}`, delayMs, { type: 'retry-request', requestId });
}

export function releaseRefusal<C extends object>(
  { heldRefusals }: StoreClient<C>,
  requestId: string,
): Settled<C> | undefined {
  const refusal = heldRefusals.get(requestId);
  heldRefusals.delete(requestId);
  return refusal;
}

/**
 * Returns the next backoff delay for a rejected write. A write is identified by its continuation (the caller's data
 * attached to the request). Keys and values would not work, because they may contain the current time.
 */
function nextBackoffMs({ backoffs }: StoreClient, write: string, nowMs: number): number {
  // The map is ordered by the time of the last refusal.
  for (const [oldest, { refusedMs }] of backoffs) {
    if (backoffs.size < REMEMBERED_MAX && nowMs - refusedMs < FORGET_AFTER_MS) break;
    backoffs.delete(oldest);
  }
  const last = backoffs.get(write);
  const backoffMs = last === undefined ? 0 : Math.min(Math.max(2 * last.backoffMs, FIRST_BACKOFF_MS), MAX_BACKOFF_MS);
  backoffs.delete(write);
  backoffs.set(write, { refusedMs: nowMs, backoffMs });
  return backoffMs;
}

function keyToName(operations: readonly Operation[]): string {
  let largest = { key: '', bytes: -1 };
  for (const operation of flattened(operations)) {
    const bytes = operation.kind === 'put' ? plainSizeBytes(operation.value) : 0;
    if (bytes > largest.bytes) largest = { key: 'key' in operation ? operation.key : operation.prefix, bytes };
  }
  return largest.key;
}

function flattened(operations: readonly Operation[]): readonly Exclude<Operation, { kind: 'txn' }>[] {
  return operations.flatMap((operation) => (operation.kind === 'txn' ? flattened(operation.then) : operation));
}
