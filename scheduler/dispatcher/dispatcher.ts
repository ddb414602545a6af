import type { Settled } from '../../protocols/recipes/client/client.js';
import { openMirror, type Change } from '../../protocols/recipes/client/mirror.js';
import { storeHandlers, storeTimedOut, type StoreEvent } from '../../protocols/recipes/client/routing.js';
import { actor, type Actor } from '../../runtime/actor/actor.js';
import { assert } from '../../runtime/assert.js';
import type { Plain } from '../../runtime/schema/data.js';
import { askForTime, clusterMs } from '../clock/cluster-time-user.js';
import { leaderElection, type Leadership } from '../election/leadership.js';
import type { SchedulerOptions } from '../options.js';
import { KEYS } from '../store/keys.js';
import { followPausedTasks } from '../store/paused-tasks.js';
import { assignmentSettled, dispatch, forgetShown, retryOutdated } from './assign/dispatch.js';
import { pausesChanged } from './assign/gates.js';
import { noteWorkerChanges, reclaimSettled, SHORT_LEASES_MIRROR } from './assign/reclaim.js';
import { hasDueWork } from './assign/fair-order.js';
import { isReady, MIRRORS } from './base-state.js';
import { outcomeRead, readOutcomes } from './breakers/outcomes.js';
import { breakersRead, breakersStored, storeBreakers } from './breakers/stored-breakers.js';
import { countShown, mayStartLater } from './limits/limits.js';
import { ORDER_MIRROR, orderKeysChanged, orderQueueRead } from './limits/order-keys.js';
import { QUOTAS_MIRROR, quotasChanged } from './limits/quotas.js';
import { followRates, RATES_MIRROR, ratesChanged } from './limits/stored-rates.js';
import { dispatcherMessages, type Continuation, type DispatcherContext, type DispatcherMessage } from './messages.js';
import { correctionPageRead, noteStoredAt, readCorrectionPage, resumeCorrection } from './queues/clock-correction.js';
import { releaseQueues } from './queues/heads.js';
import { CHECK_TIMER, checkSoon, LATE_CHECK_TIMER, runPeriodicChecks, sleepUntilNextCheck } from './periodic-checks.js';
import * as queues from './queues/queues.js';
import * as reservation from './reservation/dispatcher-side.js';
import { leaderRecordSettled, writeLeaderRecord } from './reservation/fence.js';
import { isLeader, newDispatcherState, startLeadership, type DispatcherState, type LeaderState } from './state.js';
import { CLOCKS_MIRROR, clocksChanged, probeAnswered } from './workers/liveness.js';
import { countHeld, releaseGates, updateRoster } from './workers/roster.js';
import { LOANS_MIRROR } from './room/reserve.js';
import { loansChanged, pollRoom, ROOM_TIMER, roomSettled } from './room/review.js';

const store = storeHandlers<DispatcherState, DispatcherContext>(onStore, (context, state) =>
  asLeader(wake)(context, state, null),
);

const election = leaderElection<DispatcherState, DispatcherContext>({
  key: KEYS.dispatcherElection,
  name: 'dispatcher',
  mirrors: [
    ...Object.values(MIRRORS),
    QUOTAS_MIRROR,
    ORDER_MIRROR,
    CLOCKS_MIRROR,
    RATES_MIRROR,
    SHORT_LEASES_MIRROR,
    LOANS_MIRROR,
  ],
  timers: ['dispatch', CHECK_TIMER, LATE_CHECK_TIMER, 'leader-record', 'queues', ROOM_TIMER],
  onElected,
  onStepDown(context, state, ended) {
    reservation.refuseAll(context, ended.reservations);
    queues.endWatch(context, ended.queues);
    assert(state.store.mirrors.size === 0, 'no mirror outlives a term');
  },
});

/**
 * The dispatcher assigns due runs to workers with free slots, in batches, and reclaims runs from workers that are gone.
 * It runs on every node, and only the elected instance acts. The cost per run does not depend on how many runs wait.
 */
