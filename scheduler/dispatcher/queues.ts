import type { KeyValue, OperationResult, WatchEvent } from '../../protocols/coordinator/index.js';
import { askCoordinator, readStore, tellCoordinator, type Settled } from '../../protocols/recipes/client/client.js';
import { FIRST_PAGE, nextPageSize, weighBytes } from '../../protocols/recipes/client/page-size.js';
import { endOfQueue, KEYS, lastPartOf, queueOf } from '../store/keys.js';
import { decodePlaced, type StoredPlaced } from '../store/places.js';
import { assignmentOf } from './assignments.js';
import { moveHead } from './heads.js';
import { noQueues, type DispatcherContext, type DispatcherState, type Queue, type Queues } from './state.js';

/*
 * Tasks with a priority, a limit or a route wait in queues. Of each the dispatcher holds the first entries, however long
 * it is, and one watch tells it what comes to any of them. All this only hints, as mirrors do: what is given out in vain makes
 * the dispatcher read that queue again.
 */

export type ReadQueuesPurpose = {
  /** All of them, or the one that `from` lies in. */
  readonly kind: 'read-queues' | 'read-queue';
  readonly from: string;
};

const QUEUE_IN_MEMORY = 256;
const ALL_IN_MEMORY = 65_536;
/** All is read anew so often, in case the watch lost something. */
const AGAIN_MS = 60_000;

/** Watches the queues from now on; when that has begun, what is there already is read. */
export function watchQueues(context: DispatcherContext, { store, queues }: DispatcherState): void {
  endWatch(context, queues);
  const { askTimeoutMs, retryMs } = store.options;
  const watchId = context.uniqueId();
  queues.watchId = watchId;
  askCoordinator(context, { type: 'watch', watchId, prefix: KEYS.queued, fromRevision: 0 }, askTimeoutMs, { watchId });
  context.setTimer('queues', askTimeoutMs + retryMs, { type: 'watch-queues' });
}

export function forgetQueues(context: DispatcherContext, state: DispatcherState): void {
  endWatch(context, state.queues);
  context.cancelTimer('queues');
  state.queues = noQueues();
}

function endWatch(context: DispatcherContext, queues: Queues): void {
  if (queues.watchId !== '') tellCoordinator(context, { type: 'unwatch', watchId: queues.watchId });
  queues.watchId = '';
}

export function queuesWatched(context: DispatcherContext, state: DispatcherState): void {
  context.setTimer('queues', AGAIN_MS, { type: 'watch-queues' });
  readQueues(context, state, { kind: 'read-queues', from: KEYS.queued });
}

export function queuesUnwatched(context: DispatcherContext, { store, queues }: DispatcherState): void {
  queues.watchId = '';
  context.setTimer('queues', store.options.retryMs, { type: 'watch-queues' });
}

export function readQueue(context: DispatcherContext, state: DispatcherState, prefix: string, from = prefix): void {
  const queue = state.queues.byPrefix.get(prefix);
  if (queue !== undefined) queue.isReading = true;
  readQueues(context, state, { kind: 'read-queue', from });
}

function readQueues(context: DispatcherContext, { store, queues }: DispatcherState, purpose: ReadQueuesPurpose): void {
  const { kind, from } = purpose;
  const prefix = kind === 'read-queues' ? KEYS.queued : prefixOf(from);
  const limit = queues.byPrefix.get(prefix)?.pageSize ?? FIRST_PAGE;
  readStore(context, store, [{ kind: 'range', prefix, limit, from }], purpose);
}

function prefixOf(from: string): string {
  return from.endsWith('/') ? from : queueOf(from);
}

/** Takes a page. Of all queues only the first entries are read: from a long one the reading goes on to the next. */
export function queuesRead(
  context: DispatcherContext,
  state: DispatcherState,
  purpose: ReadQueuesPurpose,
  settled: Settled,
): void {
  if (settled.kind === 'failed') return readQueues(context, state, purpose);
  const { found, more } = pageIn(settled.results);
  const last = found.at(-1);
  const isLong = more && last !== undefined;
  const lastQueue = last === undefined ? '' : queueOf(last.key);
  const byQueue = new Map<string, KeyValue[]>();
  if (purpose.kind === 'read-queue') byQueue.set(prefixOf(purpose.from), []);
  for (const entry of found) {
    const prefix = queueOf(entry.key);
    const entries = byQueue.get(prefix);
    if (entries === undefined) byQueue.set(prefix, [entry]);
    else entries.push(entry);
  }
  for (const [prefix, entries] of byQueue) {
    const endKey = isLong && prefix === lastQueue ? `${last.key}\0` : '';
    takePage(context, state, prefix, { entries, endKey, from: purpose.from, revision: settled.revision });
  }
  if (purpose.kind === 'read-queues' && isLong) readQueues(context, state, { ...purpose, from: endOfQueue(lastQueue) });
}

function pageIn([result]: readonly OperationResult[]): { readonly found: readonly KeyValue[]; readonly more: boolean } {
  return result?.kind === 'range' ? result : { found: [], more: false };
}

