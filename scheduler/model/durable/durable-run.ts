import { dedupedRunId, submittedRunId } from '../run/ids.js';
import type { RunRecord } from '../run/records.js';
import { isSnoozing, snoozed } from '../run/snooze.js';
import { LIMITS } from '../limits.js';
import { durableType } from '../routing/offer.js';
import { hashOf } from '../user-key.js';
import { shortened } from '../workflow/steps.js';
import type { DurableWork } from './protocol.js';
import { hasSnoozed, hasStarted, mayHaveHappened } from '../run/attempt-effect.js';

/*
 * A durable run is a run whose task has `durable`. Its waits are snoozes with a reason, so a waiting run is PENDING and
 * has used no attempt.
 */

/** Why a durable run is waiting. A paused run is tried again at `untilMs`. */
export interface Wait {
  readonly kind: 'suspended' | 'paused';
  readonly reason: string;
  /** In cluster time. Absent if only a message ends the wait. */
  readonly untilMs?: number;
}

export const JOURNAL_DELETED =
  'the store has deleted the journal of the failed run; retry this run, which reads the journal from the archive';

const FIRST_PAUSE_MS = 1_000;
const LONGEST_PAUSE_MS = 300_000;

/** Returns undefined unless a durable run waits for a time or a message, or any run waits for matching code. */
export function waitOf(run: RunRecord): Wait | undefined {
  const { snooze, notBeforeMs } = run;
  if (snooze?.reason === undefined || !isSnoozing(run)) return undefined;
  const kind = snooze.pauses === undefined ? 'suspended' : 'paused';
  const isEndless = notBeforeMs >= snooze.atMs + LIMITS.delayMs;
  return { kind, reason: snooze.reason, ...(!isEndless && { untilMs: notBeforeMs }) };
}

/** A wait beyond the longest delay ends after that delay, and the function then suspends again. */
export function suspended(run: RunRecord, atMs: number, untilMs: number, reason: string): RunRecord {
  const after = snoozed(run, atMs, untilMs - atMs);
  return untilMs <= atMs ? after : { ...after, snooze: { ...after.snooze!, reason: shortened(reason) } };
}

/** The delay doubles with each consecutive pause. */
export function paused(run: RunRecord, atMs: number, reason: string): RunRecord {
  const pauses = run.snooze?.pauses ?? 0;
  const delayMs = Math.min(FIRST_PAUSE_MS << Math.min(pauses, 16), LONGEST_PAUSE_MS);
  const after = suspended(run, atMs, atMs + delayMs, reason);
  return { ...after, snooze: { ...after.snooze!, pauses: pauses + 1 } };
}

/** Pauses a run whose handler was not called, and which is not durable. */
export function pausedUnstarted(run: RunRecord, atMs: number, reason: string): RunRecord {
  const after = paused(run, atMs, reason);
  return hasCalledPlainHandler(run) ? after : unstarted(after);
}

/** Makes a waiting run due. */
export function woken(run: RunRecord, atMs: number): RunRecord {
  const { reason: _reason, ...snooze } = run.snooze!;
  return { ...run, notBeforeMs: atMs, snooze };
}

/** Puts a waiting run ahead of other due runs, such as its own children. */
export function urgent(run: RunRecord): RunRecord {
  return { ...run, snooze: { ...run.snooze!, isUrgent: true } };
}

/** Notes on a waiting run that no attempt has executed its current journal. */
export function unstarted(run: RunRecord): RunRecord {
  return { ...run, snooze: { ...run.snooze!, isUnstarted: true } };
}

/** Whether the running attempt is certainly the first to execute the run's current journal. */
export function isUnstarted({ attempt, snooze }: RunRecord): boolean {
  return snooze === undefined ? attempt === 1 : snooze.isUnstarted === true && snooze.attempt === attempt;
}

/**
 * Marks a run as durable when it is assigned to a worker that offers its function as such. A producer need not know
 * that. If the attempt is lost, the mark then shows that no plain handler has had the run.
 */
export function markedIfDurable(run: RunRecord, offeredTypes: readonly string[] | undefined): RunRecord {
  const { durable, executor } = run.task;
  if (durable === true || executor.kind !== 'function') return run;
  return offeredTypes?.includes(durableType(executor.name)) === true && mayBeDurable(run) ? markedAsDurable(run) : run;
}

/** Whether the run is durable, or can still turn out to be. */
export function mayBeDurable(run: RunRecord): boolean {
  const { durable, executor, rollout } = run.task;
  return durable === true || (executor.kind === 'function' && rollout === undefined && !hasCalledPlainHandler(run));
}

export function markedAsDurable(run: RunRecord): RunRecord {
  return withStableKeys({ ...run, task: { ...run.task, durable: true } });
}

/** Whether a plain handler may have used the key of a run that is not marked as durable. */
export function hasCalledPlainHandler(run: RunRecord): boolean {
  const { history, stepsBefore, retryOf } = run;
  // A step has `retryOf` if it may have had an effect in an earlier run of its workflow.
  if (stepsBefore !== undefined && retryOf !== undefined) return true;
  return hasSnoozed(run) || history.some(mayHaveHappened);
}

