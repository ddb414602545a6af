import { giveBack, startAssigned } from './assignments.js';
import { offerSlots } from './session.js';
import { type AssignedAttempt, type RunnerContext, type RunnerState } from './state.js';
import { hasRoom } from '../../capacity/gate.js';
import { levelOf } from '../../capacity/runs.js';

/*
 * A slot is idle while its next assignment is written, and that write takes longer than a short task does. A worker can
 * therefore accept more attempts than it has slots, and queue the surplus (decision 0024).
 */

/**
 * The prefetch depth is the number of attempts that finish within this time. Attempts that take longer are not counted.
 */
const AHEAD_MS = 100;
/** A prefetched attempt that has not started within this time is returned to the dispatcher. */
export const PREFETCH_WAIT_MS = 500;
const REVIEW_MS = 1_000;

/**
 * Starts prefetched attempts while slots are free. Returns all of them to the dispatcher if the oldest has waited too
 * long or the worker is draining.
 */
export function startPrefetched(context: RunnerContext, state: RunnerState): void {
  const { queue } = state.prefetch;
  for (let first = queue[0]; first !== undefined; first = queue[0]) {
    if (first.phase === 'prefetched') {
      const waitedMs = context.nowMs() - first.startedMs;
      if (waitedMs >= PREFETCH_WAIT_MS || state.isDraining) return giveAllBack(context, state);
      if (waitedMs > 0 && hasLostRoom(state, first)) return giveAllBack(context, state);
      if (state.running >= state.slots) return wakeIn(context, state, PREFETCH_WAIT_MS - waitedMs);
      startAssigned(context, state, first, Math.floor(waitedMs));
    }
    queue.shift();
  }
}

/** Whether the store has filled up since the dispatcher admitted the attempt. */
function hasLostRoom({ store }: RunnerState, { execution }: AssignedAttempt): boolean {
  if (hasRoom(store, 'start') || execution.room?.loan !== undefined) return false;
  const level = levelOf(execution);
  return level !== undefined && !hasRoom(store, level);
}

/** The queue is in order of arrival, so a timer that is already set fires early enough. */
function wakeIn(context: RunnerContext, { prefetch }: RunnerState, delayMs: number): void {
  if (prefetch.isTimerSet) return;
  prefetch.isTimerSet = true;
  context.setTimer('prefetched', Math.ceil(delayMs), { type: 'prefetched-due' });
}

export function prefetchedDue(context: RunnerContext, state: RunnerState): void {
  state.prefetch.isTimerSet = false;
  startPrefetched(context, state);
}

function giveAllBack(context: RunnerContext, state: RunnerState): void {
  // Publish a prefetch depth of 0 first. Otherwise the dispatcher would assign the same attempts here again.
  setDepth(context, state, 0);
  state.prefetch.shortAttempts = 0;
  for (const attempt of state.prefetch.queue.splice(0)) {
    if (attempt.phase === 'prefetched') giveBack(context, state, attempt);
  }
}

/** Called when an executor returns a result. Counts the attempt toward the prefetch depth if it was short. */
export function countIfShort(context: RunnerContext, state: RunnerState, { startedMs }: AssignedAttempt): void {
  const { prefetch } = state;
  if (prefetch.depthMax === 0 || context.nowMs() - startedMs > AHEAD_MS) return;
  if (++prefetch.shortAttempts === 1 && prefetch.depth === 0) reviewLater(context);
}

/**
 * Adjusts the prefetch depth to recent throughput. Publishing a new depth makes in-flight assignments to this worker
 * fail, so small changes are skipped.
 */
export function reviewDepth(context: RunnerContext, state: RunnerState): void {
  const { prefetch } = state;
  const wanted = Math.min(prefetch.depthMax, Math.floor((prefetch.shortAttempts * AHEAD_MS) / REVIEW_MS));
  prefetch.shortAttempts = 0;
  const isLargeStep = wanted >= Math.min(1.5 * prefetch.depth, prefetch.depthMax) || 3 * wanted <= prefetch.depth;
  if (isLargeStep) setDepth(context, state, wanted);
  if (prefetch.depth > 0) reviewLater(context);
}

function reviewLater(context: RunnerContext): void {
  context.setTimer('prefetch-depth', REVIEW_MS, { type: 'review-depth' });
}

function setDepth(context: RunnerContext, state: RunnerState, depth: number): void {
  if (depth === state.prefetch.depth || state.isDraining) return;
  state.prefetch.depth = depth;
  offerSlots(context, state, state.slots);
}