export const dispatcher: Actor<DispatcherState, DispatcherMessage, SchedulerOptions & Plain> = actor(
  dispatcherMessages,
  {
    init: (options: SchedulerOptions & Plain): DispatcherState => newDispatcherState(options),
    start(context, state) {
      askForTime(context);
      election.join(context, state);
    },
    on: {
      ...store,
      ...election.handlers,
      'resign-now': (context, state) => election.rejoin(context, state),
      'cluster-time': (context, state, { epochMs }) => timeChanged(context, state, epochMs),
      'dispatch-now': asLeader(fillSlots),
      'take-back-now': onCheckTimer,
      'release-limit': asLeader((context, state, { limitKey }) => {
        releaseQueues(state.leadership.queues, [limitKey]);
        dispatch(context, state);
      }),
      'probe-answered': asLeader((context, state, { probeId, session }) => {
        probeAnswered(context, state, probeId, session);
        fillSlots(context, state);
      }),
      'store-breakers': asLeader(storeBreakers),
      'poll-room': asLeader(pollRoom),
      'read-ahead': asLeader(readCorrectionPage),

      'reserve-slots'(context, state, request) {
        reservation.slotsRequested(context, state, request);
        if (isLeader(state)) checkSoon(context, state);
      },
      'slots-unwanted': reservation.requestWithdrawn,
      'slot-unused': asLeader((context, state, { executionId }) => reservation.returnSlot(context, state, executionId)),
      'work-ended': asLeader((context, state, message) => {
        reservation.workEnded(context, state, message);
        fillSlotsSoon(context, state);
      }),
      'answer-slot-questions': asLeader(reservation.serveRequests),
      'write-leader-record': asLeader(writeLeaderRecord),

      // The queues have a dedicated store watch. All other watches are managed by the store client.
      'watch-queues': asLeader(queues.watchQueues),
      'read-queue': asLeader((context, state, { queue }) => queues.readQueue(context, state, queue)),
      'watch-started'(context, state, message) {
        store['watch-started'](context, state, message);
        // The coordinator repeats this message when `maySleep` changes. Only the reply starts the scan.
        if (context.answers !== 0 && isQueueWatch(state, message.watchId)) queues.queuesWatched(context, state);
      },
      'watch-events'(context, state, message) {
        if (!isQueueWatch(state, message.watchId)) return store['watch-events'](context, state, message);
        queues.queuesChanged(context, state, message.events);
        fillSlotsSoon(context, state);
        checkSoon(context, state);
      },
      'watch-ended'(context, state, message) {
        if (isQueueWatch(state, message.watchId)) queues.queuesUnwatched(context, state, message.error);
        else store['watch-ended'](context, state, message);
      },
    },
    signals: {
      askTimedOut: (context, state, question) => storeTimedOut(context, state, question, onStore),
      stopping: election.resign,
    },
  },
);

/**
 * Wraps a handler so that it runs only while this node is the leader. A timer from an earlier leadership term may still
 * fire in a later term, so the handler must be safe to run at any time.
 */
function asLeader<M>(
  handle: (context: DispatcherContext, state: LeaderState, message: M) => void,
): (context: DispatcherContext, state: DispatcherState, message: M) => void {
  return (context, state, message) => {
    if (!isLeader(state)) return;
    handle(context, state, message);
    checkSoon(context, state);
  };
}

function isQueueWatch(state: DispatcherState, watchId: string): state is LeaderState {
  return state.leadership?.queues.watchId === watchId;
}

function onElected(context: DispatcherContext, candidate: DispatcherState, elected: Leadership): void {
  const state = startLeadership(candidate, elected, context.nowMs());
  openMirror(context, state.store, MIRRORS.workers, KEYS.workers);
  openMirror(context, state.store, MIRRORS.work, KEYS.work);
  openMirror(context, state.store, MIRRORS.due, KEYS.due, { firstKeys: state.options.dueInMemory });
  openMirror(context, state.store, LOANS_MIRROR, KEYS.loans);
  followPausedTasks(context, state.store);
  writeLeaderRecord(context, state);
  followRates(context, state);
  queues.watchQueues(context, state);
  checkSoon(context, state);
  resumeCorrection(context, state);
}

function timeChanged(context: DispatcherContext, state: DispatcherState, epochMs: number): void {
  const formerEpochMs = state.epochMs;
  state.epochMs = epochMs;
  state.lowestEpochMs = Math.min(state.lowestEpochMs, epochMs);
  if (formerEpochMs !== null) noteStoredAt(context, state, Math.floor(context.nowMs() + formerEpochMs));
  if (!isLeader(state)) return;
  dispatch(context, state);
  checkSoon(context, state);
}

