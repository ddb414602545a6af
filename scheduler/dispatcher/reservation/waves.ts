import type { EndedAttempt } from './protocol.js';

/*
 * Batches slot grants for very short tasks. Granting each slot as soon as it is free leads to many small transactions,
 * and each costs every replica a disk write. Short tasks that start together also end almost together, so the
 * dispatcher holds the first freed slots for a few milliseconds and then grants them all at once. Such a batch is
 * called a wave.
 */

/** A group of slots that are granted together. Times are monotonic. */
export interface Wave {
  /** When each outstanding slot was granted, by run id, oldest first. */
  outstanding: Map<string, number>;
  /** Until this time, free slots are not granted, so that more can accumulate. 0 if the dispatcher is not waiting. */
  untilMs: number;
}

/** A task counts as short if it occupies its slot for at least this many times its actual run time. */
const SHORT_TASK_FACTOR = 4;
/** The dispatcher stops collecting slots once free slots outnumber busy slots by this factor. */
const FREE_PER_AWAITED = 5;
/**
 * The dispatcher collects free slots for at most this long. It waits less if the first slot was busy for a shorter
 * time.
 */
const GATHER_MS = 20;
/** If a slot has been busy for longer than this, the dispatcher does not wait for it. */
const OUTSTANDING_MAX_MS = 100;

/** Records that these runs were granted slots, which ends the wait for more free slots. */
export function noteGranted(wave: Wave, runIds: readonly string[], nowMs: number): void {
  wave.untilMs = 0;
  forgetGrantedBefore(wave.outstanding, nowMs - OUTSTANDING_MAX_MS);
  for (const runId of runIds) wave.outstanding.set(runId, nowMs);
}

/** Records that the slots of these attempts are free again. The longest attempt took `workMs`. */
export function noteReturned(
  { wave, waiting }: { readonly wave: Wave; readonly waiting: readonly unknown[] },
  attempts: readonly EndedAttempt[],
  workMs: number,
  nowMs: number,
): void {
  let roundTripMs = Infinity;
  for (const { executionId } of attempts) {
    roundTripMs = Math.min(roundTripMs, nowMs - (wave.outstanding.get(executionId) ?? -Infinity));
    wave.outstanding.delete(executionId);
  }
  if (
    wave.untilMs > 0 ||
    waiting.length === 0 ||
    roundTripMs > OUTSTANDING_MAX_MS ||
    workMs * SHORT_TASK_FACTOR > roundTripMs
  )
    return;
  // A slot that was granted much earlier is busy with a long task, so do not wait for it.
  forgetGrantedBefore(wave.outstanding, nowMs - 2 * roundTripMs);
  wave.untilMs = nowMs + Math.min(roundTripMs, GATHER_MS);
}

function forgetGrantedBefore(outstanding: Map<string, number>, sinceMs: number): void {
  for (const [runId, grantedMs] of outstanding) {
    if (grantedMs >= sinceMs) return;
    outstanding.delete(runId);
  }
}

/** Whether to wait for more slots, given that `free` slots are too few for all waiting requests. */
export function isGathering(wave: Wave, free: number, nowMs: number): boolean {
  return nowMs < wave.untilMs && free < FREE_PER_AWAITED * wave.outstanding.size;
}
