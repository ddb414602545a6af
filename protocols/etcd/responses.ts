import { assert } from '../../runtime/assert.js';
import type { OperationResult } from '../coordinator/index.js';
import type { Outcome, Transaction } from '../store/index.js';
import { attempt, endChange, forgetAttempts } from './attempts.js';
import { isMarked, interpretMarker, unmarkedOutcome } from './markers.js';
import type { EtcdObservation } from './observations.js';
import { cacheOutcome } from './outcomes.js';
import { recoveryReads, recoveredResults } from './result-recovery.js';
import type { Attempt, Change, ChangeContext, Changes } from './state.js';

type Done = Extract<Outcome, { kind: 'txn-done' }>;
type Failed = Extract<Outcome, { kind: 'failed' }>;

function observe(context: ChangeContext, observation: EtcdObservation): void {
  context.observe(observation);
}

/** Handles etcd's response to one attempt of a write. Ignores the response if the write has already finished. */
export function handleAttemptOutcome(
  context: ChangeContext,
  changes: Changes,
  attemptId: string,
  outcome: Outcome,
): void {
  const tried = changes.attempts.get(attemptId);
  changes.attempts.delete(attemptId);
  const change = tried === undefined ? undefined : changes.underWay.get(tried.requestId);
  if (tried === undefined || change === undefined) return;
  const isUnknown = outcome.kind === 'failed' && outcome.error === 'unknown';
  if (tried.kind === 'carry-out' && !isUnknown) change.open -= 1;
  if (outcome.kind === 'failed' && (isUnknown || outcome.error === 'unavailable')) return;
  if (change.command.kind !== 'txn')
    return finishChange(context, changes, change, resolveRetriedOutcome(change, outcome));
  if (outcome.kind === 'failed') {
    // A failed cancellation needs no handling here, because the retry timer sends it again.
    if (tried.kind === 'carry-out' && change.next === 'carry-out') handleRejection(context, changes, change, outcome);
    return;
  }
  assert(outcome.kind === 'txn-done', 'a transaction must get a transaction result');
  if (outcome.succeeded) handleCommitted(context, changes, change, tried, outcome);
  else readMarker(context, changes, change, outcome);
}

/**
 * Turns an error into a success if an earlier copy of the same request may have caused the error. For example, the
 * earlier copy may already have granted the lease, revoked the lease or compacted the history.
 */
function resolveRetriedOutcome({ command, open, drawnLeaseId }: Change, outcome: Outcome): Outcome {
  if (outcome.kind !== 'failed' || open === 0) return outcome;
  switch (command.kind) {
    case 'lease-revoke':
      return outcome.error === 'lease-not-found' ? { kind: 'lease-ended', leaseId: command.leaseId } : outcome;
    case 'compact':
      return outcome.error === 'compacted' ? { kind: 'compacted', revision: command.revision } : outcome;
    case 'lease-grant':
      if (outcome.error !== 'lease-exists') return outcome;
      return drawnLeaseId === ''
        ? {
            ...outcome,
            error: 'unknown',
            detail: `${outcome.detail}; an earlier attempt of this request may have created it`,
          }
        : { kind: 'lease-granted', leaseId: drawnLeaseId, ttlMs: command.ttlMs };
    case 'txn':
      return outcome;
  }
}

/**
 * Handles a transaction that etcd rejected. If an earlier attempt got no response, that attempt could still commit. In
 * that case, the error is reported only after the transaction has been cancelled through its marker key.
 */
function handleRejection(context: ChangeContext, changes: Changes, change: Change, refusal: Failed): void {
  if (change.open === 0) return finishChange(context, changes, change, refusal);
  change.refusal ??= refusal;
  change.next = 'call-off';
  attempt(context, changes, change);
}

