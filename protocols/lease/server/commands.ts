import { assert } from '../../../runtime/assert.js';
import type { Context } from '../../../runtime/actor/context.js';
import { isLate, LATE_REQUEST, positionIn } from '../../coordinator/index.js';
import {
  applyCommand,
  checkpointLeases,
  findCommandFault,
  forgetDeadline,
  plainSizeBytes,
  repeatedOutcome,
  setDeadline,
  unnumberedWindow,
  type LeaseCheckpoint,
  type Outcome,
  type StoreCommand,
  type StoreEntry,
} from '../../store/index.js';
import type { StoreObservation } from '../../../runtime/observations/lease.js';
import { observeApplied, observeCheckpoint } from './observing.js';
import type { ServerMessage } from './server-messages.js';
import { publish, publishAll } from './sessions.js';
import type { LeaseServer } from './state.js';
import { loggedForm } from './stored.js';

/**
 * Logs and applies a command. The caller can send the outcome immediately, because the runtime holds back all outgoing
 * messages and observations until the log entry is durable (output commit).
 */
export function execute(
  context: Context<ServerMessage>,
  server: LeaseServer,
  command: StoreCommand,
  after?: number,
): Outcome {
  const requestId = 'requestId' in command ? command.requestId : '';
  const first = repeatedOutcome(server.store, requestId);
  if (first !== undefined) {
    observe(context, { type: 'request-repeated', requestId });
    return first;
  }
  const problem = findCommandFault(command, server.store.limits);
  if (problem !== undefined) return { kind: 'failed', error: 'invalid', detail: problem };
  const forgottenUpTo = context.storage.lastIndex() - unnumberedWindow(server.store);
  if (isLate(after ?? positionIn(requestId), forgottenUpTo))
    return { kind: 'failed', error: 'unavailable', detail: LATE_REQUEST };
  append(context, server, command);
  // A watch whose keys have not changed still points at an old revision, and would fail as `compacted`. Move all
  // watches up to the current revision before compacting.
  if (command.kind === 'compact') publishAll(context, server);
  const applied = applyCommand(server.store, command);
  assert(!applied.repeated, 'a duplicate must be detected before it is logged');
  updateDeadlines(context, server, command, applied.outcome);
  observeApplied(context, { command, applied }, false);
  if (applied.events.length > 0) publish(context, server, applied.events);
  return applied.outcome;
}

/** Writes the remaining TTLs of leases to the log. */
export function checkpoint(
  context: Context<ServerMessage>,
  server: LeaseServer,
  leases: LeaseCheckpoint['leases'],
): void {
  const command: LeaseCheckpoint = { kind: 'lease-checkpoint', leases };
  append(context, server, command);
  checkpointLeases(server.store, command);
  observeCheckpoint(context, command, false);
}

function append(context: Context<ServerMessage>, server: LeaseServer, entry: StoreEntry): void {
  const logged = loggedForm(entry);
  context.storage.append(logged);
  server.loggedBytes += plainSizeBytes(logged);
  server.lastLsn = context.storage.pendingLsn();
  server.logged += 1;
}

function observe(context: Context<ServerMessage>, observation: StoreObservation): void {
  context.observe(observation);
}

/** Emits `store-opened`, followed by observations for the entries replayed after the snapshot. */
export function observeOpening(context: Context<ServerMessage>, server: LeaseServer): void {
  const { store, replayed } = server;
  const atMs = context.nowMs();
  const leases = [...store.leases.keys()];
  const { checkpointEveryMs } = server.options;
  observe(context, {
    type: 'store-opened',
    revision: store.revision,
    leases,
    replayed: replayed.length,
    checkpointEveryMs,
    atMs,
  });
  for (const one of replayed.splice(0)) {
    if (one.command.kind === 'lease-checkpoint') observeCheckpoint(context, one.command, true);
    else if ('applied' in one) observeApplied(context, one, true);
  }
}

function updateDeadlines(
  context: Context<ServerMessage>,
  server: LeaseServer,
  command: StoreCommand,
  outcome: Outcome,
): void {
  if (outcome.kind === 'lease-granted') {
    setDeadline(context, server, outcome.leaseId, outcome.ttlMs);
  } else if (outcome.kind === 'lease-ended') {
    assert(
      command.kind === 'lease-revoke' || command.kind === 'lease-expire',
      'only lease-revoke and lease-expire can end a lease',
    );
    forgetDeadline(server, outcome.leaseId);
  }
}
