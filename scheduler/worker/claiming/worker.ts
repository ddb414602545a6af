import { sendToCoordinator, type Settled } from '../../../protocols/recipes/client/client.js';
import { actor, type Actor } from '../../../runtime/actor/actor.js';
import type { Plain } from '../../../runtime/schema/data.js';
import { KEYS, openKey } from '../../store/keys.js';
import { entriesOf, isFilled, openMirror } from '../../../protocols/recipes/client/mirror.js';
import type { RunRecord, Stored } from '../../model/run/records.js';
import { storeHandlers, storeTimedOut, type StoreEvent } from '../../../protocols/recipes/client/routing.js';
import { planClaim } from './claim-order.js';
import { askForTime, clusterMs } from '../../clock/cluster-time-user.js';
import type { SchedulerOptions } from '../../options.js';
import { lacksWorkType } from '../../model/routing/offer.js';
import { type RunnerAnswer } from '../../model/worker-messages.js';
import { adoptOwnClaim, claim, claimSettled, compareWithMirror, leaseLost, machine, reportSettled } from './claims.js';
import { candidatesUntil, noteChanges } from './candidates.js';
import { leaseFor, leaseHandlers, leaseTag, revokeAll, type LeaseEvent } from '../attempt/leases.js';
import { attemptOfWork, countUnfinished } from '../attempt/state.js';
import {
  newWorkerState,
  OPEN_MIRROR,
  workerMessages,
  type WorkerContext,
  type WorkerContinuation,
  type WorkerMessage,
  type WorkerState,
} from './state.js';

/** The cluster time can jump, so the worker looks for due runs at least this often. */
const SEEK_AT_LEAST_MS = 500;

const store = storeHandlers<WorkerState, WorkerContext>(onStore);
const leases = leaseHandlers(onLease, store.failed);

/**
 * The worker of a cluster without a dispatcher. It claims due runs itself. A claim is attached to the worker's lease, and its
 * revision is the attempt's fencing token. If the worker cannot renew its lease, it stops its attempts before another worker
 * can claim them.
 */
export const worker: Actor<WorkerState, WorkerMessage, SchedulerOptions & Plain> = actor(workerMessages, {
  init: (options: SchedulerOptions & Plain): WorkerState => newWorkerState(options),
  start(context, state) {
    state.session = context.uniqueId();
    askForTime(context);
    sendToCoordinator(context, { type: 'watch-members' });
    openMirror(context, state.store, OPEN_MIRROR, KEYS.openRuns);
  },
  on: {
    ...store,
    ...leases,
    'seek-now': seek,
    members(_context, state, { members }) {
      state.alive = members.filter(({ alive }) => alive).map(({ node }) => node);
    },
    'offer-work'(context, state, { offer }) {
      state.offer = offer;
      seek(context, state);
    },
    'report-again'(context, state, { executionId }) {
      const attempt = state.attempts.get(executionId);
      if (attempt?.phase === 'reporting') machine.report(context, state, attempt);
    },
    drain(context, state) {
      state.isDraining = true;
      const left: RunnerAnswer<'attempts-left'> = {
        type: 'attempts-left',
        count: countUnfinished(state),
        isClosed: true,
      };
      context.reply(left);
    },
    'cluster-time'(context, state, { epochMs }) {
      state.epochMs = epochMs;
      seek(context, state);
    },
    'attempt-overdue': (context, state) => machine.endOverdue(context, state),
  },
  signals: {
    askTimedOut(context, state, question) {
      if (leaseTag.read(question.tag) === undefined) storeTimedOut(context, state, question, onStore);
    },
    workDone(context, state, { tag }, result) {
      const attempt = attemptOfWork(state, tag);
      if (attempt !== undefined) machine.workEnded(context, state, attempt, result);
    },
    stopping: (context, state) => revokeAll(context, state),
  },
});

function onStore(context: WorkerContext, state: WorkerState, event: StoreEvent<WorkerContinuation>): void {
  if (event.kind === 'settled') return requestSettled(context, state, event.settled);
  noteChanges(state.candidates, event.changes);
  compareWithMirror(context, state);
  seek(context, state);
}

function requestSettled(context: WorkerContext, state: WorkerState, settled: Settled<WorkerContinuation>): void {
  const { continuation } = settled;
  if (continuation.kind === 'report') reportSettled(context, state, continuation, settled);
  if (continuation.kind === 'claim') claimSettled(context, state, continuation.executionId, settled);
  const mayHaveFreedSlot = continuation.kind === 'report' || (continuation.kind === 'claim' && settled.kind !== 'done');
  if (!mayHaveFreedSlot) return;
  // The watch may already have reported this result. No further event would follow, so check the cache now.
  compareWithMirror(context, state);
  seek(context, state);
}

function onLease(context: WorkerContext, state: WorkerState, { isGranted, lostId }: LeaseEvent): void {
  if (lostId !== undefined) leaseLost(context, state, lostId);
  if (lostId !== undefined || isGranted === true) seek(context, state);
}

/** Claims due runs, the longest overdue first, until all slots are taken. */
function seek(context: WorkerContext, state: WorkerState): void {
  if (!isFilled(state.store, OPEN_MIRROR) || state.epochMs === null) return;
  const nowMs = context.nowMs();
  const timeMs = clusterMs(context, state);
  let wakeInMs = SEEK_AT_LEAST_MS;
  const due: { readonly found: Stored<RunRecord>; readonly sinceMs: number }[] = [];
  for (const found of candidatesUntil(state.candidates, timeMs + SEEK_AT_LEAST_MS)) {
    if (state.attempts.has(found.value.executionId)) continue;
    if (found.value.state === 'RUNNING') adoptOwnClaim(context, state, found);
    if (found.value.state !== 'PENDING' || lacksWorkType(state.offer, found.value.task)) continue;
    const untilDueMs = found.value.notBeforeMs - timeMs;
    const { atMs, penaltyMs } =
      untilDueMs > 0 ? { atMs: nowMs + untilDueMs, penaltyMs: 0 } : planClaim(context, state, found.value);
    if (atMs <= nowMs) due.push({ found, sinceMs: found.value.notBeforeMs + penaltyMs });
    else wakeInMs = Math.min(wakeInMs, Math.ceil(atMs - nowMs));
  }
  due.sort((a, b) => a.sinceMs - b.sinceMs || (a.found.value.executionId < b.found.value.executionId ? -1 : 1));
  let slotsFree = state.isDraining ? 0 : state.options.slots - countUnfinished(state);
  for (const { found } of due) {
    if (slotsFree-- <= 0) break;
    const lease = leaseFor(context, state, found.value.task.leaseMs);
    if (lease !== undefined) claim(context, state, found, lease);
  }
  dropStalePlans(state);
  context.setTimer('seek', wakeInMs, { type: 'seek-now' });
}

function dropStalePlans(state: WorkerState): void {
  const open = entriesOf(state.store, OPEN_MIRROR);
  for (const runId of state.plans.keys()) {
    if (!open.has(openKey(runId)) || state.attempts.has(runId)) state.plans.delete(runId);
  }
}