function handleCommitted(
  context: ChangeContext,
  changes: Changes,
  change: Change,
  { kind, marksAll }: Attempt,
  outcome: Done,
): void {
  const { command, slot } = change;
  assert(command.kind === 'txn' && slot !== undefined, 'a transaction must have a marker slot');
  if (kind === 'call-off') {
    slot.modRevision = outcome.revision;
    forgetAttempts(changes, change);
    return handleCancelled(context, changes, change);
  }
  const done = unmarkedOutcome(command, outcome);
  assert(done !== undefined, 'the first result of the outer transaction must be the inner transaction');
  if (isMarked(done.succeeded ? command.then : command.else, marksAll)) {
    slot.modRevision = outcome.revision;
    finishChange(context, changes, change, done);
  } else if (change.open === 0) finishChange(context, changes, change, done);
  // The transaction took a read-only branch, so it did not change the marker key. An earlier attempt without a response
  // could therefore still commit. To rule that out, resend the transaction and make it write the marker key.
  else if (change.next === 'carry-out') attempt(context, changes, change);
}

/**
 * Handles a failed comparison on the marker key. The key was changed either by a copy of this request or by another
 * request.
 */
function readMarker(context: ChangeContext, changes: Changes, change: Change, outcome: Done): void {
  const { command, slot } = change;
  assert(command.kind === 'txn' && slot !== undefined, 'a transaction must have a marker slot');
  const verdict = interpretMarker(command.requestId, outcome.results);
  slot.modRevision = verdict.modRevision;
  forgetAttempts(changes, change);
  if (verdict.kind === 'marked' && verdict.branch !== 'none') {
    change.happened = { branch: verdict.branch, revision: verdict.modRevision };
    observe(context, { type: 'change-recognised', requestId: command.requestId, revision: verdict.modRevision });
    return recoverResults(context, changes, change, command);
  }
  if (change.next === 'call-off' || verdict.kind === 'marked') return handleCancelled(context, changes, change);
  attempt(context, changes, change);
}

function recoverResults(context: ChangeContext, changes: Changes, change: Change, command: Transaction): void {
  const { branch, revision } = change.happened ?? { branch: 'then', revision: 0 };
  const reads = recoveryReads(command[branch], revision);
  if (reads === undefined || reads.length === 0) {
    return finishRecovery(context, changes, change, reads && recoveredResults(command[branch], []));
  }
  change.next = 'recall';
  attempt(context, changes, change);
}

/**
 * Handles the response to a recovery read. That read rebuilds a transaction's results after the original response was
 * lost.
 */
export function handleRecoveryRead(
  context: ChangeContext,
  changes: Changes,
  attemptId: string,
  answers: readonly OperationResult[] | undefined,
): void {
  const change = changes.underWay.get(changes.attempts.get(attemptId)?.requestId ?? '');
  if (change?.command.kind !== 'txn' || change.happened === undefined) return;
  const operations = change.command[change.happened.branch];
  finishRecovery(context, changes, change, answers && recoveredResults(operations, answers));
}

function finishRecovery(
  context: ChangeContext,
  changes: Changes,
  change: Change,
  results: readonly OperationResult[] | undefined,
): void {
  const { branch, revision } = change.happened ?? { branch: 'then', revision: 0 };
  const detail = `the transaction took effect at revision ${revision}, but its response was lost and its results cannot be recovered`;
  finishChange(
    context,
    changes,
    change,
    results === undefined
      ? { kind: 'failed', error: 'unknown', detail }
      : { kind: 'txn-done', succeeded: branch === 'then', revision, results },
  );
}

/**
 * Handles a write that has not taken effect and can no longer do so. Starts the write again if the client is still
 * retrying it.
 */
function handleCancelled(context: ChangeContext, changes: Changes, change: Change): void {
  observe(context, { type: 'change-called-off', requestId: change.command.requestId });
  if (change.refusal !== undefined) return finishChange(context, changes, change, change.refusal);
  const { forgottenAfterMs, retryAfterMs } = changes.params.options;
  if (context.nowMs() - change.askedMs > forgottenAfterMs) return endChange(changes, change);
  change.next = 'carry-out';
  change.retryAfterMs = retryAfterMs;
  attempt(context, changes, change);
}

function finishChange(context: ChangeContext, changes: Changes, change: Change, outcome: Outcome): void {
  const { requestId } = change.command;
  endChange(changes, change);
  cacheOutcome(changes, requestId, outcome, changes.params.options.outcomesKept);
  context.send(change.asker, { type: 'store-executed', requestId, outcome, ...changes.size });
}
