import type { Transaction } from '../../protocols/recipes/client/client.js';
import { cancelsItself } from '../model/durable/durable-run.js';
import type { RunRecord } from '../model/run/records.js';
import type { SchedulerOptions } from '../options.js';
import { cancelInPlace } from './cancellation-hold.js';
import { withEndListed } from './ended-runs.js';
import { markIfUnread, requestCancellation } from './inbox.js';
import type { StoredPlaced } from './places.js';
import { withScheduleResult } from './schedule-results.js';

/**
 * Completes a transaction that stores `after`. If the run has ended, it is listed in the index of finished runs, and
 * among the results of its schedule.
 */
export function listingEnd(after: RunRecord, transaction: Transaction): Transaction {
  return withEndListed(withScheduleResult(transaction, after), after);
}

/**
 * Cancels a run. A running attempt keeps its slot until it has stopped (`cancellation-hold.ts`). Without `force`, a
 * durable run that has started only gets a message.
 */
export function cancelPlaced(
  { options }: { readonly options: SchedulerOptions },
  before: StoredPlaced,
  after: RunRecord,
  { reason = 'cancelled by its schedule', force = false } = {},
): Transaction {
  if (!force && cancelsItself(before.value.execution))
    return requestCancellation(after.executionId, after.finishedMs, reason);
  const move = listingEnd(after, cancelInPlace(before, after, options.abortGraceMs !== undefined));
  return after.task.durable === true ? { ...move, then: [...move.then, markIfUnread(after.executionId)] } : move;
}
