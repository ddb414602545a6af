import { assert } from '../../../runtime/assert.js';
import type { Context } from '../../../runtime/actor/context.js';
import {
  awaitNextCheckpoint,
  dueLeases,
  isCheckpointDue,
  rearm,
  rearmCheckpoint,
  setDeadline,
  timesLeft,
  timesToNote,
} from '../../store/index.js';
import type { StoreObservation } from '../../../runtime/observations/lease.js';
import { checkpoint, execute } from './commands.js';
import type { ServerMessage } from './server-messages.js';
import type { LeaseServer } from './state.js';

type ServerContext = Context<ServerMessage>;

/**
 * After a restart, sets each lease's deadline from the remaining TTL that was last written to the log. Time since that
 * checkpoint, including downtime, is not counted, so a lease may expire late but never early.
 */
export function restartDeadlines(context: ServerContext, server: LeaseServer): void {
  for (const [leaseId, lease] of server.store.leases) setDeadline(context, server, leaseId, lease.remainingMs);
  const leases = timesLeft(context, server).map(({ leaseId, leftMs }) => ({ leaseId, remainingMs: leftMs }));
  observe(context, { type: 'lease-times-restored', leases, atMs: context.nowMs() });
}

/**
 * Expires overdue leases, and writes remaining TTLs to the log if a checkpoint is due. Call this before every request,
 * so that clients never see an expired lease if the timer is late.
 */
export function processDueLeases(context: ServerContext, server: LeaseServer): void {
  checkpointDue(context, server);
  expireDue(context, server);
}

function expireDue(context: ServerContext, server: LeaseServer): void {
  const due = dueLeases(context, server);
  if (due === undefined) return;
  for (const leaseId of due) execute(context, server, { kind: 'lease-expire', leaseId });
  rearm(context, server);
}

/** Handles the timer for the earliest lease deadline. Re-arms the timer if it fired early or the lease was renewed. */
export function onDeadlineTimer(context: ServerContext, server: LeaseServer): void {
  processDueLeases(context, server);
  rearm(context, server);
}

export function onCheckpointTimer(context: ServerContext, server: LeaseServer): void {
  processDueLeases(context, server);
  rearmCheckpoint(context, server);
}

/**
 * Writes remaining lease TTLs to the log every `checkpointEveryMs / 2`. A lease is skipped unless its TTL has dropped
 * by at least that much since its last checkpoint.
 */
function checkpointDue(context: ServerContext, server: LeaseServer): void {
  if (!isCheckpointDue(context, server)) return;
  const halfMs = server.options.checkpointEveryMs / 2;
  checkpointTimesLeft(context, server, halfMs);
  awaitNextCheckpoint(context, server);
}

/** Checkpoints each lease whose remaining TTL has dropped by at least `leastMs` since its last checkpoint. */
export function checkpointTimesLeft(context: ServerContext, server: LeaseServer, leastMs: number): void {
  for (const leases of timesToNote(context, server, leastMs)) checkpoint(context, server, leases);
}

/** Resets a lease to its full TTL. Returns false if it does not exist. */
export function keepAlive(context: ServerContext, server: LeaseServer, leaseId: string): boolean {
  const lease = server.store.leases.get(leaseId);
  if (lease === undefined) return false;
  assert(server.deadlines.has(leaseId), 'a live lease must have a deadline');
  setDeadline(context, server, leaseId, lease.ttlMs);
  observe(context, { type: 'lease-kept', leaseId, ttlMs: lease.ttlMs, atMs: context.nowMs() });
  // The TTL last written to the log is less than the full TTL. Log the full TTL, or a restart would shorten the renewed
  // lease.
  if (lease.remainingMs < lease.ttlMs) checkpoint(context, server, [{ leaseId, remainingMs: lease.ttlMs }]);
  return true;
}

function observe(context: ServerContext, observation: StoreObservation): void {
  context.observe(observation);
}
