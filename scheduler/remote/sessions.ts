import type { CoordinatorError } from '../../protocols/coordinator/index.js';
import type { Settled } from '../../protocols/recipes/client/client.js';
import type { Change } from '../../protocols/recipes/client/mirror.js';
import { storeHandlers, storeTimedOut, type StoreEvent } from '../../protocols/recipes/client/routing.js';
import { actor, type Actor } from '../../runtime/actor/actor.js';
import type { Plain } from '../../runtime/schema/data.js';
import { askForTime } from '../clock/cluster-time-user.js';
import type { SchedulerOptions } from '../options.js';
import type { WorkerResponse } from '../remote-client/protocol.js';
import { workerOfKey } from '../store/keys.js';
import { foundIn } from '../store/operations.js';
import {
  answerProbe,
  assignmentsChanged,
  attemptHandlers,
  requestTimedOut,
  type AttemptMessage,
} from '../worker/assigned/runner.js';
import { WORK_MIRROR, type RunnerContext, type RunnerState } from '../worker/assigned/state.js';
import { advance } from './advance.js';
import { announcementSettled } from './announcement.js';
import { answerPoll, markAbsent } from './commands.js';
import { leaseGranted, resumeRenewed, sessionRead, sessionWritten, storeFailed } from './connect.js';
import { renewalSettled, renewLeases } from './heartbeats.js';
import { progressRead } from './inherit.js';
import { dropIfReplaced, dropReplacedSessions, release } from './lifecycle.js';
import { lookupsExpired, outcomeRead } from './reports.js';
import { keepOwners, pollAbandoned, routeRequest } from './routing.js';
import { sessionContext } from './session-context.js';
import {
  askTag,
  findSession,
  newSessionsState,
  refuse,
  respond,
  sessionsMessages,
  SESSIONS_MIRROR,
  type AskTag,
  type Session,
  type SessionRef,
  type SessionsContext,
  type SessionsContinuation,
  type SessionsMessage,
  type SessionsState,
} from './state.js';
import { messagesArrived, WAKES_MIRROR, wokenRunsIn } from '../worker/assigned/inbox-calls.js';

const store = storeHandlers<SessionsState, SessionsContext>(onStore);

/**
 * Holds the sessions of remote workers. Each session has the state of an assigned worker, and runs that worker's code.
 * The sessions share this actor's watches, and it responds to the dispatcher's probes for all of them.
 */
export const sessions: Actor<SessionsState, SessionsMessage, SchedulerOptions & Plain> = actor(sessionsMessages, {
  init: (options: SchedulerOptions & Plain): SessionsState => newSessionsState(options),
  start(context, state) {
    if (!state.options.assigns) return;
    state.incarnation = context.uniqueId();
    askForTime(context);
  },
  on: {
    ...store,
    'worker-request': routeRequest,
    'poll-abandoned': pollAbandoned,
    'keep-owners': keepOwners,
    'cluster-time'(context, state, { epochMs }) {
      state.epochMs = epochMs;
      for (const session of state.sessions.values()) {
        session.runner.epochMs = epochMs;
        if (session.deferredResults.size + session.deferredStarts.length > 0) advance(context, state, session);
      }
    },
    probe: (context, { incarnation }, { probeId }) => answerProbe(context, incarnation, probeId),

    'renew-leases': renewLeases,
    'poll-expired': (context, state, ref) => withSession(context, state, ref, answerPoll),
    'poll-overdue': (context, state, ref) => withSession(context, state, ref, markAbsent),
    'lookups-expired': (context, state, message) =>
      withSession(context, state, message, (_context, session) => lookupsExpired(session, message.lookupsId)),
    'worker-timer'(context, state, message) {
      findSession(state, message)?.timers.delete(message.name);
      deliver(context, state, { ...message, tag: null }, message.timer as AttemptMessage);
    },

    'txn-done'(context, state, message) {
      const tag = askTag.read(context.answerTag);
      if (tag?.for === 'worker') deliver(context, state, tag, message);
      else store['txn-done'](context, state, message);
    },
    'read-done'(context, state, message) {
      const tag = askTag.read(context.answerTag);
      if (tag?.for === 'worker') deliver(context, state, tag, message);
      else store['read-done'](context, state, message);
    },
    failed(context, state, message) {
      const tag = askTag.read(context.answerTag);
      if (tag === undefined) store.failed(context, state, message);
      else if (tag.for === 'worker') deliver(context, state, tag, message);
      else askFailed(context, state, tag, message.error);
    },
    'lease-granted'(context, state, { leaseId }) {
      const tag = askTag.read(context.answerTag);
      if (tag?.for === 'grant') leaseGranted(context, state, tag.connecting, { leaseId, leaseMs: tag.leaseMs });
    },
    'lease-kept'(context, state) {
      const tag = askTag.read(context.answerTag);
      if (tag?.for === 'heartbeat') renewalSettled(context, state, tag.heartbeat, true);
      else if (tag?.for === 'resume') resumeRenewed(state, tag.resumeId);
    },
    'lease-revoked': () => undefined,

    renewed: relay,
    commands: relay,
    reported: relay,
    called: relay,
    closed: relay,
    refused: relay,
  },
  signals: {
    askTimedOut(context, state, question) {
      const tag = askTag.read(question.tag);
      if (tag === undefined) return storeTimedOut(context, state, question, onStore);
      if (tag.for !== 'worker') return askFailed(context, state, tag, 'unknown');
      withSession(context, state, tag, (_context, session) => {
        requestTimedOut(sessionContext(context, session), session.runner, { ...question, tag: tag.tag });
      });
    },
    stopping(context, state) {
      for (const session of state.sessions.values()) release(context, session, 'session-moved');
    },
  },
});

