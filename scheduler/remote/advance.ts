import { giveBack } from '../worker/assigned/assignments.js';
import { machine } from '../worker/assigned/reports.js';
import { revoke } from '../worker/attempt/leases.js';
import { findAttempt } from '../worker/attempt/state.js';
import { announce, takesNoWork } from './announcement.js';
import { answerPoll, expectPoll, withdrawStarts } from './commands.js';
import { inheritAssignments, startDeferred } from './inherit.js';
import { dropSession } from './lifecycle.js';
import { answerReports, takeDeferredResults } from './reports.js';
import { replyCommand, sessionContext } from './session-context.js';
import { refOf, respond, type Session, type SessionsContext, type SessionsState } from './state.js';

/** Call after anything has happened to a session. Sends the writes and the responses that are now due. */
export function advance(context: SessionsContext, state: SessionsState, session: Session): void {
  if (state.sessions.get(session.session) !== session) return;
  inheritAssignments(context, state, session);
  if (session.inherited !== null) return;
  startDeferred(context, state, session);
  takeDeferredResults(context, session);
  if (session.closing === null) announce(context, state, session);
  for (const reply of session.runner.journal.replies.splice(0))
    session.outbox.commands.push(replyCommand(reply, session.clusterVersion));
  if (session.outbox.commands.length > session.outbox.sent) withdrawUnwanted(context, session);
  if (session.reports.length > 0) answerReports(context, session);
  if (session.outbox.commands.length > 0) answerPoll(context, session);
  if (session.connecting !== null && session.progressReads === 0 && (!session.runner.isDraining || isQuiet(session))) {
    const { member, leaseMs } = session.record;
    const flags = { isRenewed: session.isRenewed, offersOutcomes: true };
    respond(context, session.connecting, { type: 'session', ...refOf(session), member, leaseMs, ...flags });
    session.connecting = null;
    expectPoll(context, session);
  }
  if (session.closing !== null && isQuiet(session)) {
    revoke(sessionContext(context, session), session.leaseId);
    respond(context, session.closing, { type: 'closed' });
    session.closing = null;
    dropSession(context, state, session, 'session-ended');
  }
}

/** An attempt that was never sent to the worker has not started, so its run can return to the queue at no cost. */
function withdrawUnwanted(context: SessionsContext, session: Session): void {
  const { runner } = session;
  const isClosed = takesNoWork(session);
  withdrawStarts(session, ({ work: { executionId, fencingToken: token } }) => {
    const attempt = findAttempt(runner, { executionId, token }, 'running');
    if (attempt === undefined) return true;
    if (!isClosed && (attempt.abortedMs ?? attempt.abortDueMs) === undefined) return false;
    const worker = sessionContext(context, session);
    if (attempt.hold === undefined) giveBack(worker, runner, attempt);
    else machine.workEnded(worker, runner, attempt, { ok: false, error: 'not started', mayHaveHappened: false });
    return true;
  });
}

/** Whether every attempt is running on the worker or is over. The lease can then end without losing a write. */
function isQuiet({ runner }: Session): boolean {
  return [...runner.attempts.values()].every(({ phase }) => phase === 'running' || phase === 'over');
}
