import { flushLane } from '../../../protocols/recipes/client/lanes.js';
import { openMirror, type Change } from '../../../protocols/recipes/client/mirror.js';
import { storeHandlers, storeTimedOut, type StoreEvent } from '../../../protocols/recipes/client/routing.js';
import { actor, type Actor, type Question } from '../../../runtime/actor/actor.js';
import { nodeOf } from '../../../runtime/actor/address.js';
import type { Context } from '../../../runtime/actor/context.js';
import type { Plain } from '../../../runtime/schema/data.js';
import { askForTime, clusterMs } from '../../clock/cluster-time-user.js';
import { dispatcherOf, followDispatcher } from '../../dispatcher/reservation/protocol.js';
import type { AttemptResult } from '../../model/executors/work.js';
import type { SchedulerOptions } from '../../options.js';
import { workPrefix } from '../../store/keys.js';
import { isStorable } from '../../store/progress.js';
import { sendEnded } from '../../dispatcher/reservation/worker-side.js';
import { leaseHandlers, leaseTag, resumeRenewals } from '../attempt/leases.js';
import { recordProgress } from '../attempt/machine.js';
import { attemptOfWork, countUnfinished, findAttempt } from '../attempt/state.js';
import { applyAssignments, checkpointRead, endExpiredAttempts } from './assignments.js';
import { countIfShort, prefetchedDue, reviewDepth, startPrefetched } from './prefetch.js';
import { progressSettled, writeProgress } from './progress.js';
import { machine, releaseSettled, reportSettled } from './reports.js';
import {
  announcementSettled,
  drain,
  keepSession,
  leave,
  offerSlots,
  offerWork,
  onLease,
  stopBeingSole,
} from './session.js';
import {
  newRunnerState,
  runnerMessages,
  WORK_MIRROR,
  type AssignedAttempt,
  type RunnerContext,
  type RunnerContinuation,
  type RunnerMessage,
  type RunnerState,
} from './state.js';
import { followWakes, messagesArrived, pollInboxes, WAKES_MIRROR, wokenRunsIn } from './inbox-calls.js';
import { journalSettled, takeCalls } from './journal-calls.js';
import { failedIfTooLarge } from './room.js';

const store = storeHandlers<RunnerState, RunnerContext>(onStore, wake);
const leases = leaseHandlers(onLease, store.failed);

export type AttemptMessage = Extract<
  RunnerMessage,
  {
    type:
      | keyof typeof store
      | 'end-overdue'
      | 'poll-inboxes'
      | 'prefetched-due'
      | 'review-depth'
      | 'tell-ended'
      | 'progress'
      | 'write-progress';
  }
>;

/** The handlers that a member's own worker shares with the sessions of remote workers. */
export const attemptHandlers: {
  readonly [Type in AttemptMessage['type']]: (
    context: RunnerContext,
    state: RunnerState,
    message: Extract<AttemptMessage, { type: Type }>,
  ) => void;
} = Object.freeze({
  ...store,
  'end-overdue'(context, state) {
    machine.endOverdue(context, state);
    startPrefetched(context, state);
  },
  'poll-inboxes': pollInboxes,
  'prefetched-due': prefetchedDue,
  'review-depth': reviewDepth,
  'tell-ended'(context, state) {
    sendEnded(context, state);
    flushLane(context, state.store, 'reports');
  },
  progress(context, state, { executionId, token, value, types }) {
    const attempt = findAttempt(state, { executionId, token }, 'running');
    if (attempt === undefined || !isStorable(value)) return;
    recordProgress(context, state, attempt, value, types);
    writeProgress(context, state, attempt);
  },
  'write-progress'(context, state, id) {
    const attempt = findAttempt(state, id, 'running');
    if (attempt !== undefined) writeProgress(context, state, attempt);
  },
});

/**
 * The worker of a cluster with a dispatcher. It runs the attempts that are assigned to it and reports their outcomes.
 * It watches only its own assignments, so its cost does not depend on the backlog or on other workers. Its lease only
 * signals liveness: the store accepts a report as long as the run has not been reclaimed.
 */