function onCheckTimer(context: DispatcherContext, state: DispatcherState): void {
  if (!isLeader(state)) return;
  runPeriodicChecks(context, state);
  if (state.store.maySleep !== true) return;
  // The checks may have freed slots, and a sleeping dispatcher has no other timer that would use them.
  fillSlots(context, state);
  sleepUntilNextCheck(context, state);
}

/** Restarts the periodic timers. */
function wake(context: DispatcherContext, state: LeaderState): void {
  queues.rescanLater(context);
  dispatch(context, state);
}

/** Hands out free worker slots. Due runs in the store go first, and reservation requests get the rest. */
function fillSlots(context: DispatcherContext, state: LeaderState): void {
  dispatch(context, state);
  reservation.serveRequests(context, state);
}

/** A round visits every worker. There can be thousands of remote workers, so the events of one turn share a round. */
function fillSlotsSoon(context: DispatcherContext, state: LeaderState): void {
  if (!state.leadership.roster.hasRemoteWorkers) return fillSlots(context, state);
  // Until that round, a new submission must not take a slot ahead of the waiting runs.
  state.leadership.assignments.isBehind ||= isReady(state) && hasDueWork(state, clusterMs(context, state));
  context.setTimer('fill', 0, { type: 'dispatch-now' });
}

function onStore(context: DispatcherContext, state: DispatcherState, event: StoreEvent<Continuation>): void {
  if (!isLeader(state)) return;
  // Every copy of an assignment is conditional on this term, so ending the term stops a delayed copy.
  if (event.kind === 'settled' && mayStartLater(state, event.settled)) return election.rejoin(context, state);
  if (event.kind === 'settled') onSettled(context, state, event.settled);
  else onChanged(context, state, event.mirror, event.changes);
  checkSoon(context, state);
}

function onChanged(context: DispatcherContext, state: LeaderState, mirror: string, changes: readonly Change[]): void {
  const { leadership } = state;
  if (mirror === MIRRORS.workers && changes.length > 0) updateRoster(state);
  if (mirror === MIRRORS.workers) retryOutdated(context, state);
  if (mirror === MIRRORS.workers) noteWorkerChanges(leadership.reclaims, changes);
  if (mirror === MIRRORS.pausedTasks) pausesChanged(leadership.queues, changes);
  if (mirror === QUOTAS_MIRROR) quotasChanged(leadership.queues, changes);
  if (mirror === LOANS_MIRROR) loansChanged(context, state, changes);
  if (mirror === ORDER_MIRROR) orderKeysChanged(state, changes);
  if (mirror === RATES_MIRROR) ratesChanged(state);
  if (mirror === CLOCKS_MIRROR) clocksChanged(context, state, changes);
  if (mirror === MIRRORS.work) {
    countHeld(leadership.roster, changes);
    readOutcomes(context, state, changes);
    releaseGates(leadership, countShown(state, changes));
    releaseGates(leadership, reservation.workChanged(state, changes, context.nowMs()));
  }
  forgetShown(context, state);
  fillSlotsSoon(context, state);
}

function onSettled(context: DispatcherContext, state: LeaderState, settled: Settled<Continuation>): void {
  const { continuation } = settled;
  switch (continuation.kind) {
    case 'assign':
    case 'set-aside':
      assignmentSettled(context, state, continuation, settled);
      if (settled.left === 0) fillSlots(context, state);
      return;
    case 'room':
      roomSettled(context, state, continuation, settled);
      return dispatch(context, state);
    case 'reclaim':
      return reclaimSettled(context, state, continuation, settled);
    case 'read-queues':
    case 'read-queue':
      queues.queuesRead(context, state, continuation, settled);
      if (settled.kind !== 'failed') orderQueueRead(state, continuation.from);
      return dispatch(context, state);
    case 'read-outcome':
      outcomeRead(context, state, continuation, settled);
      return dispatch(context, state);
    case 'read-breakers':
      breakersRead(context, state, settled);
      return dispatch(context, state);
    case 'store-breakers':
      return breakersStored(context, state, continuation.open, settled);
    case 'read-ahead':
      return correctionPageRead(context, state, continuation.reading, settled);
    case 'write-leader-record':
      leaderRecordSettled(context, state, settled);
      if (settled.kind === 'done') reservation.serveRequests(context, state);
      return;
    case 'expire-rate':
    case 'refile':
      return;
  }
}
