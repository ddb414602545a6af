import type { ReplyTo } from '../../../runtime/actor/context.js';
import {
  doubtAbout,
  LATE_REQUEST,
  mayHaveApplied,
  recordRefusal,
  type CoordinatorAnswer,
  type CoordinatorError,
} from '../../coordinator/index.js';
import { isExhausted, type Outcome } from '../../store/index.js';
import type { Continuation, CoordinatorState, CoordinatorTurn } from './state.js';

export function continuationOfResponse({ context }: CoordinatorTurn): Continuation | undefined {
  return (context.answerTag as Continuation | null) ?? undefined;
}

export function answerClient({ context }: CoordinatorTurn, replyTo: ReplyTo, answer: CoordinatorAnswer): void {
  context.answer(replyTo, answer);
}

export function failClient(
  turn: CoordinatorTurn,
  replyTo: ReplyTo,
  requestId: string,
  error: CoordinatorError,
  detail: string,
): void {
  answerClient(turn, replyTo, { type: 'failed', requestId, error, detail });
}

/** Raft's refusal of a late attempt says nothing about the earlier attempts. */
export function failTransaction(
  turn: CoordinatorTurn,
  replyTo: ReplyTo,
  requestId: string,
  error: CoordinatorError,
  detail: string,
): void {
  const { context, state } = turn;
  if (error !== 'unknown') recordRefusal(state.sent, requestId);
  const isInDoubt = detail === LATE_REQUEST && mayHaveApplied(context, state.sent, requestId);
  if (isInDoubt) answerClient(turn, replyTo, doubtAbout(context, state.sent, requestId));
  else failClient(turn, replyTo, requestId, error, detail);
}

/** Converts a command's outcome to the reply for its client. */
export function answerOf(requestId: string, outcome: Outcome, { usage }: CoordinatorState): CoordinatorAnswer {
  switch (outcome.kind) {
    case 'txn-done': {
      const { succeeded, revision, results } = outcome;
      return {
        type: 'txn-done',
        requestId,
        succeeded,
        revision,
        results,
        ...(isExhausted(usage) && { isFull: true }),
        usage,
      };
    }
    case 'lease-granted':
      return { type: 'lease-granted', requestId, leaseId: outcome.leaseId, ttlMs: outcome.ttlMs };
    case 'lease-ended':
      return { type: 'lease-revoked', leaseId: outcome.leaseId };
    case 'compacted':
      return { type: 'failed', requestId, error: 'invalid', detail: 'clients cannot request compaction' };
    case 'failed':
      return { type: 'failed', requestId, error: outcome.error, detail: outcome.detail };
  }
}
