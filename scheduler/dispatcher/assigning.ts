import type { KeyValue } from '../../protocols/coordinator/index.js';
import type { Part, Settled } from '../../protocols/recipes/client/client.js';
import { isLaneFree, transactAll, TRANSACTIONS_MAX } from '../../protocols/recipes/client/lanes.js';
import { entriesOf, type Change } from '../../protocols/recipes/client/mirror.js';
import { clusterMs } from '../clock/cluster-time-user.js';
import { observed } from '../observations.js';
import { learnRollbacks, withVersion } from '../rollouts/admission.js';
import { claimed } from '../store/execution.js';
import { KEYS, lastPartOf, workPrefix } from '../store/keys.js';
import { isUnchanged } from '../store/operations.js';
import type { Office } from '../store/offices.js';
import { claimOf, decodePlaced, moveOn, POSITIONS } from '../store/places.js';
import { announcementType, decode, type Announcement } from '../store/records.js';
import { countStart, startSettled, unsettledStart } from './limits.js';
import { readQueue, releaseQueues } from './queues.js';
import { isReady, MIRRORS, type DispatcherContext, type DispatcherState } from './state.js';
import { beginTurns, nextTurn, takeTurn, untilNextMs } from './turns.js';

export type AssignPurpose = {
  readonly kind: 'assign';
  readonly executionId: string;
  /** The queue that it was taken from, '' for none. */
  readonly queue: string;
};

/** The lane of its transactions. */
const LANE = 'assign';
/** So many executions are on their way to workers at most. */
const ASSIGNED_MAX = 4 * TRANSACTIONS_MAX;
/** Pause before an execution is given out again whose transaction was refused: the mirrors are behind. */
const AGAIN_MS = 100;

export interface FreeWorker {
  readonly name: string;
  readonly entry: KeyValue;
  readonly announcement: Announcement;
  slotsFree: number;
}

/** Gives what is due to workers with free slots, and wakes again when the next is due. */
export function dispatch(context: DispatcherContext, state: DispatcherState): void {
  const { office } = state;
  if (office === null || !isReady(state)) return;
  const workers = isLaneFree(state.store, LANE) ? findFreeWorkers(state) : [];
  const slotsFree = workers.reduce((sum, worker) => sum + worker.slotsFree, 0);
  const due = beginTurns(state, clusterMs(context, state), Math.min(slotsFree, ASSIGNED_MAX));
  const parts: Part[] = [];
  let turn = nextTurn(context, state, due);
  while (turn !== undefined && parts.length < ASSIGNED_MAX) {
    const worker = takeSlot(workers);
    if (worker === undefined) break;
    const entry = takeTurn(context, state, due, turn);
    const part = entry === undefined ? undefined : assign(context, state, office, { entry, worker, queue: turn.queue });
    if (part !== undefined) parts.push(part);
    turn = nextTurn(context, state, due);
  }
  state.isBehind = turn !== undefined;
  const wakeInMs = untilNextMs(state, due);
  context.setTimer('dispatch', Math.max(1, Math.ceil(wakeInMs)), { type: 'dispatch-now' });
  if (parts.length === 0) return;
  transactAll(context, state.store, LANE, parts);
  // While these are on their way.
  if (context.faultPoint('dispatcher.resign-early')) context.setTimer('resign', 1, { type: 'resign-now' });
}

export function findFreeWorkers(state: DispatcherState): FreeWorker[] {
  const promised = new Map<string, number>();
  const work = entriesOf(state.store, MIRRORS.work);
  for (const { worker } of state.reserved.values()) promised.set(worker, (promised.get(worker) ?? 0) + 1);
  const shown = state.store.mirrors.get(MIRRORS.work)?.revision ?? 0;
  for (const [executionId, { worker, revision }] of state.assignments) {
    // What the copy has shown is held by its worker, or has ended.
    const isShown = (revision > 0 && revision <= shown) || work.has(workPrefix(worker) + executionId);
    if (worker === '' || isShown) continue;
    promised.set(worker, (promised.get(worker) ?? 0) + 1);
  }
  const free: FreeWorker[] = [];
  for (const entry of entriesOf(state.store, MIRRORS.workers).values()) {
    const name = lastPartOf(entry.key);
    const announcement = decode<Announcement>(announcementType, entry)?.value;
    if (announcement === undefined || announcement.session === '') continue;
    const slotsFree = announcement.slots - (state.held.get(name) ?? 0) - (promised.get(name) ?? 0);
    if (slotsFree > 0) free.push({ name, entry, announcement, slotsFree });
  }
  return free;
}

