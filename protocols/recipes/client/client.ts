import type { Context } from '../../../runtime/actor/context.js';
import type { Plain } from '../../../runtime/schema/data.js';
import type { SortedKeys } from '../../store/index.js';
import { addressOf } from '../../../runtime/actor/address.js';
import { messages, t, type MessageOf } from '../../../runtime/schema/schema.js';
import {
  COORDINATOR_ACTOR,
  type Compare,
  type CoordinatorError,
  type CoordinatorRequest,
  type KeyValue,
  type Operation,
  type OperationResult,
  type StoreUsage,
} from '../../coordinator/index.js';
import { shorterPage } from './page-size.js';

/** Timer messages that a store client sends to the actor that owns it. */
export const storeTimers = messages('store-timer', {
  'retry-request': { requestId: t.string },
  'fail-request': { requestId: t.string, mayHaveHappened: t.bool },
  'resync-mirror': { mirror: t.string },
  'send-lane': { lane: t.string },
});
export type StoreTimer = MessageOf<typeof storeTimers>;

export type StoreContext = Pick<
  Context<StoreTimer>,
  | 'node'
  | 'ask'
  | 'send'
  | 'setTimer'
  | 'cancelTimer'
  | 'uniqueId'
  | 'nowMs'
  | 'wallMs'
  | 'random'
  | 'answerTag'
  | 'observe'
> &
  Partial<Pick<Context<StoreTimer>, 'faultPoint'>>;

/**
 * Fault points, which only the simulator triggers. Each affects one request the way an outage could.
 * - `store.refuse-request`: the request fails without being sent
 * - `store.lose-response`: the request is sent, but its outcome is reported as unknown
 * - `store.shorten-pages`: a read uses a smaller page size
 */
export const STORE_CLIENT_FAULT_POINTS = Object.freeze([
  'store.refuse-request',
  'store.lose-response',
  'store.shorten-pages',
] as const);

/**
 * Fault points that give a small workload the batches, pages and races of a large one. No request fails.
 * - `store.shrink-batch`: a batch has at most three items (see `batchLimit`)
 * - `store.shrink-page`: a page has at most three keys
 * - `store.delay-request`: a request is sent late, so that other writes come between a read and its write
 */
export const STORE_LOAD_FAULT_POINTS = Object.freeze([
  'store.shrink-batch',
  'store.shrink-page',
  'store.delay-request',
] as const);

const SHRUNK_MAX = 3;
const DELAY_MS_MAX = 150;

/** The maximum size of the next batch or page. It is always `limit` in production. */
export function batchLimit(
  context: Pick<StoreContext, 'faultPoint' | 'random'>,
  limit: number,
  point: 'store.shrink-batch' | 'store.shrink-page' = 'store.shrink-batch',
): number {
  return context.faultPoint?.(point) === true ? Math.min(limit, context.random(point).between(1, SHRUNK_MAX)) : limit;
}

/** Runs `then` if all compares hold. Otherwise runs `else`, which usually reads the current values. */
export interface Transaction {
  readonly compare: readonly Compare[];
  readonly then: readonly Operation[];
  readonly else: readonly Operation[];
}

export type StoreOptions = {
  /** Timeout for one attempt to reach the coordinator, in milliseconds. */
  readonly askTimeoutMs: number;
  /** Delay before a retry, in milliseconds. A random jitter of up to the same amount is added. */
  readonly retryMs: number;
  /** Total time to keep retrying before the request is reported as failed, in milliseconds. */
  readonly giveUpMs: number;
  /** Default interval at which a watch cache (`Mirror`) is fully reloaded from the store, in milliseconds. */
  readonly resyncMs: number;
};

export const DEFAULT_STORE_OPTIONS: StoreOptions = Object.freeze({
  askTimeoutMs: 1_000,
  retryMs: 100,
  giveUpMs: 10_000,
  resyncMs: 5_000,
});

