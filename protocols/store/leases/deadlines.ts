import type { Context } from '../../../runtime/actor/context.js';
import type { Lease } from '../store.js';

/** The state needed to track lease deadlines. */
export interface LeaseTimes {
  /**
   * A restart or leader change resumes each lease from its last checkpoint, and so extends the lease by at most
   * `checkpointEveryMs`.
   */
  readonly options: { readonly checkpointEveryMs: number };
  readonly store: { readonly leases: ReadonlyMap<string, Pick<Lease, 'ttlMs' | 'remainingMs'>> };
  /** Each lease's deadline on the monotonic clock. Every lease has a deadline unless its expiry has been proposed. The deadline of a pinned lease is Infinity. */
  readonly deadlines: Map<string, number>;
  /** Leases whose expiry is proposed but not yet committed. Absent in an unreplicated store. */
  readonly ending?: ReadonlyMap<string, unknown>;
  /** When the expiry timer fires, or undefined if it is not set. */
  ringsAtMs: number | undefined;
  /**
   * When the next checkpoint is due. A checkpoint writes the remaining lease TTLs to the log. Undefined if no lease
   * lasts long enough to need one.
   */
  checkpointAtMs: number | undefined;
}

/**
 * The part of the actor context that is needed to track lease deadlines. The timer names `expiry` and `checkpoint` are
 * reserved for this purpose.
 */
export type LeaseClockContext = Pick<
  Context<{ readonly type: 'leases-due' } | { readonly type: 'checkpoint-due' }>,
  'nowMs' | 'wallMs' | 'setTimer' | 'cancelTimer' | 'hasTimer'
>;

/** Leases use the monotonic clock, which cannot be adjusted. */
export function leaseClockMs(context: LeaseClockContext): number {
  return context.nowMs();
}

/** Sets a lease's deadline to `remainingMs` from now. */
export function setDeadline(
  context: LeaseClockContext,
  server: LeaseTimes,
  leaseId: string,
  remainingMs: number,
): void {
  // Round up to an integer so that the timer can match the deadline exactly.
  const deadlineMs = Math.ceil(leaseClockMs(context) + remainingMs);
  server.deadlines.set(leaseId, deadlineMs);
  if (server.ringsAtMs === undefined || deadlineMs < server.ringsAtMs) armTimerAt(context, server, deadlineMs);
  if (server.checkpointAtMs === undefined && remainingMs > server.options.checkpointEveryMs) {
    checkpointAfter(context, server, server.options.checkpointEveryMs / 2);
  }
}

export function forgetDeadline(server: LeaseTimes, leaseId: string): void {
  server.deadlines.delete(leaseId);
}

function armTimerAt(context: LeaseClockContext, server: LeaseTimes, deadlineMs: number): void {
  server.ringsAtMs = deadlineMs;
  context.setTimer('expiry', Math.max(0, deadlineMs - leaseClockMs(context)), { type: 'leases-due' });
}

/** Sets the timer to the earliest deadline. */
export function rearm(context: LeaseClockContext, server: LeaseTimes): void {
  let next: number | undefined;
  for (const deadlineMs of server.deadlines.values()) {
    if (next === undefined || deadlineMs < next) next = deadlineMs;
  }
  server.ringsAtMs = undefined;
  context.cancelTimer('expiry');
  if (next !== undefined && next < Infinity) armTimerAt(context, server, next);
}

export function checkpointAfter(context: LeaseClockContext, server: LeaseTimes, delayMs: number): void {
  const wholeMs = Math.max(1, Math.floor(delayMs));
  server.checkpointAtMs = leaseClockMs(context) + wholeMs;
  context.setTimer('checkpoint', wholeMs, { type: 'checkpoint-due' });
}