/** A slot of the worker that has most of them free. */
export function takeSlot(workers: readonly FreeWorker[]): FreeWorker | undefined {
  let freest: FreeWorker | undefined;
  for (const worker of workers) if (worker.slotsFree > (freest?.slotsFree ?? 0)) freest = worker;
  if (freest !== undefined) freest.slotsFree--;
  return freest;
}

function assign(
  context: DispatcherContext,
  state: DispatcherState,
  { guard, token }: Office,
  { entry, worker, queue }: { readonly entry: KeyValue; readonly worker: FreeWorker; readonly queue: string },
): Part | undefined {
  const { name, entry: workerEntry, announcement } = worker;
  const before = decodePlaced(entry);
  const executionId = lastPartOf(entry.key);
  // What this build cannot carry on is left to another dispatcher.
  if (before === undefined) return undefined;
  const claim = claimOf({ worker: name, session: announcement.session, token }, clusterMs(context, state), before.form);
  const isThere = isUnchanged(workerEntry.key, workerEntry.modRevision);
  // Those that travel together are neighbours, so their positions differ.
  state.position = (state.position + 1) % POSITIONS;
  const transaction = withVersion(state.rollbacks, claimed(before.value.execution, claim), (after) =>
    moveOn(before, after, state.position, [guard, isThere]),
  );
  state.assignments.set(executionId, {
    worker: name,
    fromRevision: entry.modRevision,
    revision: 0,
    untilMs: Infinity,
    hasReturned: false,
  });
  const purpose: AssignPurpose = { kind: 'assign', executionId, queue };
  const part: Part = { transaction, purpose };
  const isPaced = countStart(state, entry, name, part, context.nowMs());
  if (isPaced) context.observe(observed.pacedStartSent(executionId, before.value.execution.attempt + 1));
  return part;
}

export function assignmentSettled(
  context: DispatcherContext,
  state: DispatcherState,
  { token }: Office,
  { executionId, queue }: AssignPurpose,
  settled: Settled,
): void {
  learnRollbacks(state.rollbacks, settled);
  const unsettled = unsettledStart(state, executionId, settled);
  if (unsettled !== undefined) return transactAll(context, state.store, LANE, [unsettled]);
  releaseQueues(state.queues, startSettled(state, executionId, settled, context.nowMs()));
  const assignment = state.assignments.get(executionId);
  if (assignment !== undefined && settled.kind === 'done') {
    assignment.revision = settled.revision;
    if (assignment.hasReturned) readQueue(context, state, queue);
  } else if (assignment !== undefined) {
    const untilMs = context.nowMs() + AGAIN_MS;
    state.assignments.set(executionId, { ...assignment, worker: '', revision: Number.MAX_SAFE_INTEGER, untilMs });
    if (queue !== '') context.setTimer(`again/${queue}`, AGAIN_MS, { type: 'read-queue', queue });
  }
  if (settled.kind === 'done') state.assigned++;
  if (settled.left > 0) return;
  if (settled.kind !== 'failed' && state.assigned > 0) {
    context.observe(observed.executionsAssigned(token, settled.revision, state.assigned));
  }
  state.assigned = 0;
  forgetShown(context, state);
}

/** Forgets assignments that the mirrors show, and refusals that are over. */
export function forgetShown(context: DispatcherContext, { store, assignments }: DispatcherState): void {
  const shown = Math.min(...[MIRRORS.due, MIRRORS.work].map((name) => store.mirrors.get(name)?.revision ?? 0));
  for (const [executionId, { revision, untilMs }] of assignments) {
    const isShown = revision > 0 && revision <= shown;
    if (isShown || untilMs <= context.nowMs()) assignments.delete(executionId);
  }
}

/** Keeps count of what each worker holds. */
export function countHeld({ held, reserved }: DispatcherState, changes: readonly Change[]): void {
  for (const { key, before, after } of changes) {
    reserved.delete(lastPartOf(key));
    if ((before === undefined) === (after === undefined)) continue;
    const worker = key.slice(KEYS.work.length, key.lastIndexOf('/'));
    const count = (held.get(worker) ?? 0) + (after === undefined ? -1 : 1);
    if (count > 0) held.set(worker, count);
    else held.delete(worker);
  }
}