export const runner: Actor<RunnerState, RunnerMessage, SchedulerOptions & Plain> = actor(runnerMessages, {
  init: (options: SchedulerOptions & Plain): RunnerState => newRunnerState(options),
  start(context, state) {
    state.session = context.uniqueId();
    askForTime(context);
    openMirror(context, state.store, WORK_MIRROR, workPrefix(context.node));
    followDispatcher(context, state.store);
    keepSession(context, state);
  },
  on: {
    ...attemptHandlers,
    ...leases,
    'cluster-time'(_context, state, { epochMs }) {
      state.epochMs = epochMs;
    },
    'journal-calls'(context, state, { calls }) {
      state.journal.executor = context.sender;
      followWakes(context, state.store);
      takeCalls(context, state, calls);
    },
    'review-attempts': endExpiredAttempts,
    'peers-added'(context, state) {
      stopBeingSole(context, state);
      replyWithStats(context, state);
    },
    probe: (context, { session }, { probeId }) => answerProbe(context, session, probeId),
    'tell-load'(context, state) {
      context.reply({ type: 'runner-load', busySlots: state.busySlots, timeMs: clusterMs(context, state) });
      state.busySlots = state.attempts.size;
    },
    'tell-figures': replyWithStats,
    'offer-slots'(context, state, { slots }) {
      if (!state.isDraining && slots !== state.slots) offerSlots(context, state, slots);
      startPrefetched(context, state);
      replyWithStats(context, state);
    },
    'offer-work'(context, state, { offer }) {
      offerWork(context, state, offer);
      replyWithStats(context, state);
    },
    drain(context, state) {
      const isClosed = drain(context, state);
      startPrefetched(context, state);
      context.reply({ type: 'attempts-left', count: countUnfinished(state), isClosed });
    },
  },
  signals: {
    askTimedOut: requestTimedOut,
    workDone(context, state, { tag }, result) {
      const attempt = attemptOfWork(state, tag);
      if (attempt !== undefined) finishAttempt(context, state, attempt, result);
    },
    stopping: leave,
  },
});

export function answerProbe(context: Pick<Context<never>, 'send' | 'sender'>, session: string, probeId: string): void {
  // Safe to send before the disk is synced: the dispatcher only compares the session id with the stored one.
  const answer = { type: 'probe-answered', probeId, session } as const;
  context.send(dispatcherOf(nodeOf(context.sender)), answer, { beforeDurable: true });
}

export function requestTimedOut(context: RunnerContext, state: RunnerState, question: Question): void {
  if (leaseTag.read(question.tag) === undefined) storeTimedOut(context, state, question, onStore);
}

export function finishAttempt(
  context: RunnerContext,
  state: RunnerState,
  attempt: AssignedAttempt,
  result: AttemptResult,
): void {
  machine.workEnded(context, state, attempt, failedIfTooLarge(state.store, attempt, result));
  countIfShort(context, state, attempt);
  startPrefetched(context, state);
}

/** Call with the changes to the keys under this worker's prefix. */
export function assignmentsChanged(context: RunnerContext, state: RunnerState, changes: readonly Change[]): void {
  onStore(context, state, { kind: 'changed', mirror: WORK_MIRROR, changes });
}

function onStore(context: RunnerContext, state: RunnerState, event: StoreEvent<RunnerContinuation>): void {
  if (event.kind === 'settled') {
    const { continuation } = event.settled;
    if (continuation.kind === 'report') reportSettled(context, state, continuation, event.settled);
    else if (continuation.kind === 'journal') journalSettled(context, state, continuation, event.settled);
    else if (continuation.kind === 'release') releaseSettled(context, state, continuation, event.settled);
    else if (continuation.kind === 'progress') progressSettled(context, state, continuation, event.settled);
    else if (continuation.kind === 'checkpoint') checkpointRead(context, state, continuation, event.settled);
    else announcementSettled(context, state, continuation, event.settled);
  } else if (event.mirror === WORK_MIRROR) {
    applyAssignments(context, state, event.changes);
    // A newly assigned task may need a shorter lease.
    keepSession(context, state);
  } else if (event.mirror === WAKES_MIRROR) {
    messagesArrived(context, state, wokenRunsIn(event.changes));
  }
  startPrefetched(context, state);
}

function wake(context: RunnerContext, state: RunnerState): void {
  resumeRenewals(context, state);
  if (state.isSole && state.leases.size > 0) onLease(context, state);
}

function replyWithStats(context: Context<RunnerMessage>, state: RunnerState): void {
  const { slots, prefetch, ttlMs, delays } = state;
  const confirmedMs = state.leases.get(ttlMs)?.isPinned === true ? context.nowMs() : state.confirmedMs;
  const leaseLeftMs = confirmedMs === 0 ? 0 : Math.max(0, Math.floor(confirmedMs + ttlMs - context.nowMs()));
  context.reply({ type: 'runner-figures', slots, prefetch: prefetch.depth, leaseLeftMs, delays });
}