interface Page {
  readonly entries: readonly KeyValue[];
  readonly endKey: string;
  /** What lies before was not read. */
  readonly from: string;
  readonly revision: number;
}

function takePage(
  context: DispatcherContext,
  state: DispatcherState,
  prefix: string,
  { entries, endKey, from, revision }: Page,
): void {
  const queue = queueAt(state.queues, prefix);
  const read = new Set(entries.map(({ key }) => key));
  // The watch may have been quicker.
  const others = queue.entries.filter(
    ({ key, modRevision }) => !read.has(key) && (key < from || modRevision > revision),
  );
  const waiting = entries.filter((entry) => !isLeaving(context, state, entry));
  queue.entries = [...others, ...waiting].sort((left, right) => (left.key < right.key ? -1 : 1));
  if (endKey !== '') {
    queue.entries = queue.entries.filter(({ key }) => key < endKey);
    const fitting = nextPageSize(queue.pageSize, entries.length, weighBytes(entries));
    queue.pageSize = Math.min(fitting, heldOf(state.queues));
  }
  queue.endKey = endKey;
  queue.isReading = false;
  moveHead(state.queues, prefix, queue);
}

/** How many entries of one queue are held, or twice as many: of many queues few of each. */
function heldOf({ byPrefix }: Queues): number {
  return Math.max(4, Math.min(QUEUE_IN_MEMORY, Math.floor(ALL_IN_MEMORY / Math.max(1, byPrefix.size))));
}

function queueAt(queues: Queues, prefix: string): Queue {
  const { byPrefix } = queues;
  const known = byPrefix.get(prefix);
  if (known !== undefined) return known;
  const pageSize = Math.min(FIRST_PAGE, heldOf(queues));
  const queue: Queue = {
    entries: [],
    endKey: '',
    isReading: false,
    pageSize,
    firstKey: '',
    known: null,
    head: '',
    heldBy: '',
    releasedBy: '',
  };
  byPrefix.set(prefix, queue);
  return queue;
}

/** Whether this dispatcher is giving an entry out, or has done so. How that ended decides whether it is read again. */
function isLeaving(context: DispatcherContext, { assignments }: DispatcherState, entry: KeyValue): boolean {
  const assignment = assignmentOf(assignments, lastPartOf(entry.key));
  if (assignment === undefined) return false;
  // It was set aside, and has arrived.
  if (entry.modRevision > assignment.fromRevision && queueOf(entry.key) !== assignment.queue) return false;
  if (assignment.revision > 0) return assignment.revision > entry.modRevision && assignment.untilMs > context.nowMs();
  if (entry.modRevision > assignment.fromRevision) assignment.hasReturned = true;
  return true;
}

export function queuesChanged(context: DispatcherContext, state: DispatcherState, events: readonly WatchEvent[]): void {
  for (const { kind, entry } of events) {
    const prefix = queueOf(entry.key);
    if (kind === 'put') addEntry(context, state, prefix, entry);
    else removeEntry(state.queues, prefix, entry);
  }
}

function addEntry(context: DispatcherContext, state: DispatcherState, prefix: string, entry: KeyValue): void {
  if (isLeaving(context, state, entry)) return;
  const queue = queueAt(state.queues, prefix);
  // While it is read nobody knows yet what lies behind.
  if (queue.endKey !== '' && entry.key >= queue.endKey && !queue.isReading) return;
  const place = queue.entries.findLastIndex(({ key }) => key <= entry.key);
  const isThere = queue.entries[place]?.key === entry.key;
  queue.entries.splice(isThere ? place : place + 1, isThere ? 1 : 0, entry);
  if (queue.entries.length > 2 * queue.pageSize && !queue.isReading) {
    const [first] = queue.entries.splice(queue.pageSize);
    queue.endKey = first?.key ?? '';
  }
  moveHead(state.queues, prefix, queue);
}

function removeEntry(queues: Queues, prefix: string, { key, modRevision }: KeyValue): void {
  const queue = queues.byPrefix.get(prefix);
  const place = queue?.entries.findIndex((entry) => entry.key === key && entry.modRevision < modRevision) ?? -1;
  if (queue === undefined || place < 0) return;
  queue.entries.splice(place, 1);
  moveHead(queues, prefix, queue);
}

/** The execution in an entry of a queue; the first is decoded once, however often it is asked for. */
export function placedAt(queue: Queue, entry: KeyValue): StoredPlaced | undefined {
  if (queue.known?.entry !== entry) queue.known = { entry, placed: decodePlaced(entry) };
  return queue.known.placed;
}

/** Takes the first entry of a queue, which is read on where few are left. */
export function takeFirst(context: DispatcherContext, state: DispatcherState, prefix: string): KeyValue | undefined {
  const queue = state.queues.byPrefix.get(prefix);
  const entry = queue?.entries.shift();
  if (queue === undefined || entry === undefined) return undefined;
  const isLow = queue.endKey !== '' && !queue.isReading && queue.entries.length <= queue.pageSize / 2;
  if (isLow) readQueue(context, state, prefix, queue.endKey);
  moveHead(state.queues, prefix, queue);
  return entry;
}
