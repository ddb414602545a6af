import type { KeyValue, Operation, OperationResult } from '../../protocols/coordinator/index.js';
import {
  batchLimit,
  readStore,
  type Settled,
  type StoreClient,
  type StoreContext,
  type Transaction,
} from '../../protocols/recipes/client/client.js';
import { transactTogether } from '../../protocols/recipes/client/lanes.js';
import { tagOf } from '../../protocols/recipes/client/tags.js';
import { addressOf } from '../../runtime/actor/address.js';
import type { Context } from '../../runtime/actor/context.js';
import type { Plain } from '../../runtime/schema/data.js';
import { clusterMs, type KnowsTime } from '../clock/cluster-time-user.js';
import { urgent, waitOf, woken } from '../model/durable/durable-run.js';
import { cancelled } from '../model/run/run.js';
import { isSnoozing } from '../model/run/snooze.js';
import type { SchedulerObservation } from '../observations.js';
import type { SchedulerOptions } from '../options.js';
import { SCHEDULER_ACTOR, type SchedulerRequest } from '../requests/messages.js';
import { findRun, lookupOperations, type Found } from '../store/find-run.js';
import {
  hasMessage,
  messageIn,
  CANCEL_CHILD,
  CANCEL_MESSAGE,
  readAnyMessage,
  putMarker,
  RUN_ENDED,
} from '../store/inbox.js';
import { deleteJournalAndInbox } from '../store/journal.js';
import { inboxPrefix, childrenPrefix, doneKey, inboxKey, KEYS, lastPartOf, openKey, wakeKey } from '../store/keys.js';
import { foundIn, isAbsent, isUnchanged } from '../store/operations.js';
import { decodePlaced, rewriteWaiting } from '../store/places.js';
import { closeMirror, openMirror, type Change } from '../../protocols/recipes/client/mirror.js';
import { announcementType, decode, type Announcement, type RunRecord } from '../model/run/records.js';
import { entriesIn, nextAction, readUnread } from './unread-signals.js';
import { afterMessages } from '../capacity/runs.js';
import { cancelWithSignals } from '../store/end-run.js';

/*
 * The conductor's part in durable runs: it processes the wake markers (see `store/inbox.ts`). For each marked run it
 * reads the run, makes it due if it is waiting, and deletes the markers. A run that is not waiting needs nothing,
 * because it checks its inbox when it next suspends. The transactions compare all that they depend on, so a former
 * leader can do no harm.
 */

export interface Wakes {
  /** The revisions of the unprocessed markers, by run id and key. */
  readonly markers: Map<string, Map<string, number>>;
  /** The marked runs that have no request in flight, in order of arrival. */
  readonly waiting: Set<string>;
  readonly inFlight: Set<string>;
  /** The markers of paused runs, by key. They are processed when a worker with the run's function appears. */
  readonly paused: Map<string, KeyValue>;
}

export type WakeContinuation = {
  readonly kind: 'wake';
  readonly executionId: string;
  readonly keys: readonly string[];
  /** Absent while the run is being read. Otherwise the revision of that read. */
  readonly readRevision?: number;
  /** For a run that has ended: its messages up to this sequence include no signal. */
  readonly after?: number;
  /** The run waits for room, so its messages are read too. */
  readonly readsInbox?: true;
};

type WakerContext = StoreContext & Pick<Context, 'wallMs' | 'node' | 'ask' | 'observe'>;

interface WakerState extends KnowsTime {
  readonly options: SchedulerOptions;
  readonly store: StoreClient;
  readonly wakes: Wakes;
}

