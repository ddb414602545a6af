import { afterGrace, OVERDUE_GRACE_MS, stillRunning } from '../model/executors/work.js';
import { lastPartOf } from '../store/keys.js';
import { release } from '../worker/assigned/reports.js';
import { finishAttempt } from '../worker/assigned/runner.js';
import { timedOut } from '../worker/attempt/machine.js';
import { sessionContext } from './session-context.js';
import type { Session, SessionsContext } from './state.js';

/**
 * Ends the attempts that the worker should have ended. The worker enforces timeouts, because a member cannot tell a
 * slow attempt from a result that is delayed. Call this only on a heartbeat. A worker resumes within one lease of
 * losing a report, so a heartbeat in the same epoch shows that no older result is on its way.
 */
export function endOverdueAttempts(context: SessionsContext, session: Session): void {
  const { runner, holds, outbox, record, sinceMs } = session;
  if (runner.running + holds.size === 0) return;
  const worker = sessionContext(context, session);
  const nowMs = context.nowMs();
  const { abortGraceMs = 0 } = runner.options;
  const waitMs = abortGraceMs + 3 * record.leaseMs;
  for (const attempt of runner.attempts.values()) {
    if (attempt.phase !== 'running') continue;
    const { token: fencingToken, execution, abortedMs, startedMs, timeoutMs } = attempt;
    const lateMs = nowMs - (abortedMs ?? startedMs + timeoutMs) - OVERDUE_GRACE_MS;
    if (lateMs < waitMs) continue;
    outbox.commands.push({ kind: 'cancel', executionId: execution.executionId, fencingToken });
    finishAttempt(worker, runner, attempt, stillRunning(timedOut(attempt), afterGrace(abortGraceMs)));
  }
  if (nowMs - sinceMs < waitMs) return;
  for (const [fencingToken, hold] of holds) {
    outbox.commands.push({ kind: 'cancel', executionId: lastPartOf(hold.key), fencingToken });
    release(worker, runner, hold, true);
  }
  holds.clear();
}
