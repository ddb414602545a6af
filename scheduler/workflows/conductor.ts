import { entriesOf, openMirror, type Change } from '../../protocols/recipes/client/mirror.js';
import { storeHandlers, storeTimedOut, type StoreEvent } from '../../protocols/recipes/client/routing.js';
import { actor, type Actor } from '../../runtime/actor/actor.js';
import type { Plain } from '../../runtime/schema/data.js';
import { askForTime } from '../clock/cluster-time-user.js';
import type { SchedulerOptions } from '../options.js';
import { forgetAllDue, forgetDue, setDue } from '../../runtime/collections/timer-heap.js';
import { isUpdateKey, KEYS, lastPartOf, workflowIdOf } from '../store/keys.js';
import { rootRunIdOf } from '../model/run/ids.js';
import { leaderElection, type Leadership } from '../election/leadership.js';
import { onCancelResponse, removeEvent, addEvent } from './cleanup.js';
import { moveSettled, reviewRuns, stepEnding } from './review-runs.js';
import { askForSlots, slotsAnswered, slotsTimedOut } from '../dispatcher/reservation/api-side.js';
import { followDispatcher, LEADER_RECORD_MIRROR } from '../dispatcher/reservation/protocol.js';
import { moveSender, slotSettled } from './step-slots.js';
import { nextDeadlineMsOf } from './progress.js';
import {
  conductorMessages,
  decodeRun,
  MIRRORS,
  newConductorState,
  WORKERS_MIRROR,
  type ConductorContext,
  type ConductorMessage,
  type ConductorState,
  type ConductorContinuation,
} from './state.js';
import {
  forgetMarkers,
  markersChanged,
  NEW_WORKERS_MIRROR,
  processMarkers,
  resubmitted,
  wakeSettled,
  workersChanged,
} from '../durable/waker.js';

const REPEAT_DELAY_MS = 100;

const election = leaderElection<ConductorState, ConductorContext>({
  key: KEYS.conductorElection,
  name: 'conductor',
  mirrors: [...Object.values(MIRRORS), WORKERS_MIRROR, NEW_WORKERS_MIRROR, LEADER_RECORD_MIRROR],
  timers: ['review'],
  onElected,
  onStepDown,
});

/**
 * The conductor runs workflows. It runs on every node, but only the elected leader acts. It starts each step when the
 * step's dependencies have ended, and it finishes the workflow run. Steps are ordinary runs, which the dispatcher
 * assigns. It also wakes durable runs that have a message. The conductor keeps all its state in the store, and every transaction checks its leadership.
 */
export const conductor: Actor<ConductorState, ConductorMessage, SchedulerOptions & Plain> = actor(conductorMessages, {
  init: (options: SchedulerOptions & Plain): ConductorState => newConductorState(options),
  start(context, state) {
    askForTime(context);
    election.join(context, state);
  },
  on: {
    ...storeHandlers<ConductorState, ConductorContext>(onStore, reviewIfLeader),
    ...election.handlers,
    'cluster-time'(context, state, { epochMs }) {
      if (epochMs < (state.epochMs ?? -Infinity)) onClockWentBack(context, state);
      state.epochMs = epochMs;
      processMarkers(context, state);
      reviewIfLeader(context, state);
    },
    'review-runs'(context, state) {
      if (state.leadership === null) return;
      reviewRuns(context, state);
      // Resign while transactions may still be in flight.
      if (context.faultPoint('conductor.resign-early')) election.rejoin(context, state);
    },
    'step-ending': stepEnding,
    'ask-for-slots': askForSlots,
    'slots-reserved': (context, state, answer) => slotsAnswered(context, state, answer, moveSender(context, state)),
    cancelled: stepEnded,
    'not-cancelled': (context, state, { isOpen }) => (isOpen === true ? repeatLater : stepEnded)(context, state),
    accepted: (context, state) => void resubmitted(context, state, context.answerTag, 'accepted'),
    rejected: (context, state) => void resubmitted(context, state, context.answerTag, 'refused'),
    'not-signalled': (context, state) => void resubmitted(context, state, context.answerTag, 'refused'),
    'scheduler-failed': repeatLater,
    'repeat-requests'(context, state) {
      for (const tag of state.failedRequests.splice(0))
        if (!resubmitted(context, state, tag, 'unknown')) onCancelResponse(context, state, tag, false);
      reviewIfLeader(context, state);
    },
  },
  signals: {
    askTimedOut(context, state, question) {
      if (typeof question.tag === 'number') return slotsTimedOut(context, state, question, moveSender(context, state));
      if (resubmitted(context, state, question.tag, 'unknown')) return;
      if (!onCancelResponse(context, state, question.tag, false)) storeTimedOut(context, state, question, onStore);
      else if (state.store.maySleep === true) reviewIfLeader(context, state);
    },
    stopping: election.resign,
  },
});