/** The watch cache of workers, which exists only while a run is paused. */
export const NEW_WORKERS_MIRROR = 'new-workers';
const IN_FLIGHT_MAX = 256;
/** Together with a move or a cancellation, this many markers fit into one transaction of a batch. */
const MARKERS_MAX = 48;
/** Each child that is cancelled takes two operations of a transaction. */
const CHILDREN_MAX = 30;
/** Longer than the API actor's own retries take. */
const SUBMIT_TIMEOUT_MS = 15_000;
/** The markers that ask for more than a wake-up. Each is processed alone. */
const SPECIAL_MARKERS = Object.freeze([CANCEL_CHILD, CANCEL_MESSAGE, RUN_ENDED]);
const resubmitTag = tagOf<{ readonly resubmits: string; readonly wake: WakeContinuation }>('resubmits');
const NOTHING: Transaction = Object.freeze({ compare: [], then: [], else: [] });

export function newWakes(): Wakes {
  return { markers: new Map(), waiting: new Set(), inFlight: new Set(), paused: new Map() };
}

/** Call with the changes to the keys under `KEYS.durableEvents`. */
export function markersChanged(context: WakerContext, state: WakerState, changes: readonly Change[]): void {
  const { store, wakes } = state;
  for (const { key, after } of changes) {
    if (key.startsWith(KEYS.wakes)) {
      if (after !== undefined) noteMarker(wakes, after);
    } else if (after === undefined) wakes.paused.delete(key);
    else wakes.paused.set(key, after);
  }
  if (wakes.paused.size === 0) closeMirror(context, store, NEW_WORKERS_MIRROR);
  else if (!store.mirrors.has(NEW_WORKERS_MIRROR)) openMirror(context, store, NEW_WORKERS_MIRROR, KEYS.workers);
  processMarkers(context, state);
}

/** Wakes the paused runs whose function a worker has started to offer since they paused. */
export function workersChanged(context: WakerContext, state: WakerState, changes: readonly Change[]): void {
  for (const { before, after } of changes) {
    const [old, worker] = [before, after].map((entry) => entry && decode(announcementType, entry));
    if (worker === undefined || worker.value.session === '') continue;
    for (const marker of state.wakes.paused.values()) {
      const wasOffered = old?.value.session === worker.value.session && offers(old.value, marker);
      if (worker.revision > marker.modRevision && offers(worker.value, marker) && !wasOffered)
        noteMarker(state.wakes, marker);
    }
  }
  processMarkers(context, state);
}

function offers({ offer }: Announcement, { value: workType }: KeyValue): boolean {
  return offer?.types?.includes(workType as string) !== false;
}

/** Call when the conductor steps down. Requests in flight may still finish. */
export function forgetMarkers(wakes: Wakes): void {
  for (const known of Object.values(wakes)) known.clear();
}

function noteMarker({ markers, waiting, inFlight }: Wakes, { key, modRevision }: KeyValue): void {
  const runId = lastPartOf(key);
  markers.set(runId, (markers.get(runId) ?? new Map<string, number>()).set(key, modRevision));
  if (!inFlight.has(runId)) waiting.add(runId);
}

/** Call when markers have been noted, and when the cluster time has become known. */
export function processMarkers(context: WakerContext, state: WakerState): void {
  const { markers, waiting, inFlight } = state.wakes;
  if (state.epochMs === null) return;
  for (const executionId of waiting) {
    if (inFlight.size >= batchLimit(context, IN_FLIGHT_MAX)) return;
    waiting.delete(executionId);
    inFlight.add(executionId);
    const own = markers.get(executionId)!;
    const special = SPECIAL_MARKERS.map((name) => wakeKey(name, executionId)).find((key) => own.has(key));
    const keys = special === undefined ? [...own.keys()].slice(0, batchLimit(context, MARKERS_MAX)) : [special];
    read(context, state, { kind: 'wake', executionId, keys });
  }
}

function read(context: WakerContext, { store }: WakerState, wake: WakeContinuation, place?: string): void {
  const markers = wake.keys.map((key): Operation => ({ kind: 'get', key }));
  readStore(context, store, [...markers, ...furtherReads(wake), ...lookupOperations(wake.executionId, place)], wake);
}

function isFor({ executionId, keys }: WakeContinuation, marker: string): boolean {
  return keys[0] === wakeKey(marker, executionId);
}