type Request =
  | { readonly kind: 'txn'; readonly transaction: Transaction }
  | { readonly kind: 'read'; readonly operations: readonly Operation[] };

interface Pending<C> {
  request: Request;
  readonly origin: Origin<C>;
  /** When the request was first sent, or when it last failed. */
  sinceMs: number;
  /** Total time spent on failed attempts. */
  triedMs: number;
  /** True if an attempt may have taken effect without a response. */
  mayHaveHappened: boolean;
}

/**
 * Identifies who is waiting for a request. A single request has one continuation, which is the caller's data and is
 * returned with the result. A batch has one continuation per transaction.
 */
type Origin<C> = { readonly continuation: C } | Batch<C>;

/** Transactions from one queue (lane) that are sent in a single request. */
export interface Batch<C> {
  readonly lane: string;
  /** One element for each transaction of the request. Each has the parts that were merged into that transaction. */
  readonly groups: readonly (readonly Part<C>[])[];
}

/**
 * Lets a lane merge a transaction with its neighbours that have the same `Merging` object (see `merge.ts`). Use it for
 * transactions that rarely fail, because a failure costs the neighbours a round trip. A merged transaction that
 * succeeds has no results.
 */
export interface Merging {
  /** The puts under this prefix must have string values. They become one put of the joined strings, at the last key. */
  readonly joinedPrefix?: string;
  /**
   * A put under this prefix only says that something has happened to the subject that its key names after the last `/`.
   * Only the first such put for each subject is kept.
   */
  readonly markerPrefix?: string;
}

export const MERGE: Merging = Object.freeze({});

/** One transaction in a batching queue, with the continuation (the caller's data) that is returned with its result. */
export interface Part<C = object> {
  readonly transaction: Transaction;
  readonly continuation: C;
  readonly merging?: Merging | undefined;
  /** The part may commit only in the same request as the part before it. See `rejectSeparated`. */
  readonly followsPrevious?: boolean;
}

/** A queue of transactions that are sent in batches. See `transactTogether`. */
export interface Lane<C> {
  readonly waiting: Part<C>[];
  batchesInFlight: number;
  /** True while a zero-delay timer is about to send the waiting transactions. */
  isTimerSet: boolean;
}

/**
 * The part of an actor's state that talks to the coordinator: requests in flight, and watch caches of key prefixes
 * (mirrors). `C` is the union of the actor's continuation types. A continuation is plain data that is passed with a
 * request and returned with its result.
 */
export interface StoreClient<C = object> {
  readonly options: StoreOptions;
  /**
   * The prefix of this client's request ids, generated for the first request. Each request id is this prefix followed
   * by a counter.
   */
  clientId: string;
  requests: number;
  readonly pending: Map<string, Pending<C>>;
  readonly mirrors: Map<string, Mirror>;
  /** The number of page requests made by all watch caches, including closed ones. Used to number the requests. */
  epochs: number;
  readonly lanes: Map<string, Lane<C>>;
  /** Whether the store was full at its last response. */
  isFull: boolean;
  /** The store's size at its last response, or null if the coordinator does not report it. */
  usage: StoreUsage | null;
  /** The backoff state of writes that the store recently refused, keyed by a hash of each write's continuation. */
  readonly backoffs: Map<string, { readonly refusedMs: number; readonly backoffMs: number }>;
  /**
   * Rejected requests that are waiting out their backoff, by request id. The actor gets each result when its backoff
   * ends.
   */
  readonly heldRefusals: Map<string, Settled<C>>;
  wasReadRefused?: boolean;
  /** True while the coordinator says that the actor need not poll. See `watch-started`. */
  maySleep?: boolean;
}

/**
 * A watch cache: a local copy of the keys under a prefix, kept up to date by a watch. The copy can be stale, so writes
 * must still be guarded by comparisons.
 */