function onElected(context: ConductorContext, state: ConductorState, leadership: Leadership): void {
  state.leadership = leadership;
  state.steadySinceMs = context.nowMs();
  openMirror(context, state.store, MIRRORS.runs, KEYS.runs);
  openMirror(context, state.store, MIRRORS.events, KEYS.workflowNews);
  openMirror(context, state.store, MIRRORS.due, KEYS.dueRuns, { firstKeys: Math.floor(state.options.dueInMemory / 4) });
  followDispatcher(context, state.store);
  reviewRuns(context, state);
}

function onStepDown(_context: ConductorContext, state: ConductorState): void {
  for (const known of [
    state.runsToCheck,
    state.moves,
    state.unsettled,
    state.events,
    state.cancelling,
    state.stopping,
    state.broadcasting,
    state.decoded.runs,
  ])
    known.clear();
  forgetAllDue(state.deadlines);
  forgetMarkers(state.wakes);
}

function onStore(context: ConductorContext, state: ConductorState, event: StoreEvent<ConductorContinuation>): void {
  if (state.leadership === null) return;
  if (event.kind === 'settled') {
    const { continuation } = event.settled;
    if (continuation.kind === 'wake') return wakeSettled(context, state, continuation, event.settled);
    if (continuation.kind === 'measure') return reviewRuns(context, state);
    slotSettled(context, state, continuation, event.settled);
    return moveSettled(context, state, continuation, event.settled);
  }
  if (event.mirror === NEW_WORKERS_MIRROR) return workersChanged(context, state, event.changes);
  const markers = event.changes.filter(isMarker);
  if (markers.length > 0) markersChanged(context, state, markers);
  if (event.mirror === WORKERS_MIRROR) for (const runId of state.broadcasting) state.runsToCheck.add(runId);
  for (const change of event.changes) if (!isMarker(change)) noteChange(state, event.mirror, change);
  reviewRuns(context, state);
}

function isMarker({ key }: Change): boolean {
  return key.startsWith(KEYS.durableEvents);
}

/** After the clock goes back, the deadlines stored in runs may be too far in the future. */
function onClockWentBack(context: ConductorContext, state: ConductorState): void {
  state.steadySinceMs = context.nowMs();
  for (const key of entriesOf(state.store, MIRRORS.runs).keys()) state.runsToCheck.add(workflowIdOf(key));
}

function noteChange(state: ConductorState, mirror: string, { key, after }: Change): void {
  if (mirror === MIRRORS.events) {
    const executionId = lastPartOf(key);
    if (after === undefined) removeEvent(state, rootRunIdOf(executionId), executionId);
    else addEvent(state, rootRunIdOf(executionId), after);
  } else if (mirror === MIRRORS.runs && (after !== undefined || !isUpdateKey(key))) {
    const executionId = workflowIdOf(key);
    // Only the conductor writes updates, and `moveSettled` decides whether its own needs another check.
    if (!isUpdateKey(key) || !state.unsettled.has(executionId)) state.runsToCheck.add(executionId);
    const run = decodeRun(state, executionId)?.placed.value.execution;
    if (run === undefined) state.stopping.delete(executionId);
    if (run === undefined || run.undo !== undefined) forgetDue(state.deadlines, executionId);
    else setDue(state.deadlines, executionId, nextDeadlineMsOf(run));
  }
}

function stepEnded(context: ConductorContext, state: ConductorState): void {
  onCancelResponse(context, state, context.answerTag, true);
  reviewIfLeader(context, state);
}

/** The API actor can respond without any I/O, so an immediate retry could loop until the node halts. */
function repeatLater(context: ConductorContext, { failedRequests }: ConductorState): void {
  if (failedRequests.push(context.answerTag) === 1)
    context.setTimer('repeat', REPEAT_DELAY_MS, { type: 'repeat-requests' });
}

function reviewIfLeader(context: ConductorContext, state: ConductorState): void {
  if (state.leadership !== null) reviewRuns(context, state);
}