/** Each attempt reports its own last step, so that a circuit breaker counts no step twice. */
export function withoutLastStep(run: RunRecord): RunRecord {
  if (run.lastStep === undefined) return run;
  const { lastStep: _counted, ...rest } = run;
  return rest;
}

/** Requeues an unstarted attempt. A durable run starts any number of times, so this must not add to its history. */
export function requeued(run: RunRecord, atMs: number): RunRecord {
  const after = snoozed(withoutLastStep(run), atMs, 0);
  if (run.snooze?.isUrgent === true) return urgent(after);
  // The run may still turn out to be durable, and this snooze must then not look like that of a plain handler.
  const isUntouched = run.task.durable === true ? isUnstarted(run) : !hasCalledPlainHandler(run);
  return isUntouched ? unstarted(after) : after;
}

/** Like `requeued`, but keeps the wait that has just ended. That wait decides the run's account in a full store. */
export function requeuedWithWait(run: RunRecord, atMs: number): RunRecord {
  const after = requeued(run, atMs);
  const { reason, pauses, attempt } = run.snooze ?? {};
  if (reason === undefined || attempt !== run.attempt) return after;
  return { ...after, snooze: { ...after.snooze!, reason, ...(pauses !== undefined && { pauses }) } };
}

/** A restored cluster creates a child, a tick or a run with a dedupe key again, and its steps must get the same keys. */
export function withStableKeys(run: RunRecord): RunRecord {
  return run.task.durable === true ? { ...run, hasStableKeys: true } : run;
}

/** The prefix of a run's idempotency keys. It includes the creation time, unless the run has stable keys or is a retry. */
export function scopeOf({ executionId, createdMs, continued = 0, resumes, retryOf, hasStableKeys }: RunRecord): string {
  if (resumes !== undefined) return resumes.scope;
  return retryOf === undefined && hasStableKeys !== true
    ? `${executionId}.${createdMs.toString(36)}.${continued}`
    : stableScope(executionId, continued);
}

/** A scope that is known before the run exists. A retry needs that to prepare the journals of its children. */
export function stableScope(runId: string, continued = 0): string {
  return `${runId}.0.${continued}`;
}

/** Whether the scope is that of a run that has continued as new. */
export function isLaterScope(scope: string): boolean {
  return !scope.endsWith('.0');
}

export function runIdOfScope(scope: string): string {
  return scope.split('.').slice(0, -2).join('.');
}

/** The id of the run that this one continues, through any number of retries. Its own id if it continues none. */
export function firstRunIdOf({ executionId, retryOf, resumes }: RunRecord): string {
  return retryOf ?? (resumes === undefined ? executionId : runIdOfScope(resumes.scope));
}

/**
 * The id that all runs for the same work share: a run and its retries, the runs with one key, and their children or
 * steps of one name. A family accepts each signal key once, because any of its runs may have refunded the signal.
 */
export function familyIdOf(run: RunRecord): string {
  const { familyId, task, parent, retryOf } = run;
  if (task.dedupeKey !== '') return dedupedRunId(task.id, task.dedupeKey);
  if (familyId !== undefined) return familyId;
  return parent && retryOf === undefined ? childRunId(parent.executionId, parent.step, task.id) : firstRunIdOf(run);
}

export function durableWorkOf(run: RunRecord, startedMs: number): DurableWork {
  const { attempt, snooze, resumes, retryOf, task, room, owesUndo } = run;
  // A borrower must read its empty journal, because the reply says how little room it has. A cancelled run must read its
  // inbox before its first step.
  const isFirstStart = attempt === 1 && (snooze ?? resumes ?? retryOf ?? room?.loan ?? owesUndo) === undefined;
  const { orderKey } = task;
  return {
    scope: scopeOf(run),
    isFirstStart,
    startedMs,
    ...(orderKey !== undefined && { orderKey }),
    ...(resumes !== undefined && { compensates: runIdOfScope(resumes.scope) }),
  };
}

/** The steps of a durable function have their own timeouts. Only the deadline of a workflow limits its attempt. */
export function attemptTimeoutMs({ task, deadlineMs }: RunRecord): number {
  return task.durable === true && deadlineMs === undefined ? LIMITS.timeoutMs : task.timeoutMs;
}

/** Whether cancelling the run sends it a message, so that it can compensate, instead of ending it. */
export function cancelsItself(run: RunRecord): boolean {
  return run.task.durable === true && (run.state === 'RUNNING' || hasStarted(run) || run.owesUndo === true);
}

/** The id of the run that a durable run creates for `step`. `scope` is the parent's `DurableWork.scope`. */
export function childRunId(scope: string, step: string, taskId: string): string {
  return submittedRunId(taskId, `child-${hashOf(`${scope} ${step}`)}`);
}

export function isChildRunId(runId: string): boolean {
  return /=child-[\da-f]{32}$/.test(runId);
}

/** The id of the run that retries `run` from its failed step. It is derived, so that there is only one such run. */
export function stepRetryId({ executionId, createdMs, task }: RunRecord): string {
  return submittedRunId(task.id, `resumed-${hashOf(`${executionId} ${createdMs}`)}`);
}