export interface Mirror {
  readonly name: string;
  readonly prefix: string;
  entries: Map<string, KeyValue>;
  /** The copy includes all changes up to this revision. */
  revision: number;
  /**
   * The key range and revision of each page from the last load. A page can be newer than the watch, and then already
   * includes some watch events. The cache uses this list to skip those events. The list is cleared once the watch has
   * caught up.
   */
  pages: readonly ReadPage[];
  /** True once the first load has finished. */
  isFilled: boolean;
  /** The id of the active watch, or '' if there is none. */
  watchId: string;
  /** Interval between full reloads, which recover from lost watch events. */
  readonly resyncMs: number;
  /** Maximum number of keys to load, or 0 for no limit. */
  readonly limit: number;
  /** Set if the cache holds only the first keys under the prefix, in sort order. */
  readonly first: FirstKeys | undefined;
  /** The number of keys to request in the next page, or 0 to load everything in one request. */
  pageSize: number;
  /** The load in progress, if any. */
  reading: MirrorReading | undefined;
  /** Sequence number of the latest page request. Responses to older requests are ignored. */
  epoch: number;
  /** True if no reload is scheduled, because the client may sleep. */
  isAsleep?: boolean;
}

/** The keys from the end of the previous page up to `endKey`, read at `revision`. `endKey` is '' for the last page. */
export interface ReadPage {
  readonly endKey: string;
  readonly revision: number;
}

/**
 * The entries that a paginated load has found so far. The watch keeps these entries up to date while the load
 * continues.
 */
export interface MirrorReading {
  readonly found: Map<string, KeyValue>;
  readonly pages: ReadPage[];
  /** The entries found so far include all changes up to this revision. */
  revision: number;
  /** Approximate total size of the pages. */
  bytes: number;
  /**
   * True if no watch was active when this load started, so the old cached entries may have missed changes. Watch events
   * are then applied only to `found`, which replaces the cached entries when the load finishes.
   */
  isCatchingUp: boolean;
}

/** The first keys of a prefix, in sorted order. */
export interface FirstKeys {
  readonly keys: SortedKeys;
  /** The first key beyond the cached range, or '' if all keys under the prefix are cached. */
  endKey: string;
  /**
   * The target number of cached keys. The cache reloads when it shrinks to half this number, and is trimmed when it
   * grows to more than double.
   */
  most: number;
}

/**
 * The result of a request, with its continuation. `left` is the number of results from the same batch that are
 * delivered after this one.
 */
export type Settled<C = object> = Outcome & { readonly continuation: C; readonly left: number };

/** A request that the store has executed, whether or not its compares held. */
export type Completed<C = object> = Exclude<Settled<C>, { kind: 'failed' }>;

export type Outcome =
  | {
      readonly kind: 'done';
      readonly revision: number;
      readonly results: readonly OperationResult[];
      /** The index of this transaction in its batch, or 0 if it was sent alone. */
      readonly position: number;
    }
  /** A compare failed. `results` holds the results of the `else` operations. */
  | {
      readonly kind: 'lost';
      readonly revision: number;
      readonly results: readonly OperationResult[];
    }
  | {
      readonly kind: 'failed';
      readonly error: CoordinatorError;
      readonly mayHaveHappened: boolean;
      /** The store's reason, if it refused a transaction as `invalid`. A refused transaction had no effect. */
      readonly detail?: string;
    };

export function newStoreClient<C = object>(options: StoreOptions = DEFAULT_STORE_OPTIONS): StoreClient<C> {
  return {
    options,
    clientId: '',
    requests: 0,
    pending: new Map(),
    mirrors: new Map(),
    epochs: 0,
    lanes: new Map(),
    isFull: false,
    usage: null,
    backoffs: new Map(),
    heldRefusals: new Map(),
  };
}

/**
 * Runs a transaction. The continuation is plain data that is returned with the result. The request is retried under the
 * same id until the store responds or `giveUpMs` has passed.
 */
export function transact<C extends object>(
  context: StoreContext,
  client: StoreClient<C>,
  transaction: Transaction,
  continuation: NoInfer<C>,
): void {
  start(context, client, { kind: 'txn', transaction }, { continuation });
}

