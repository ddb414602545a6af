import { reclaimAbandoned } from './assign/reclaim.js';
import { isReady } from './base-state.js';
import { closeIdleBreakers, nextIdleBreakerMs } from './breakers/stored-breakers.js';
import { renewCounts } from './limits/counts.js';
import { expireRates } from './limits/stored-rates.js';
import type { DispatcherContext } from './messages.js';
import { checkForClockCorrection } from './queues/clock-correction.js';
import { expireReservations } from './reservation/dispatcher-side.js';
import { nextRevocationMs } from './reservation/fence.js';
import { renewReservations } from './reservation/state.js';
import type { LeaderState } from './state.js';
import { repeatProbes } from './workers/liveness.js';
import { reportMissingHandlers } from './workers/roster.js';

/*
 * The leader checks for timeouts and dead workers every `reapEveryMs`. If it may sleep, it checks that long after each
 * event, and then only when a check has something to do.
 */

export const CHECK_TIMER = 'take-back';
export const LATE_CHECK_TIMER = 'late-check';

export function checkSoon(context: DispatcherContext, { options }: LeaderState): void {
  if (!context.hasTimer(CHECK_TIMER)) context.setTimer(CHECK_TIMER, options.reapEveryMs, { type: 'take-back-now' });
}

export function runPeriodicChecks(context: DispatcherContext, state: LeaderState): void {
  if (state.store.maySleep !== true) checkSoon(context, state);
  if (isReady(state)) {
    expireReservations(context, state);
    reclaimAbandoned(context, state);
  }
  repeatProbes(context, state);
  reportMissingHandlers(context, state.leadership.roster);
  expireRates(context, state);
  closeIdleBreakers(context, state);
  checkForClockCorrection(context, state);
  // The entries of these maps change constantly, which leaves garbage in V8's old generation. Replacing the maps with
  // copies avoids that. See `runtime/collections/short-lived-map.ts`.
  renewReservations(state.leadership.reservations);
  renewCounts(state.leadership.counts);
}

/** Call after the checks if the dispatcher may sleep. Sets a timer for the next check that has something to do. */
export function sleepUntilNextCheck(context: DispatcherContext, state: LeaderState): void {
  if (isWaiting(state)) return checkSoon(context, state);
  const { roster, clockCheck } = state.leadership;
  const atMs = Math.min(
    nextRevocationMs(state),
    nextIdleBreakerMs(context, state),
    clockCheck.isOwed ? clockCheck.nextMs : Infinity,
    ...roster.missingHandlers.values(),
  );
  if (atMs === Infinity) return context.cancelTimer(LATE_CHECK_TIMER);
  const delayMs = Math.max(state.options.reapEveryMs, atMs - context.nowMs());
  context.setTimer(LATE_CHECK_TIMER, delayMs, { type: 'take-back-now' });
}

/** Whether something is in progress that only a periodic check can time out or retry. */
function isWaiting(state: LeaderState): boolean {
  const { reservations, reclaims, liveness } = state.leadership;
  if (!isReady(state) || reservations.slots.size + reservations.limited.size + reclaims.abandoned.size > 0) return true;
  return [...liveness.contacts.values()].some(({ probe }) => probe !== null);
}
