import type { KeyValue } from '../../protocols/coordinator/index.js';
import { closeMirror, openMirror } from '../../protocols/recipes/client/mirror.js';
import { followDispatcher } from '../dispatcher/reservation/protocol.js';
import type { Offer } from '../model/routing/offer.js';
import { observe } from '../observations.js';
import { KEYS, REMOTE_WORK_PREFIX, sessionKey } from '../store/keys.js';
import { isUnchanged } from '../store/operations.js';
import { newRunnerState, WORK_MIRROR, type RunnerState } from '../worker/assigned/state.js';
import {
  cancelSessionTimer,
  refOf,
  refuse,
  SESSIONS_MIRROR,
  type Connecting,
  type Session,
  type SessionRecord,
  type SessionsContext,
  type SessionsState,
} from './state.js';

/** Safety never depends on this watch. It only frees the memory of sessions that have moved or ended. */
const SESSIONS_RESYNC_MS = 60_000;

interface StoredSession {
  readonly record: SessionRecord;
  readonly leaseId: string;
  readonly revision: number;
  readonly offer: Offer;
  readonly isRenewed: boolean;
}

/** Starts to hold a session whose record this member has just written. */
export function addSession(
  context: SessionsContext,
  state: SessionsState,
  connecting: Connecting,
  stored: StoredSession,
): void {
  const { record, leaseId, revision } = stored;
  const earlier = state.sessions.get(connecting.session);
  if (earlier !== undefined) release(context, earlier, 'session-moved');
  state.sessions.set(connecting.session, {
    ...refOf(connecting),
    record,
    leaseId,
    key: sessionKey(connecting.session),
    revision,
    sinceMs: context.nowMs(),
    clusterVersion: state.clusterVersion,
    runner: newRemoteRunner(state, connecting, stored),
    timers: new Set(),
    inherited: connecting.attempts,
    progressReads: 0,
    connecting: connecting.requester.replyTo,
    isRenewed: stored.isRenewed,
    outbox: { commands: [], acknowledged: 0, sent: 0, poll: null },
    reports: [],
    deferredStarts: [],
    deferredResults: new Map(),
    progressSequences: new Map(),
    holds: new Map(),
    announced: { slots: connecting.settings.slots, prefetch: 0 },
    isAnnouncing: false,
    isAbsent: false,
    isRevoked: false,
    closing: null,
  });
  state.inheriting.add(connecting.session);
  const type = connecting.epoch === 1 ? 'session-opened' : 'session-resumed';
  observe(context, { type, ...refOf(connecting), revision });
  if (state.store.mirrors.has(WORK_MIRROR)) return;
  // All sessions share these watches, so the number of watches does not grow with the number of workers.
  openMirror(context, state.store, WORK_MIRROR, REMOTE_WORK_PREFIX);
  openMirror(context, state.store, SESSIONS_MIRROR, KEYS.sessions, { resyncMs: SESSIONS_RESYNC_MS });
  followDispatcher(context, state.store);
}

function newRemoteRunner(
  state: SessionsState,
  { session, settings }: Connecting,
  { revision, offer }: StoredSession,
): RunnerState {
  const runner = newRunnerState(state.options);
  return {
    ...runner,
    // As on a node without peers, the executors enforce the timeouts. See `endOverdueAttempts`.
    isSole: true,
    store: { ...runner.store, mirrors: state.store.mirrors },
    remote: { name: session, guard: isUnchanged(sessionKey(session), revision) },
    session,
    offer,
    slots: settings.slots,
    isDraining: settings.slots === 0,
    epochMs: state.epochMs,
    announcedRevision: revision,
  };
}

/** Drops the session if `entry`, its record at a revision since this member wrote it, has changed or is gone. */
export function dropIfReplaced(
  context: SessionsContext,
  state: SessionsState,
  session: Session,
  entry: KeyValue | undefined,
): void {
  if (entry?.modRevision !== session.revision)
    dropSession(context, state, session, entry === undefined ? 'session-ended' : 'session-moved');
}

/** Call when the watch cache of sessions has changed. */
export function dropReplacedSessions(context: SessionsContext, state: SessionsState): void {
  const mirror = state.store.mirrors.get(SESSIONS_MIRROR);
  if (mirror?.isFilled !== true) return;
  for (const session of state.sessions.values()) {
    if (mirror.revision >= session.revision) dropIfReplaced(context, state, session, mirror.entries.get(session.key));
  }
}

export function dropSession(
  context: SessionsContext,
  state: SessionsState,
  session: Session,
  why: 'session-moved' | 'session-ended',
): void {
  release(context, session, why);
  state.sessions.delete(session.session);
  state.inheriting.delete(session.session);
  if (state.sessions.size > 0) return;
  for (const name of [...state.store.mirrors.keys()]) closeMirror(context, state.store, name);
}

/** The waiting requests are told to resume. If the session has ended, the worker learns that from the store. */
export function release(context: SessionsContext, session: Session, why: 'session-moved' | 'session-ended'): void {
  const { connecting, outbox, closing, reports, timers, runner } = session;
  for (const replyTo of [connecting, outbox.poll, closing, ...reports.map((report) => report.replyTo)]) {
    if (replyTo !== null)
      refuse(context, replyTo, 'moved', `${context.node} no longer holds session ${session.session}`);
  }
  for (const name of timers) cancelSessionTimer(context, session, name);
  const executionIds = [...runner.attempts].flatMap(([id, { phase }]) => (phase === 'over' ? [] : [id]));
  observe(context, { type: why, ...refOf(session), executionIds });
}
