import { assert } from '../../../runtime/assert.js';
import { LIMITS } from '../limits.js';
import type { RunRecord } from './records.js';

/*
 * A snooze lets a handler postpone its run without using up an attempt. The run restarts later with the same attempt
 * number and a higher fencing token. Snoozes are not added to the history, so there is no limit on their number.
 */

/** Puts a running attempt back to PENDING, to run again in `delayMs`. */
export function snoozed(run: RunRecord, atMs: number, delayMs: number): RunRecord {
  const { executionId, state, attempt, versions, snooze } = run;
  assert(state === 'RUNNING', `${executionId} cannot snooze while it is ${state}`);
  return {
    ...run,
    state: 'PENDING',
    attempt: attempt - 1,
    claim: null,
    notBeforeMs: atMs + Math.min(Math.max(0, Math.ceil(delayMs)), LIMITS.delayMs),
    snooze: { count: (snooze?.count ?? 0) + 1, attempt, atMs },
    ...(versions !== undefined && { versions: versions.slice(0, attempt - 1) }),
  };
}

export function isSnoozing({ state, attempt, snooze }: RunRecord): boolean {
  return state === 'PENDING' && snooze?.attempt === attempt + 1;
}

/** Adds the snooze count to an event. Together with the attempt number, it identifies one start of a run. */
export function withSnoozes<Fields extends object>(fields: Fields, { snooze }: RunRecord): Fields {
  return snooze === undefined ? fields : { ...fields, snoozes: snooze.count };
}
