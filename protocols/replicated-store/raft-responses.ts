import { afterKeepAlive, type KeepAliveReplies } from './keep-alive.js';
import type { Lessor, LessorContext, LessorContinuation } from './lessor.js';
import { expiryFailed, finishCheckpoint, replaceTimedOutCheckpoint, promote, promotionFailed } from './lease-clock.js';

// These functions handle Raft's responses to the lease manager (lessor). The lessor runs inside a host actor. The host
// handles responses to its own requests and passes all others here.

export function lessorProposed(
  context: LessorContext,
  lessor: Lessor,
  continuation: LessorContinuation,
  holder: KeepAliveReplies,
): void {
  if (continuation.for === 'keep-alive') afterKeepAlive(context, lessor, continuation, true, holder);
  else if (continuation.for === 'note') finishCheckpoint(lessor, continuation.leaseIds, continuation.term);
}

/** Handles a read that confirmed this node's leadership. */
export function lessorConfirmed(
  context: LessorContext,
  lessor: Lessor,
  continuation: LessorContinuation,
  holder: KeepAliveReplies,
): void {
  if (continuation.for === 'keep-alive') afterKeepAlive(context, lessor, continuation, false, holder);
  else if (continuation.for === 'promotion') promote(context, lessor, continuation.term);
}

/** Handles a failed request. It may still take effect if the error is `unknown` or `unanswered` (a timeout). */
export function lessorFailed(
  context: LessorContext,
  lessor: Lessor,
  continuation: LessorContinuation,
  error: string,
  holder: KeepAliveReplies,
): void {
  switch (continuation.for) {
    case 'keep-alive':
      return holder.elsewhere(context, lessor, continuation);
    case 'compaction':
      return;
    case 'promotion':
      return promotionFailed(context, lessor, continuation.term);
    case 'expiry':
      return expiryFailed(context, lessor, continuation.leaseId, continuation.term);
    case 'note':
      if (error === 'unanswered') return replaceTimedOutCheckpoint(context, lessor, continuation);
      // If the outcome is unknown, keep treating the checkpoint as in flight, since it may be applied at any time.
      return error === 'unknown' ? undefined : finishCheckpoint(lessor, continuation.leaseIds, continuation.term);
  }
}
