import type { KeyValue } from '../../../protocols/coordinator/index.js';
import { addKey, emptyKeys, keysWithin, removeKey, type SortedKeys } from '../../../protocols/store/index.js';
import { assert } from '../../../runtime/assert.js';
import { DEFAULT_PRIORITY } from '../../model/fields.js';
import { LIMITS } from '../../model/limits.js';
import { namespaceOf } from '../../model/namespaces/names.js';
import {
  fairnessOfQueue,
  inKey,
  hasPositions,
  isOrderQueue,
  isQueueOfClass,
  lastPartOf,
  TIME_DIGITS,
} from '../../store/keys.js';
import { mayHavePriorityOrFairness } from '../../store/packed-run.js';
import { decodePlaced, type StoredPlaced } from '../../store/places.js';
import {
  applyOffset,
  charge,
  chargeLimit,
  flowOf,
  headInTurn,
  isSameFlow,
  join,
  leave,
  offer,
  oldestHead,
  skipMissedTurns,
  withdraw,
  withNamespaceWeight,
  type Flow,
  type Shares,
} from './shares.js';

/*
 * Keeps the queues of waiting runs sorted by their first entries. Queues that are due take turns (`shares.ts`).
 *
 * A queue whose first run cannot start is blocked on a "gate", a string that names the cause: a limit, a namespace, a
 * shard, an order key or a set of workers. The queues at a gate take turns too. When the cause clears, only one queue
 * of each priority is unblocked. The next follows once that queue has advanced or is blocked by something else. Freeing
 * a slot therefore takes about the same time, however many queues are blocked.
 */

/**
 * The cached start of a queue. A queue holds the waiting runs with the same priority, limit, fairness key and matching
 * workers, or those with the same order key.
 */
export interface Queue {
  /** Sorted by key. Excludes runs that are being assigned. */
  entries: KeyValue[];
  /** The cache ends just before this key. Empty if the whole queue is cached. */
  endKey: string;
  /** The number of page reads in flight. A read may extend the cached range, so all new entries are kept meanwhile. */
  readsInFlight: number;
  pageSize: number;
  /** The key of `entries[0]` when `head` was last computed. */
  firstKey: string;
  /** The decoded first entry, cached because every assignment round checks whether that run is blocked. */
  known: { readonly entry: KeyValue; readonly placed: StoredPlaced | undefined } | null;
  /** The queue's sort key, or '' if it has no cached entry. */
  head: string;
  /** The flow of the first run. It stays while the next page is read. Null before the queue's first entry. */
  flow: Flow | null;
  /** The limit that all runs of this queue have, or ''. The queue always has a share of the gate with this name. */
  readonly limitKey: string;
  /** The gate that last blocked this queue, or ''. The queue's starts count against its share of that gate. */
  gate: string;
  /** `released`: the gate has just unblocked this queue. When the queue advances, the gate unblocks the next one. */
  atGate: 'held' | 'released' | 'passed';
}

export interface Queues {
  watchId: string;
  /** Whether a scan of all queues has completed since this dispatcher became leader. */
  areKnown: boolean;
  /** The non-empty queues, by key prefix. */
  readonly byPrefix: Map<string, Queue>;
  /** The unblocked queues, sorted by priority and then by the due time of their first entry. */
  readonly heads: SortedKeys;
  /** The unblocked queues that are due at `timeMs`, and `unqueued`. */
  readonly due: Shares;
  dueCount: number;
  /** The cluster time of the last round of assignments. */
  timeMs: number;
  /** The head that stands for the due runs that are in no queue, or ''. */
  unqueued: string;
  /** The queues of each gate. Only the blocked ones wait for a turn there. */
  readonly held: Map<string, Shares>;
  /** The worker gates that have cleared and might still have blocked queues. */
  readonly cleared: Set<string>;
  /** The weights that quotas give to namespaces. */
  readonly weights: Map<string, number>;
}

export function newQueues(): Queues {
  return {
    watchId: '',
    areKnown: false,
    byPrefix: new Map(),
    heads: emptyKeys(),
    due: new Map(),
    dueCount: 0,
    timeMs: 0,
    unqueued: '',
    held: new Map(),
    cleared: new Set(),
    weights: new Map(),
  };
}

