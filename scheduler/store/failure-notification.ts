import { hasKeptEffects, newRun, reasonOf } from '../model/run/run.js';
import { notificationTaskId, submittedRunId } from '../model/run/ids.js';
import type { RunRecord } from '../model/run/records.js';
import { hashOf } from '../model/user-key.js';

/**
 * Returns the run that reports the failure of `after`, if its task has `onFailure`. The transaction that ends the
 * failed run also creates this one, so a crash can neither lose nor repeat it.
 */
export function notificationOf(after: RunRecord): RunRecord | undefined {
  const { executionId: runId, task, state, undo, createdMs, finishedMs } = after;
  const last = after.history.at(-1);
  const hasFailed = state === 'FAILED' || undo?.state === 'UNDO_FAILED';
  if (task.onFailure === undefined || !hasFailed || last === undefined) return undefined;
  const id = notificationTaskId(task.id);
  const reason = reasonOf(last);
  const notification = newRun({
    // A run id can be used again once its dedupe key has expired, so the creation time is part of the hash.
    executionId: submittedRunId(id, hashOf(`${runId} ${createdMs}`)),
    task: { id, description: '', schedule: { kind: 'now' }, dedupeKey: '', ...task.onFailure },
    generation: 0,
    nominalMs: 0,
    createdMs: finishedMs,
    notBeforeMs: finishedMs,
  });
  const failure = {
    text: `Run ${runId} failed: ${reason}`,
    task: task.id,
    runId,
    outcome: last.outcome,
    reason,
    attempts: after.attempt,
    endedMs: finishedMs,
    output: last.detail.slice(reason.length + 1),
    ...(hasKeptEffects(after) && { keepsEffects: true }),
  };
  return { ...notification, failure };
}
