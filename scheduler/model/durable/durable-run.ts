import type { Execution } from '../execution/records.js';
import { isSnoozing, snoozed } from '../execution/snooze.js';
import { LIMITS } from '../limits.js';
import { shortened } from '../workflow/steps.js';
import type { DurableWork } from './protocol.js';
import { hasStarted } from '../execution/attempt-effect.js';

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

/** Returns undefined unless the run is durable and is waiting for a time, a message or matching code. */
export function waitOf(execution: Execution): Wait | undefined {
  const { snooze, notBeforeMs } = execution;
  if (snooze?.reason === undefined || !isSnoozing(execution)) return undefined;
  const kind = snooze.pauses === undefined ? 'suspended' : 'paused';
  const isEndless = notBeforeMs >= snooze.atMs + LIMITS.delayMs;
  return { kind, reason: snooze.reason, ...(!isEndless && { untilMs: notBeforeMs }) };
}

/** A wait beyond the longest delay ends after that delay, and the function then suspends again. */
export function suspended(execution: Execution, atMs: number, untilMs: number, reason: string): Execution {
  const after = snoozed(execution, atMs, untilMs - atMs);
  return untilMs <= atMs ? after : { ...after, snooze: { ...after.snooze!, reason: shortened(reason) } };
}

/** The delay doubles with each consecutive pause. */
export function paused(execution: Execution, atMs: number, reason: string): Execution {
  const pauses = execution.snooze?.pauses ?? 0;
  const delayMs = Math.min(FIRST_PAUSE_MS << Math.min(pauses, 16), LONGEST_PAUSE_MS);
  const after = suspended(execution, atMs, atMs + delayMs, reason);
  return { ...after, snooze: { ...after.snooze!, pauses: pauses + 1 } };
}

/** Makes a waiting run due. */
export function woken(execution: Execution, atMs: number): Execution {
  const { reason: _reason, ...snooze } = execution.snooze!;
  return { ...execution, notBeforeMs: atMs, snooze };
}

/** Puts a waiting run ahead of other due runs, such as its own children. */
export function urgent(execution: Execution): Execution {
  return { ...execution, snooze: { ...execution.snooze!, isUrgent: true } };
}

/** Notes on a waiting run that no attempt has executed its current journal. */
export function unstarted(execution: Execution): Execution {
  return { ...execution, snooze: { ...execution.snooze!, isUnstarted: true } };
}

/** Whether the running attempt is certainly the first to execute the run's current journal. */
export function isUnstarted({ attempt, snooze }: Execution): boolean {
  return snooze === undefined ? attempt === 1 : snooze.isUnstarted === true && snooze.attempt === attempt;
}

/** Each attempt reports its own last step, so that a circuit breaker counts no step twice. */
export function withoutLastStep(execution: Execution): Execution {
  if (execution.lastStep === undefined) return execution;
  const { lastStep: _counted, ...rest } = execution;
  return rest;
}

/** Requeues an unstarted attempt. A durable run starts any number of times, so this must not add to its history. */
export function requeued(execution: Execution, atMs: number): Execution {
  const after = snoozed(withoutLastStep(execution), atMs, 0);
  if (execution.snooze?.isUrgent === true) return urgent(after);
  return isUnstarted(execution) ? unstarted(after) : after;
}

/** A restored cluster creates a child or a tick again, and its steps must get the same keys. */
export function withStableKeys(execution: Execution): Execution {
  return execution.task.durable === true ? { ...execution, hasStableKeys: true } : execution;
}

/** Usually includes the creation time, because a run with a dedupe key can reuse the id of a deleted run. */
export function scopeOf({ executionId, createdMs, continued = 0, resumes, retryOf, hasStableKeys }: Execution): string {
  if (resumes !== undefined) return resumes.scope;
  return retryOf === undefined && hasStableKeys !== true
    ? `${executionId}.${createdMs.toString(36)}.${continued}`
    : stableScope(executionId, continued);
}

/** A scope that is known before the run exists. A retry needs that to prepare the journals of its children. */
export function stableScope(executionId: string, continued = 0): string {
  return `${executionId}.0.${continued}`;
}

/** The id of the run that a scope belongs to. */
export function runIdOfScope(scope: string): string {
  return scope.split('.').slice(0, -2).join('.');
}

export function durableWorkOf(execution: Execution, startedMs: number): DurableWork {
  const { attempt, snooze, resumes, retryOf, task, room } = execution;
  // A borrower must read its empty journal, because the reply says how little room it has.
  const isFirstStart = attempt === 1 && snooze === undefined && (resumes ?? retryOf ?? room?.loan) === undefined;
  const { orderKey } = task;
  return {
    scope: scopeOf(execution),
    isFirstStart,
    startedMs,
    ...(orderKey !== undefined && { orderKey }),
    ...(resumes !== undefined && { compensates: runIdOfScope(resumes.scope) }),
  };
}

/** The steps of a durable function have their own timeouts. Only the deadline of a workflow limits its attempt. */
export function attemptTimeoutMs({ task, deadlineMs }: Execution): number {
  return task.durable === true && deadlineMs === undefined ? LIMITS.timeoutMs : task.timeoutMs;
}

/** Whether cancelling the run sends it a message, so that it can compensate, instead of ending it. */
export function cancelsItself(execution: Execution): boolean {
  return execution.task.durable === true && (execution.state === 'RUNNING' || hasStarted(execution));
}
