import type { CoordinatorError, KeyValue, WatchEvent } from '../../../protocols/coordinator/index.js';
import {
  askCoordinator,
  readStore,
  sendToCoordinator,
  type Outcome,
} from '../../../protocols/recipes/client/client.js';
import { FIRST_PAGE, nextPageSize, totalSizeBytes } from '../../../protocols/recipes/client/page-size.js';
import type { RunRecord } from '../../model/run/records.js';
import { endOfQueue, KEYS, limitKeyOfQueue, queueOf } from '../../store/keys.js';
import type { StoredPlaced } from '../../store/places.js';
import { isLeaving } from '../assign/assignments.js';
import type { DispatcherContext, QueueContinuation } from '../messages.js';
import type { LeaderState } from '../state.js';
import { firstPlaced, moveHead, type Queue, type Queues } from './heads.js';

/*
 * Runs with a priority, a limit, a route, a fairness key or an order key wait in queues. The dispatcher caches only the
 * first entries of each queue, and a single watch reports changes to all queues. The cache may be stale, so when an
 * assignment is rejected, the dispatcher reads that queue again.
 */

const ALL_IN_MEMORY = 65_536;
/** The delay before all queues are scanned again, in case the watch missed an event. */
const RESCAN_MS = 60_000;

/** Starts a new watch on all queues. Existing entries are scanned once the watch has started. */
export function watchQueues(context: DispatcherContext, { store, leadership }: LeaderState): void {
  endWatch(context, leadership.queues);
  const { askTimeoutMs, retryMs } = store.options;
  const watchId = context.uniqueId();
  leadership.queues.watchId = watchId;
  askCoordinator(context, { type: 'watch', watchId, prefix: KEYS.queued, fromRevision: 0 }, askTimeoutMs, { watchId });
  context.setTimer('queues', askTimeoutMs + retryMs, { type: 'watch-queues' });
}

export function endWatch(context: DispatcherContext, queues: Queues): void {
  if (queues.watchId !== '') sendToCoordinator(context, { type: 'unwatch', watchId: queues.watchId });
  queues.watchId = '';
}

export function queuesWatched(context: DispatcherContext, state: LeaderState): void {
  context.cancelTimer('queues');
  readQueues(context, state, { kind: 'read-queues', from: KEYS.queued, watchId: state.leadership.queues.watchId });
}

/**
 * Replaces a watch that has ended. Until then, the dispatcher sees none of the runs that arrive. Compaction needs
 * no backoff, because the store is available and the new watch starts at the current revision.
 */
export function queuesUnwatched(context: DispatcherContext, state: LeaderState, error: CoordinatorError): void {
  state.leadership.queues.watchId = '';
  if (error === 'compacted') watchQueues(context, state);
  else context.setTimer('queues', state.store.options.retryMs, { type: 'watch-queues' });
}

export function readQueue(context: DispatcherContext, state: LeaderState, prefix: string, from = prefix): void {
  queueAt(state, prefix).readsInFlight++;
  readQueues(context, state, { kind: 'read-queue', from });
}

function readQueues(
  context: DispatcherContext,
  { store, leadership }: LeaderState,
  continuation: QueueContinuation,
): void {
  const { kind, from } = continuation;
  const prefix = kind === 'read-queues' ? KEYS.queued : prefixOf(from);
  const limit = leadership.queues.byPrefix.get(prefix)?.pageSize ?? FIRST_PAGE;
  readStore(context, store, [{ kind: 'range', prefix, limit, from }], continuation);
}

function prefixOf(from: string): string {
  return from.endsWith('/') ? from : queueOf(from);
}

/**
 * Handles a page of queue entries. A scan of all queues reads only the start of a long queue, then skips to the next.
 */
export function queuesRead(
  context: DispatcherContext,
  state: LeaderState,
  continuation: QueueContinuation,
  settled: Outcome,
): void {
  if (continuation.kind === 'read-queues' && continuation.watchId !== state.leadership.queues.watchId) return;
  if (settled.kind === 'failed') return readQueues(context, state, continuation);
  const [result] = settled.results;
  const { found, more } = result?.kind === 'range' ? result : { found: [], more: false };
  const last = more ? found.at(-1) : undefined;
  const pageOf = (prefix: string, entries: readonly KeyValue[]): Page => {
    const endKey = last?.key.startsWith(prefix) === true ? `${last.key}\0` : '';
    return { prefix, entries, endKey, from: continuation.from, revision: settled.revision };
  };
  if (continuation.kind === 'read-queue')
    return takeOwnPage(context, state, pageOf(prefixOf(continuation.from), found));
  for (const [prefix, entries] of byQueue(found)) takeScanPage(context, state, pageOf(prefix, entries));
  if (last !== undefined) return readQueues(context, state, { ...continuation, from: endOfQueue(queueOf(last.key)) });
  state.leadership.queues.areKnown = true;
  if (state.store.maySleep !== true) context.setTimer('queues', RESCAN_MS, { type: 'watch-queues' });
}

/** Resumes the periodic scans after the dispatcher has slept. */
export function rescanLater(context: DispatcherContext): void {
  if (!context.hasTimer('queues')) context.setTimer('queues', RESCAN_MS, { type: 'watch-queues' });
}

function byQueue(found: readonly KeyValue[]): ReadonlyMap<string, readonly KeyValue[]> {
  const queues = new Map<string, KeyValue[]>();
  for (const entry of found) {
    const prefix = queueOf(entry.key);
    const entries = queues.get(prefix);
    if (entries === undefined) queues.set(prefix, [entry]);
    else entries.push(entry);
  }
  return queues;
}

interface Page {
  readonly prefix: string;
  readonly entries: readonly KeyValue[];
  readonly endKey: string;
  /** The page covers no keys before this one. */
  readonly from: string;
  readonly revision: number;
}