/** Every start checks the cleared gates. The queues at any further gates wait for their turn at the gate. */
const CLEARED_MAX = 64;
const TIME_START = '5/'.length;
const PREFIX_START = TIME_START + TIME_DIGITS + 1;
const PRIORITIES = Object.freeze(Array.from({ length: LIMITS.priority }, (_, index) => String(index + 1)));
const UNQUEUED_FLOW: Flow = Object.freeze(flowOf(String(DEFAULT_PRIORITY)));

/** Decodes a queue's first entry. The result is cached, so each entry is decoded only once. */
export function firstPlaced(queue: Queue): StoredPlaced | undefined {
  const [entry] = queue.entries;
  if (entry === undefined) return undefined;
  if (queue.known?.entry !== entry) queue.known = { entry, placed: decodePlaced(entry) };
  return queue.known.placed;
}

/** Repositions a queue after its first entry has changed. Removes the queue if it is empty. */
export function moveHead(queues: Queues, prefix: string, queue: Queue): void {
  const firstKey = queue.entries[0]?.key ?? '';
  if (firstKey !== queue.firstKey) {
    queue.firstKey = firstKey;
    // The queue has a new first run, which may be able to start. So unblock the queue.
    reposition(queues, prefix, queue, '');
  }
  if (firstKey !== '' || queue.endKey !== '' || queue.readsInFlight > 0) return;
  setFlow(queues, queue, null, '');
  queues.byPrefix.delete(prefix);
}

/** Blocks a queue on `gate`, or unblocks the queue if `gate` is ''. */
function reposition(queues: Queues, prefix: string, queue: Queue, gate: string): void {
  const { head: before, gate: gateBefore, atGate } = queue;
  if (atGate === 'held') withdraw(queues.held.get(gateBefore)!, queue.flow!, before);
  else if (before !== '') {
    removeKey(queues.heads, before);
    if (dueMsIn(before) <= queues.timeMs) withdrawDue(queues, queue);
  }
  queue.head = '';
  queue.atGate = gate === '' ? 'passed' : 'held';
  if (queue.firstKey !== '') {
    const flow = flowOfFirst(queues, prefix, queue);
    setFlow(queues, queue, flow, gate || gateBefore);
    // A malformed time counts as due, so that it cannot block the queue.
    const keyMs = Number(queue.firstKey.slice(prefix.length, prefix.length + TIME_DIGITS)) || 0;
    const dueMs = hasPositions(prefix) ? Math.min(keyMs, queues.timeMs) : keyMs;
    queue.head = `${flow.path[0]}/${inKey(dueMs)}/${prefix}`;
    if (gate !== '') offer(queues.held.get(gate)!, flow, queue.head);
    else {
      addKey(queues.heads, queue.head);
      if (dueMs <= queues.timeMs) offerDue(queues, queue);
    }
  }
  if (atGate === 'released' && gateBefore !== gate) releaseFirst(queues, gateBefore, before.charAt(0));
}

/** The prefix gives a queue's flow. Only an order queue can hold runs of several flows. */
function flowOfFirst({ weights }: Queues, prefix: string, queue: Queue): Flow {
  const namespace = isQueueOfClass(prefix) ? namespaceOf(lastPartOf(queue.firstKey)) : '';
  const { value } = queue.entries[0]!;
  const needsRun = isOrderQueue(prefix) && (typeof value !== 'string' || mayHavePriorityOrFairness(value));
  const task = needsRun ? firstPlaced(queue)?.value.execution.task : undefined;
  const { fairnessKey, fairnessWeight } = task ?? fairnessOfQueue(prefix);
  return flowOf(
    String(task?.priority ?? prefix.at(-2)),
    namespace,
    fairnessKey,
    weights.get(namespace),
    fairnessWeight,
  );
}