function furtherReads(wake: WakeContinuation): readonly Operation[] {
  const { executionId, after = 0 } = wake;
  if (isFor(wake, RUN_ENDED)) return readUnread(executionId, after);
  if (isFor(wake, CANCEL_CHILD)) return [readAnyMessage(executionId)];
  const sort = { by: 'create', order: 'descending' } as const;
  if (wake.readsInbox === true) {
    const newest: Operation = { kind: 'range', prefix: inboxPrefix(executionId), limit: 1, sort };
    return [{ kind: 'get', key: inboxKey(executionId, CANCEL_MESSAGE), keysOnly: true }, newest];
  }
  if (!isFor(wake, CANCEL_MESSAGE)) return [];
  // The oldest children are running. Cancelling them first would free their slots for the others.
  return [{ kind: 'range', prefix: childrenPrefix(executionId), limit: CHILDREN_MAX, sort }];
}

export function wakeSettled(context: WakerContext, state: WakerState, wake: WakeContinuation, settled: Settled): void {
  const { keys, readRevision } = wake;
  if (settled.kind !== 'done') return finish(context, state, wake, 0);
  if (readRevision !== undefined) return finish(context, state, wake, readRevision);
  const markers = settled.results.slice(0, keys.length).flatMap((result) => foundIn(result) ?? []);
  if (markers.length === 0) return finish(context, state, wake, settled.revision);
  const further = settled.results.slice(keys.length, keys.length + furtherReads(wake).length);
  const found = findRun(settled.results.slice(keys.length + further.length));
  if (found.movedTo !== undefined) return read(context, state, wake, found.movedTo);
  if (isFor(wake, CANCEL_MESSAGE) && cancelsChildren(context, state, wake, entriesIn(further[0]))) return;
  if (isFor(wake, RUN_ENDED) && found.open === undefined && handlesUnread(context, state, wake, found, further)) return;
  if (found.execution?.room?.awaits !== undefined && further.length === 0)
    return read(context, state, { ...wake, readsInbox: true }, found.placed?.key);
  const change = changeOf(context, state, wake, found, further);
  if (change === undefined) return finish(context, state, wake, settled.revision);
  const transaction: Transaction = {
    compare: [...change.compare, ...markers.map(({ key, modRevision }) => isUnchanged(key, modRevision))],
    then: [...change.then, ...markers.map(({ key }): Operation => ({ kind: 'delete', key }))],
    else: [],
  };
  transactTogether(context, state.store, 'wakes', transaction, { ...wake, readRevision: settled.revision });
}

/** Does a part of a marker's work. The marker stays, and is processed again. */
function writePart(context: WakerContext, state: WakerState, wake: WakeContinuation, then: readonly Operation[]): void {
  transactTogether(context, state.store, 'wakes', { ...NOTHING, then }, { ...wake, readRevision: 0 });
}

/** The cancelled run would cancel its children itself, but they may occupy every slot. Returns false if none is left. */
function cancelsChildren(
  context: WakerContext,
  state: WakerState,
  wake: WakeContinuation,
  children: readonly KeyValue[],
): boolean {
  const writes = children.flatMap(({ key, value }): Operation[] => [
    { kind: 'delete', key },
    putMarker(value as string, CANCEL_CHILD),
  ]);
  if (writes.length > 0) writePart(context, state, wake, writes);
  return writes.length > 0;
}

/** Returns false once nothing is left to do about the messages of a run that has ended. */
function handlesUnread(
  context: WakerContext,
  state: WakerState,
  wake: WakeContinuation,
  { execution }: Found,
  results: readonly OperationResult[],
): boolean {
  const action = nextAction(execution, results);
  if (action.kind === 'report') {
    const unread: SchedulerObservation = { type: 'signals-unread', executionId: wake.executionId, names: action.names };
    if (action.names.length > 0) context.observe(unread);
    return false;
  }
  if (action.kind === 'read-more') read(context, state, { ...wake, after: action.after });
  else if (action.request === undefined) writePart(context, state, wake, [{ kind: 'delete', key: action.key }]);
  else {
    const options = { timeoutMs: SUBMIT_TIMEOUT_MS, tag: resubmitTag.make({ resubmits: action.key, wake }) };
    context.ask(addressOf<SchedulerRequest>(context.node, SCHEDULER_ACTOR), action.request, options);
  }
  return true;
}