/**
 * Reads from the store. If the page size had to be reduced, a range read can return fewer keys than its limit and still
 * set `more`.
 */
export function readStore<C extends object>(
  context: StoreContext,
  client: StoreClient<C>,
  operations: readonly Operation[],
  continuation: NoInfer<C>,
): void {
  const isShortened = context.faultPoint?.('store.shorten-pages') === true;
  let reads = isShortened ? operations.map(withShorterPage) : operations;
  const limit = batchLimit(context, Infinity, 'store.shrink-page');
  if (limit < Infinity)
    reads = reads.map((read) => (read.kind === 'range' && read.limit > limit ? { ...read, limit } : read));
  start(context, client, { kind: 'read', operations: reads }, { continuation });
}

/** Abandons all requests in flight. Their responses are ignored, but the requests may still take effect. */
export function forgetRequests(context: StoreContext, client: StoreClient): void {
  for (const requestId of [...client.pending.keys(), ...client.heldRefusals.keys()])
    context.cancelTimer(`retry/${requestId}`);
  client.pending.clear();
  client.heldRefusals.clear();
  client.lanes.clear();
}

function coordinatorOf(node: string): string {
  return addressOf(node, COORDINATOR_ACTOR);
}

/** Sends a request to the coordinator on this node, whichever implementation that is. */
export function askCoordinator(
  context: Pick<StoreContext, 'node' | 'ask'>,
  request: CoordinatorRequest,
  timeoutMs: number,
  tag: Plain,
): void {
  context.ask(coordinatorOf(context.node), request, { timeoutMs, tag });
}

/** Sends a request to the coordinator on this node without waiting for a response. */
export function sendToCoordinator(context: Pick<StoreContext, 'node' | 'send'>, request: CoordinatorRequest): void {
  context.send(coordinatorOf(context.node), request);
}

/** Sends a batch as one transaction with nested transactions. A batch of one is sent unwrapped. */
export function transactBatch<C extends object>(
  context: StoreContext,
  client: StoreClient<C>,
  batch: Batch<C>,
  [first, ...others]: readonly Transaction[],
): void {
  if (first === undefined) return;
  const then = [first, ...others].map(nested);
  const transaction = others.length === 0 ? first : { compare: [], then, else: [] };
  start(context, client, { kind: 'txn', transaction }, batch);
}

function nested({ compare, then, else: otherwise }: Transaction): Operation {
  return { kind: 'txn', compare, then, else: otherwise };
}

function start<C extends object>(
  context: StoreContext,
  client: StoreClient<C>,
  request: Request,
  origin: Origin<C>,
): void {
  if (client.clientId === '') client.clientId = context.uniqueId();
  const requestId = `${client.clientId}#${++client.requests}`;
  client.pending.set(requestId, {
    request,
    origin,
    sinceMs: context.nowMs(),
    triedMs: 0,
    mayHaveHappened: false,
  });
  if (context.faultPoint?.('store.delay-request') === true) {
    const lateMs = context.random('store-fault').between(1, DELAY_MS_MAX);
    return context.setTimer(`retry/${requestId}`, lateMs, { type: 'retry-request', requestId });
  }
  const mayHaveHappened = context.faultPoint?.('store.lose-response') === true;
  if (!mayHaveHappened && context.faultPoint?.('store.refuse-request') !== true) {
    return askOnce(context, client, requestId, request);
  }
  // To simulate a lost response, send the request under a different id that is not registered as pending. The response
  // is then ignored.
  if (mayHaveHappened) askOnce(context, client, `${client.clientId}#${++client.requests}`, request);
  const delayMs = 1 + context.random('store-fault').between(0, client.options.retryMs);
  context.setTimer(`retry/${requestId}`, delayMs, { type: 'fail-request', requestId, mayHaveHappened });
}

/** Fails a request because the simulator has injected a fault. */
export function failRequest<C extends object>(
  context: StoreContext,
  client: StoreClient<C>,
  requestId: string,
  mayHaveHappened: boolean,
): Ended<C> | undefined {
  return requestFailed(context, client, requestId, mayHaveHappened ? 'unknown' : 'unavailable', true);
}