/** Makes a queue a member of `flow` among the due queues, at its limit and at `gate`. */
function setFlow({ due, held }: Queues, queue: Queue, flow: Flow | null, gate: string): void {
  const { flow: before, gate: gateBefore, limitKey } = queue;
  queue.flow = flow;
  queue.gate = gate;
  if (flow !== null && before !== null && isSameFlow(flow, before) && gate === gateBefore) return;
  // The queue joins before it leaves, so that it keeps its turn wherever it stays.
  if (flow !== null) {
    join(due, flow);
    for (const name of gatesOf(limitKey, gate)) {
      if (!held.has(name)) held.set(name, new Map());
      join(held.get(name)!, flow);
    }
  }
  if (before === null) return;
  leave(due, before);
  for (const name of gatesOf(limitKey, gateBefore)) {
    leave(held.get(name)!, before);
    if (held.get(name)!.size === 0) held.delete(name);
  }
}

function gatesOf(limitKey: string, gate: string): readonly string[] {
  return (gate === limitKey ? [gate] : [limitKey, gate]).filter((name) => name !== '');
}

function offerDue(queues: Queues, { flow, head }: Queue): void {
  queues.dueCount++;
  offer(queues.due, flow!, head);
}

function withdrawDue(queues: Queues, { flow, head }: Queue): void {
  queues.dueCount--;
  withdraw(queues.due, flow!, head);
}

function releaseFirst(queues: Queues, gate: string, priority: string): void {
  const shares = queues.held.get(gate);
  const prefix = shares && headInTurn(shares, priority)?.slice(PREFIX_START);
  if (prefix === undefined) return;
  const queue = queues.byPrefix.get(prefix)!;
  reposition(queues, prefix, queue, '');
  queue.atGate = 'released';
  if (gate === queue.limitKey) skipMissedTurns(queues.due, shares!, queue.flow!);
}

function dueMsIn(head: string): number {
  return Number(head.slice(TIME_START, TIME_START + TIME_DIGITS));
}

/** Call before each round of assignments. Updates which queues are due. The cluster time can also go back. */
export function setTime(queues: Queues, clusterMs: number): void {
  // A negative time would not sort correctly in a key.
  const timeMs = Math.max(0, clusterMs);
  const { heads, byPrefix, timeMs: beforeMs } = queues;
  queues.timeMs = timeMs;
  if (heads.blocks.length === 0 || timeMs === beforeMs) return;
  const [from, end] = [inKey(Math.min(timeMs, beforeMs) + 1), inKey(Math.max(timeMs, beforeMs) + 1)];
  const changed = PRIORITIES.flatMap((priority) =>
    keysWithin(heads, { prefix: priority, from: `${priority}/${from}`, end: `${priority}/${end}` }),
  ).map((head) => head.slice(PREFIX_START));
  for (const prefix of changed) (timeMs > beforeMs ? offerDue : withdrawDue)(queues, byPrefix.get(prefix)!);
  if (timeMs > beforeMs) return;
  for (const prefix of changed.filter(hasPositions)) reposition(queues, prefix, byPrefix.get(prefix)!, '');
}

/** Lets the runs that are in no queue take turns with the queues. `dueMs` is undefined if no such run is due. */
export function setUnqueued(queues: Queues, dueMs: number | undefined): void {
  const { due, unqueued: before } = queues;
  queues.unqueued = dueMs === undefined ? '' : `${DEFAULT_PRIORITY}/${inKey(dueMs)}/`;
  if (queues.unqueued === before) return;
  if (before === '') join(due, UNQUEUED_FLOW);
  else withdraw(due, UNQUEUED_FLOW, before);
  if (dueMs === undefined) leave(due, UNQUEUED_FLOW);
  else offer(due, UNQUEUED_FLOW, queues.unqueued);
}

/** Call before a run is taken from a queue, or from the unqueued runs if `prefix` is ''. */
export function countTurn({ byPrefix, due, dueCount, held, weights }: Queues, prefix: string): void {
  if (dueCount === 0) return;
  const queue = byPrefix.get(prefix);
  // The namespace's weight may have changed while the run waited.
  const flow = queue?.flow ? withNamespaceWeight(queue.flow, weights) : UNQUEUED_FLOW;
  const { limitKey = '', gate = '' } = queue ?? {};
  charge(due, flow);
  if (limitKey !== '') chargeLimit(due, held.get(limitKey)!, flow);
  if (gate !== '' && gate !== limitKey) charge(held.get(gate)!, flow);
}

/** A non-empty queue and the due time of its first entry. */
export interface QueueHead {
  readonly prefix: string;
  readonly dueMs: number;
}

