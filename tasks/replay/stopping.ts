import type { Stopped } from '../../service/journal/records.js';
import type { Deliveries } from './deliveries.js';
import { failureReason, limitReason, staleFailureReason } from './reasons.js';
import type { ReplayedFunction } from './replayed-function.js';

export type Stop = Pick<Stopped, 'cause' | 'reason'>;

/** The error message of the steps that a stop aborts. */
export const STOP_MESSAGES = {
  finished: 'the run has finished',
  failed: 'the run has failed',
  cancelled: 'the run was cancelled',
};

interface RunStatus {
  readonly cancelReason: string | undefined;
  readonly hasOpenOperations: boolean;
  readonly owesCompensations: boolean;
}

/**
 * Decides whether a run must write a `stopped` record now, after which its function is never resumed.
 *
 * A run stops if it has to end before its function does, as after a cancellation. If the function has ended, the run
 * needs the record only if there is work to abort or compensate, or something that a retry must know. For example, a
 * function that returns the winner of a race stops with `finished`, so that the loser is aborted.
 */
export function stopOf(durable: ReplayedFunction, deliveries: Deliveries, status: RunStatus): Stop | undefined {
  const { end, exceededLimit } = durable;
  const { retried, recordedFailure } = deliveries;
  if (end === undefined) {
    if (status.cancelReason !== undefined) return { cause: 'cancelled', reason: status.cancelReason };
    return exceededLimit === undefined ? undefined : { cause: 'failed', reason: limitReason(exceededLimit) };
  }
  if (end.type !== 'threw') return status.hasOpenOperations ? { cause: 'finished', reason: '' } : undefined;
  if (recordedFailure !== undefined && !durable.isNewFailure(end.error))
    return { cause: 'failed', reason: staleFailureReason(end.error, recordedFailure) };
  const hasWorkLeft = status.hasOpenOperations || status.owesCompensations;
  const concernsRetry = retried !== undefined || durable.handledTurns !== undefined;
  return hasWorkLeft || concernsRetry ? { cause: 'failed', reason: failureReason(end.error) } : undefined;
}