function askOnce(context: StoreContext, client: StoreClient, requestId: string, request: Request): void {
  const message: CoordinatorRequest =
    request.kind === 'txn'
      ? { type: 'txn', requestId, ...request.transaction }
      : { type: 'read', operations: request.operations };
  askCoordinator(context, message, timeoutOf(client, requestId), { store: 'request', requestId });
}

/** A read of single keys cannot be split into pages. So each retry waits longer, or a slow read would never finish. */
function timeoutOf({ options: { askTimeoutMs }, pending }: StoreClient, requestId: string): number {
  const { request, triedMs = 0 } = pending.get(requestId) ?? {};
  const grows = request?.kind === 'read' && request.operations.every(({ kind }) => kind === 'get');
  return grows ? askTimeoutMs * Math.min(4, 1 + Math.round(triedMs / askTimeoutMs)) : askTimeoutMs;
}

/** The outcome of a finished request, with the continuation or batch that it belongs to. */
export interface Ended<C> {
  readonly outcome: Outcome;
  readonly origin: Origin<C>;
}

/** Handles the response to a transaction or a read. */
export function settle<C extends object>(
  client: StoreClient<C>,
  requestId: string,
  succeeded: boolean,
  revision: number,
  results: readonly OperationResult[],
): Ended<C> | undefined {
  const pending = client.pending.get(requestId);
  if (pending === undefined) return undefined;
  client.pending.delete(requestId);
  const { origin } = pending;
  if (!succeeded) return { outcome: { kind: 'lost', revision, results }, origin };
  return { outcome: { kind: 'done', revision, results, position: 0 }, origin };
}

/** Handles an error or a timeout. Schedules a retry, or returns the final failure. */
export function requestFailed<C extends object>(
  context: StoreContext,
  client: StoreClient<C>,
  requestId: string,
  error: CoordinatorError,
  isFinal: boolean,
): Ended<C> | undefined {
  const pending = client.pending.get(requestId);
  if (pending === undefined) return undefined;
  if (error === 'unknown') pending.mayHaveHappened = true;
  const canRetry = !isFinal && (error === 'unavailable' || error === 'unknown');
  const { retryMs, giveUpMs } = client.options;
  const nowMs = context.nowMs();
  // Cap the time counted for one attempt. An attempt takes longer only if the process was paused, and a pause should
  // not count towards `giveUpMs`.
  pending.triedMs += Math.min(nowMs - pending.sinceMs, timeoutOf(client, requestId) + 2 * retryMs);
  pending.sinceMs = nowMs;
  if (!canRetry || pending.triedMs >= giveUpMs) {
    client.pending.delete(requestId);
    const mayHaveHappened = pending.mayHaveHappened && pending.request.kind === 'txn';
    return { outcome: { kind: 'failed', error, mayHaveHappened }, origin: pending.origin };
  }
  const delayMs = retryMs + context.random('store-retry').between(0, retryMs);
  context.setTimer(`retry/${requestId}`, delayMs, { type: 'retry-request', requestId });
  return undefined;
}

/**
 * Resends a request under the same id, so that the coordinator can deduplicate it. A read that timed out is retried
 * with smaller pages, because the response may have exceeded the maximum message size.
 */
export function retryRequest(context: StoreContext, client: StoreClient, requestId: string): void {
  const pending = client.pending.get(requestId);
  if (pending === undefined) return;
  if (pending.request.kind === 'read' && pending.mayHaveHappened) {
    pending.request = { kind: 'read', operations: pending.request.operations.map(withShorterPage) };
  }
  askOnce(context, client, requestId, pending.request);
}

function withShorterPage(operation: Operation): Operation {
  if (operation.kind !== 'range' || operation.limit === 0) return operation;
  return { ...operation, limit: shorterPage(operation.limit) };
}