/** Returns the queue of this priority that is due first. With `afterMs`, considers only queues that are due later. */
export function firstQueue({ heads }: Queues, priority: number, afterMs = -1): QueueHead | undefined {
  const ofPriority = `${priority}/`;
  const from = afterMs < 0 ? ofPriority : ofPriority + inKey(afterMs + 1);
  const [head] = keysWithin(heads, { prefix: ofPriority, from }, 1);
  return parseHead(head);
}

/** Returns the due queue of this priority whose turn it is. The prefix '' stands for the unqueued runs. */
export function queueInTurn({ byPrefix, due, held }: Queues, priority: number): QueueHead | undefined {
  for (;;) {
    const head = parseHead(headInTurn(due, PRIORITIES[priority - 1]!));
    const queue = head && byPrefix.get(head.prefix);
    const ofLimit = queue && held.get(queue.limitKey);
    if (ofLimit === undefined || !applyOffset(due, ofLimit, queue!.flow!)) return head;
  }
}

/**
 * Call before a queue starts a run. Unblocks one older queue of the same flow that still waits at a cleared worker
 * gate, and returns whether there was one.
 */
export function releaseOlder(queues: Queues, { prefix, dueMs }: QueueHead): boolean {
  const flow = queues.byPrefix.get(prefix)?.flow ?? UNQUEUED_FLOW;
  for (const gate of queues.cleared) {
    if (!isAwaited(queues, gate)) {
      queues.cleared.delete(gate);
      continue;
    }
    const oldest = parseHead(oldestHead(queues.held.get(gate)!, flow));
    if (oldest === undefined || oldest.dueMs >= dueMs) continue;
    reposition(queues, oldest.prefix, queues.byPrefix.get(oldest.prefix)!, '');
    return true;
  }
  return false;
}

function parseHead(head: string | undefined): QueueHead | undefined {
  return head === undefined ? undefined : { prefix: head.slice(PREFIX_START), dueMs: dueMsIn(head) };
}

/** Counts the due runs in unblocked queues. Stops counting at `most`. */
export function countDueInQueues({ heads, byPrefix }: Queues, timeMs: number, most: number): number {
  const notDueFrom = inKey(timeMs + 1);
  let count = 0;
  for (let priority = 1; priority <= LIMITS.priority && count < most; priority++) {
    for (const head of keysWithin(heads, { prefix: `${priority}/` }, most - count)) {
      if (count >= most || head.slice(TIME_START) >= notDueFrom) break;
      const prefix = head.slice(PREFIX_START);
      const { entries = [], endKey = '' } = byPrefix.get(prefix) ?? {};
      const due = entries.findLastIndex(({ key }) => key < prefix + notDueFrom) + 1;
      // The number of entries beyond those in memory is unknown, so assume the maximum.
      count += due === entries.length && endKey !== '' ? most : due;
    }
  }
  return count;
}

/** Blocks a queue until `releaseQueues` is called with the same `gate`. */
export function holdBack(queues: Queues, prefix: string, gate: string): void {
  const queue = queues.byPrefix.get(prefix);
  assert(queue !== undefined, 'a queue that is held back has an entry');
  queues.cleared.delete(gate);
  reposition(queues, prefix, queue, gate);
}

/** Whether any queue is blocked on the condition named `gate`. */
export function isAwaited({ held }: Queues, gate: string): boolean {
  const shares = held.get(gate);
  return shares !== undefined && PRIORITIES.some((priority) => headInTurn(shares, priority) !== undefined);
}

/** Unblocks the queues that wait on these conditions, so that they are checked again. */
export function releaseQueues(queues: Queues, gates: readonly string[]): void {
  for (const gate of gates) {
    if (queues.held.has(gate)) for (const priority of PRIORITIES) releaseFirst(queues, gate, priority);
  }
}

/** Like `releaseQueues`, but `releaseOlder` then keeps a flow's newer runs from overtaking these queues. */
export function releaseWorkerGates(queues: Queues, gates: readonly string[]): void {
  releaseQueues(queues, gates);
  for (const gate of gates) if (queues.cleared.size < CLEARED_MAX && isAwaited(queues, gate)) queues.cleared.add(gate);
}