/** Handles the outcome of a repeated submission. Returns false if `tag` belongs to another request. */
export function resubmitted(
  context: WakerContext,
  state: WakerState,
  tag: Plain,
  outcome: 'accepted' | 'refused' | 'unknown',
): boolean {
  const request = resubmitTag.read(tag);
  if (request === undefined) return false;
  const { resubmits, wake } = request;
  // A refused signal stays in the inbox, and is reported.
  const keys = outcome === 'accepted' ? [resubmits, inboxKey(wake.executionId, lastPartOf(resubmits))] : [resubmits];
  if (outcome === 'unknown') finish(context, state, wake, 0);
  else
    writePart(
      context,
      state,
      wake,
      keys.map((key) => ({ kind: 'delete', key })),
    );
  return true;
}

/** Returns undefined if this build cannot decode the run. The markers then stay for another conductor. */
function changeOf(
  context: WakerContext,
  state: WakerState,
  wake: WakeContinuation,
  { open, done, placed, execution }: Found,
  further: readonly OperationResult[],
): Transaction | undefined {
  const { executionId } = wake;
  if (open === undefined) {
    // Retention deletes the inbox of a finished durable run. Any other inbox has no owner.
    if (execution?.task.durable === true) return NOTHING;
    if (!isFor(wake, RUN_ENDED)) return { ...NOTHING, then: [putMarker(executionId, RUN_ENDED)] };
    const compare = [isAbsent(openKey(executionId)), isUnchanged(doneKey(executionId), done?.modRevision ?? 0)];
    return { compare, then: [deleteJournalAndInbox(executionId)], else: [] };
  }
  const before = placed && decodePlaced(placed);
  if (before === undefined) return placed === undefined ? NOTHING : undefined;
  const run = withMessagesNoted(before.value.execution, wake, further);
  const nowMs = clusterMs(context, state);
  if (isFor(wake, CANCEL_CHILD)) {
    const reason = 'cancelled by its parent';
    const isSignalled = hasMessage(executionId, further);
    return cancelWithSignals(state, before, cancelled(run, nowMs, reason), reason, isSignalled).transaction;
  }
  if (isFor(wake, CANCEL_MESSAGE) && isSnoozing(run))
    return rewriteWaiting(before, urgent(woken(run, Math.min(nowMs, run.notBeforeMs))));
  const after = waitOf(run) !== undefined && run.notBeforeMs > nowMs ? woken(run, nowMs) : run;
  return after === before.value.execution ? NOTHING : rewriteWaiting(before, after);
}

function withMessagesNoted(
  run: RunRecord,
  wake: WakeContinuation,
  [cancel, newest]: readonly OperationResult[],
): RunRecord {
  if (run.room?.awaits === undefined) return run;
  if (wake.readsInbox !== true) return afterMessages(run, isFor(wake, CANCEL_MESSAGE), false);
  const isSignalled = entriesIn(newest).some((entry) => messageIn(entry)?.body.kind === 'signal');
  return afterMessages(run, foundIn(cancel!) !== undefined, isSignalled);
}

/** Forgets the request's markers, unless they were written again after `revision`. The others are tried again. */
function finish(
  context: WakerContext,
  state: WakerState,
  { executionId, keys }: WakeContinuation,
  revision: number,
): void {
  const { markers, waiting, inFlight } = state.wakes;
  const own = markers.get(executionId);
  if (!inFlight.delete(executionId)) return;
  for (const key of keys) if ((own?.get(key) ?? Infinity) <= revision) own!.delete(key);
  if (own?.size === 0) markers.delete(executionId);
  else if (own !== undefined) waiting.add(executionId);
  processMarkers(context, state);
}