function withSession(
  context: SessionsContext,
  state: SessionsState,
  ref: SessionRef,
  act: (context: SessionsContext, session: Session) => void,
): void {
  const session = findSession(state, ref);
  if (session === undefined) return;
  act(context, session);
  advance(context, state, session);
}

/** Passes a timer or a response of the store to the assigned worker's handlers. */
function deliver(
  context: SessionsContext,
  state: SessionsState,
  to: SessionRef & { readonly tag: Plain },
  message: AttemptMessage,
): void {
  const handle = attemptHandlers[message.type] as (
    context: RunnerContext,
    state: RunnerState,
    message: AttemptMessage,
  ) => void;
  withSession(context, state, to, (_context, session) =>
    handle(sessionContext(context, session, to.tag), session.runner, message),
  );
}

/** Returns another member's response to a request that this member has forwarded. */
function relay(context: SessionsContext, _state: SessionsState, response: WorkerResponse): void {
  const tag = askTag.read(context.answerTag);
  if (tag?.for === 'forward') respond(context, tag.replyTo, response);
}

function askFailed(
  context: SessionsContext,
  state: SessionsState,
  tag: Exclude<AskTag, { for: 'worker' }>,
  error: CoordinatorError,
): void {
  if (tag.for === 'grant') return storeFailed(context, state, tag.connecting);
  if (tag.for === 'forward')
    return refuse(context, tag.replyTo, 'unavailable', `${tag.member} did not respond to ${context.node}`);
  if (tag.for === 'heartbeat' && error === 'lease-not-found') renewalSettled(context, state, tag.heartbeat, false);
}

function onStore(context: SessionsContext, state: SessionsState, event: StoreEvent<SessionsContinuation>): void {
  if (event.kind === 'settled') onSettled(context, state, event.settled);
  else if (event.mirror === SESSIONS_MIRROR) dropReplacedSessions(context, state);
  else if (event.mirror === WORK_MIRROR) workChanged(context, state, event.changes);
  else if (event.mirror === WAKES_MIRROR) wakesChanged(context, state, wokenRunsIn(event.changes));
}

function wakesChanged(context: SessionsContext, { sessions: all }: SessionsState, runIds: ReadonlySet<string>): void {
  if (runIds.size === 0) return;
  for (const session of all.values()) {
    if (session.runner.journal.isPollSet) messagesArrived(sessionContext(context, session), session.runner, runIds);
  }
}

function workChanged(context: SessionsContext, state: SessionsState, changes: readonly Change[]): void {
  const bySession = new Map<Session, Change[]>();
  for (const change of changes) {
    const session = state.sessions.get(workerOfKey(change.key));
    if (session === undefined || session.inherited !== null) continue;
    const own = bySession.get(session);
    if (own === undefined) bySession.set(session, [change]);
    else own.push(change);
  }
  for (const [session, own] of bySession) {
    assignmentsChanged(sessionContext(context, session), session.runner, own);
    advance(context, state, session);
  }
  for (const id of state.inheriting) advance(context, state, state.sessions.get(id)!);
}

function onSettled(context: SessionsContext, state: SessionsState, settled: Settled<SessionsContinuation>): void {
  const { continuation } = settled;
  switch (continuation.kind) {
    case 'read-session':
      return sessionRead(context, state, continuation.connecting, settled);
    case 'write-session':
      sessionWritten(context, state, continuation, settled);
      return withSession(context, state, continuation.connecting, () => dropReplacedSessions(context, state));
    case 'read-progress':
      return withSession(context, state, continuation, (_context, session) =>
        progressRead(context, state, session, continuation, settled),
      );
    case 'read-outcome':
      return withSession(context, state, continuation, (_context, session) =>
        outcomeRead(context, state, session, continuation, settled),
      );
    case 'announce':
      return withSession(context, state, continuation, (_context, session) => {
        announcementSettled(session, continuation.capacity, settled);
        if (settled.kind === 'lost') dropIfReplaced(context, state, session, settled.results.map(foundIn)[0]);
      });
  }
}
