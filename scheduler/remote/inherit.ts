import type { KeyValue } from '../../protocols/coordinator/index.js';
import { readStore, type Outcome } from '../../protocols/recipes/client/client.js';
import { readMirror } from '../../protocols/recipes/client/mirror.js';
import type { RemoteAttemptId } from '../remote-client/protocol.js';
import { holdIn } from '../store/cancellation-hold.js';
import { lastPartOf, workPrefix } from '../store/keys.js';
import { foundIn } from '../store/operations.js';
import { decodePlaced } from '../store/places.js';
import { progressIn, readProgress } from '../store/progress.js';
import { adopt } from '../worker/assigned/assignments.js';
import { assignmentsChanged } from '../worker/assigned/runner.js';
import { WORK_MIRROR } from '../worker/assigned/state.js';
import { findAttempt, type AttemptId } from '../worker/attempt/state.js';
import { sessionContext } from './session-context.js';
import { refOf, type Session, type SessionsContext, type SessionsState } from './state.js';

/*
 * A member that gets a session compares the store's assignments with the attempts that the worker holds:
 *
 * - An assigned attempt that the worker holds continues.
 * - An assigned attempt that the worker does not hold has never started, because a worker holds an attempt until its
 *   result is stored. It starts now, unless it is durable and this member does not know the cluster time yet.
 * - An attempt that is no longer assigned is cancelled.
 */

/** Reads the session's assignments once the watch cache is recent enough. */
export function inheritAssignments(context: SessionsContext, state: SessionsState, session: Session): void {
  const work = state.store.mirrors.get(WORK_MIRROR);
  if (session.inherited === null || work === undefined) return;
  // An older cache may hold an attempt whose result the previous member has stored. That attempt would start again.
  if (session.epoch > 1 && work.revision < session.revision) {
    // A watch is silent when nothing changes, so only a read can advance the cache's revision.
    if (work.reading === undefined) readMirror(context, state.store, work);
    return;
  }
  const held = new Map(session.inherited.map((id) => [id.fencingToken, id]));
  session.inherited = null;
  state.inheriting.delete(session.session);
  const prefix = workPrefix(session.session);
  const unstarted: KeyValue[] = [];
  for (const [key, entry] of work.entries) {
    if (!key.startsWith(prefix) || inherit(context, state, session, entry, held)) continue;
    // Without the cluster time, a durable run's clock would start at its assignment, so its sleeps would end early.
    if (state.epochMs === null && decodePlaced(entry)?.value.execution.task.durable === true)
      session.deferredStarts.push(entry);
    else unstarted.push(entry);
  }
  for (const { executionId, fencingToken } of held.values())
    session.outbox.commands.push({ kind: 'cancel', executionId, fencingToken });
  start(context, session, unstarted);
}

/** Starts the assignments that have waited for the cluster time. If the session is ending, the member requeues them. */
export function startDeferred(context: SessionsContext, state: SessionsState, session: Session): void {
  const isEnding = session.runner.isDraining || session.isRevoked || session.closing !== null;
  if (session.deferredStarts.length === 0 || (state.epochMs === null && !isEnding)) return;
  const { entries } = state.store.mirrors.get(WORK_MIRROR)!;
  const isCurrent = ({ key, modRevision }: KeyValue): boolean => entries.get(key)?.modRevision === modRevision;
  start(context, session, session.deferredStarts.splice(0).filter(isCurrent));
}

function start(context: SessionsContext, session: Session, assignments: readonly KeyValue[]): void {
  const changes = assignments.map((after) => ({ key: after.key, before: undefined, after }));
  assignmentsChanged(sessionContext(context, session), session.runner, changes);
}

/** Returns false if the worker does not hold this entry's attempt. Otherwise removes the attempt from `held`. */
function inherit(
  context: SessionsContext,
  state: SessionsState,
  session: Session,
  entry: KeyValue,
  held: Map<number, RemoteAttemptId>,
): boolean {
  const executionId = lastPartOf(entry.key);
  const hold = holdIn(entry);
  if (hold !== undefined) {
    if (!held.delete(hold.heldToken)) return false;
    session.holds.set(hold.heldToken, hold);
    // Otherwise `endOverdueAttempts` aborts it.
    if (hold.mayFinish !== true)
      session.outbox.commands.push({ kind: 'abort', executionId, fencingToken: hold.heldToken });
    return true;
  }
  const attempt = adopt(sessionContext(context, session), session.runner, entry, held);
  if (attempt === undefined) return false;
  const { token } = attempt;
  held.delete(token);
  attempt.workId = token;
  session.progressReads++;
  readStoredProgress(context, state, session, { executionId, token });
  return true;
}

/** The attempt's later progress must continue the stored sequence, and its result must delete the stored progress. */
function readStoredProgress(
  context: SessionsContext,
  state: SessionsState,
  session: Session,
  { executionId, token }: AttemptId,
): void {
  readStore(context, state.store, [readProgress(executionId)], {
    kind: 'read-progress',
    ...refOf(session),
    executionId,
    token,
  });
}

export function progressRead(
  context: SessionsContext,
  state: SessionsState,
  session: Session,
  id: AttemptId,
  outcome: Outcome,
): void {
  if (outcome.kind === 'failed') return readStoredProgress(context, state, session, id);
  session.progressReads--;
  const attempt = findAttempt(session.runner, id, 'running');
  if (attempt === undefined) return;
  attempt.progressRevision = outcome.revision;
  const progress = progressIn(outcome.results.map(foundIn)[0]);
  if (progress !== undefined) attempt.progress = progress;
}
