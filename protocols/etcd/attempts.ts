import { assert, required } from '../../runtime/assert.js';
import type { StoreRequest } from '../lease/index.js';
import type { StoreCommand } from '../store/index.js';
import { cancellation, markedTransaction } from './markers.js';
import { recoveryReads } from './result-recovery.js';
import { ATTEMPT } from './routing.js';
import type { Change, ChangeContext, Changes } from './state.js';

/**
 * Sends the next etcd request for a write. The request executes the write, cancels it, or reads back its lost results.
 */
export function attempt(context: ChangeContext, changes: Changes, change: Change): void {
  const id = `${ATTEMPT}${changes.name} ${++changes.counter}`;
  const marksAll = change.sent > 0;
  changes.attempts.set(id, { requestId: change.command.requestId, kind: change.next, marksAll });
  change.attemptIds.push(id);
  context.send(changes.params.server, messageOf(change, id, marksAll));
  if (change.next === 'carry-out') change.open += 1;
  change.sent += 1;
  // Round to an integer, so that the retry timer can fire at exactly this time.
  change.nextSendMs = Math.ceil(context.nowMs() + change.retryAfterMs);
  change.retryAfterMs = Math.min(change.retryAfterMs * 2, changes.params.options.retryAtMostMs);
  armTimerAt(context, changes, change.nextSendMs);
}

function messageOf(change: Change, id: string, marksAll: boolean): StoreRequest {
  if (change.next === 'recall') return { type: 'store-read', readId: id, operations: recoveryReadsOf(change) };
  return { type: 'store-execute', command: commandOf(change, id, marksAll) };
}

function commandOf({ command, slot, drawnLeaseId, next }: Change, requestId: string, marksAll: boolean): StoreCommand {
  if (slot !== undefined && next === 'call-off') {
    return { kind: 'txn', requestId, ...cancellation(command.requestId, slot) };
  }
  if (command.kind === 'txn') {
    assert(slot !== undefined, 'a transaction must have a marker slot');
    return { kind: 'txn', requestId, ...markedTransaction(command, slot, marksAll) };
  }
  if (command.kind === 'lease-grant' && drawnLeaseId !== '') return { ...command, requestId, leaseId: drawnLeaseId };
  return { ...command, requestId };
}

function recoveryReadsOf({ command, happened }: Change): NonNullable<ReturnType<typeof recoveryReads>> {
  assert(
    command.kind === 'txn' && happened !== undefined,
    'only a committed transaction can have its results recovered',
  );
  return required(recoveryReads(command[happened.branch], happened.revision), 'a way to recover the results');
}

/** Retries the writes whose backoff has elapsed. Cancels any write that the client has stopped retrying. */
export function attemptsDue(context: ChangeContext, changes: Changes): void {
  changes.ringsAtMs = undefined;
  const nowMs = context.nowMs();
  for (const change of [...changes.underWay.values()]) {
    if (nowMs < change.nextSendMs) {
      armTimerAt(context, changes, change.nextSendMs);
      continue;
    }
    const isAbandoned = nowMs - change.askedMs > changes.params.options.forgottenAfterMs;
    if (isAbandoned && change.slot === undefined) {
      endChange(changes, change);
      continue;
    }
    if (isAbandoned && change.next === 'carry-out') change.next = 'call-off';
    attempt(context, changes, change);
  }
}

/** Removes a write and frees its marker key for reuse. Late responses for the write are ignored. */
export function endChange(changes: Changes, change: Change): void {
  changes.underWay.delete(change.command.requestId);
  forgetAttempts(changes, change);
  if (change.slot !== undefined) changes.freeSlots.push(change.slot);
}

/**
 * Stops tracking the etcd requests that were sent for a write. Call this after the write's marker key has changed. Each
 * of those requests is conditional on the key's old revision, so any that are still in flight will fail.
 */
export function forgetAttempts(changes: Changes, change: Change): void {
  for (const id of change.attemptIds) changes.attempts.delete(id);
  change.attemptIds.length = 0;
  change.open = 0;
}

function armTimerAt(context: ChangeContext, changes: Changes, atMs: number): void {
  if (changes.ringsAtMs !== undefined && changes.ringsAtMs <= atMs) return;
  changes.ringsAtMs = atMs;
  context.setTimer('attempt', Math.max(0, atMs - context.nowMs()), { type: 'attempt-due' });
}