function takeOwnPage(context: DispatcherContext, state: LeaderState, page: Page): void {
  const queue = queueAt(state, page.prefix);
  queue.readsInFlight--;
  // The cache may have been trimmed during the read. The page would then leave a gap, so it is dropped.
  if (!isBeyond(page.from, queue.endKey) || page.from === queue.endKey) {
    addPage(context, state, queue, page);
    queue.endKey = page.endKey;
  }
  maintain(context, state, page.prefix, queue);
}

/**
 * Caches a page from the scan of all queues. The cached key range must not grow. Watch events beyond `queue.endKey`
 * were discarded, so that part of the page may be stale.
 */
function takeScanPage(context: DispatcherContext, state: LeaderState, page: Page): void {
  const queue = queueAt(state, page.prefix);
  addPage(context, state, queue, page);
  if (page.endKey !== '' && !isBeyond(page.endKey, queue.endKey)) queue.endKey = page.endKey;
  maintain(context, state, page.prefix, queue);
}

function isBeyond(key: string, endKey: string): boolean {
  return endKey !== '' && key >= endKey;
}

function addPage(context: DispatcherContext, state: LeaderState, queue: Queue, page: Page): void {
  const { entries, endKey, from, revision } = page;
  const read = new Set(entries.map(({ key }) => key));
  // Keep entries that the watch delivered after the page was read.
  const others = queue.entries.filter(
    ({ key, modRevision }) => !read.has(key) && (key < from || isBeyond(key, endKey) || modRevision > revision),
  );
  const waiting = entries.filter((entry) => !isLeaving(state.leadership.assignments, entry, context.nowMs()));
  queue.entries = [...others, ...waiting].sort((left, right) => (left.key < right.key ? -1 : 1));
  if (endKey === '') return;
  queue.pageSize = Math.min(nextPageSize(queue.pageSize, entries.length, totalSizeBytes(entries)), maxPageSize(state));
}

/** Call after every change to a queue. Evicts excess entries, reads more if few are left, and repositions the queue. */
function maintain(context: DispatcherContext, state: LeaderState, prefix: string, queue: Queue): void {
  const { entries, pageSize } = queue;
  if (queue.readsInFlight === 0) {
    while (isBeyond(entries.at(-1)?.key ?? '', queue.endKey)) entries.pop();
    if (entries.length > 2 * pageSize) queue.endKey = entries.splice(pageSize)[0]!.key;
    if (queue.endKey !== '' && entries.length <= pageSize / 2) readQueue(context, state, prefix, queue.endKey);
  }
  moveHead(state.leadership.queues, prefix, queue);
}

/** The maximum page size, which shrinks as the number of queues grows. A queue keeps up to two pages in memory. */
function maxPageSize({ options, leadership }: LeaderState): number {
  const share = ALL_IN_MEMORY / Math.max(1, leadership.queues.byPrefix.size);
  return Math.max(4, Math.floor(Math.min(options.dueInMemory / 2, share)));
}

function queueAt(state: LeaderState, prefix: string): Queue {
  const { byPrefix } = state.leadership.queues;
  const known = byPrefix.get(prefix);
  if (known !== undefined) return known;
  const pageSize = Math.min(FIRST_PAGE, maxPageSize(state));
  const queue: Queue = {
    entries: [],
    endKey: '',
    readsInFlight: 0,
    pageSize,
    firstKey: '',
    known: null,
    head: '',
    flow: null,
    limitKey: limitKeyOfQueue(prefix),
    gate: '',
    atGate: 'passed',
  };
  byPrefix.set(prefix, queue);
  return queue;
}

export function queuesChanged(context: DispatcherContext, state: LeaderState, events: readonly WatchEvent[]): void {
  for (const { kind, entry } of events) {
    const prefix = queueOf(entry.key);
    if (kind === 'put') addEntry(context, state, prefix, entry);
    else removeEntry(context, state, prefix, entry);
  }
}

export function addEntry(context: DispatcherContext, state: LeaderState, prefix: string, entry: KeyValue): void {
  if (isLeaving(state.leadership.assignments, entry, context.nowMs())) return;
  const queue = queueAt(state, prefix);
  if (isBeyond(entry.key, queue.endKey) && queue.readsInFlight === 0) return;
  const place = queue.entries.findLastIndex(({ key }) => key <= entry.key);
  const exists = queue.entries[place]?.key === entry.key;
  queue.entries.splice(exists ? place : place + 1, exists ? 1 : 0, entry);
  maintain(context, state, prefix, queue);
}

function removeEntry(context: DispatcherContext, state: LeaderState, prefix: string, gone: KeyValue): void {
  const queue = state.leadership.queues.byPrefix.get(prefix);
  const isGone = ({ key, modRevision }: KeyValue): boolean => key === gone.key && modRevision < gone.modRevision;
  const place = queue?.entries.findIndex(isGone) ?? -1;
  if (queue === undefined || place < 0) return;
  queue.entries.splice(place, 1);
  maintain(context, state, prefix, queue);
}

/** The run at the head of a queue, unless the queue is empty or the record cannot be decoded. */
export function firstRun({ byPrefix }: Queues, prefix: string): RunRecord | undefined {
  const queue = byPrefix.get(prefix);
  return queue && firstPlaced(queue)?.value.execution;
}

/** Removes a queue's first entry and returns its run. Undefined if there is none or this build cannot decode it. */
export function takeFirst(context: DispatcherContext, state: LeaderState, prefix: string): StoredPlaced | undefined {
  const queue = state.leadership.queues.byPrefix.get(prefix);
  if (queue === undefined) return undefined;
  const placed = firstPlaced(queue);
  queue.entries.shift();
  maintain(context, state, prefix, queue);
  return placed;
}
