import type { Transaction } from '../../protocols/recipes/client/client.js';
import { OLDEST_VERSION } from '../model/cluster-versions.js';
import { cancelsItself } from '../model/durable/durable-run.js';
import type { RunRecord } from '../model/run/records.js';
import type { SchedulerOptions } from '../options.js';
import { cancelInPlace, markStopping } from './cancellation-hold.js';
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

type Canceller = { readonly options: SchedulerOptions; readonly clusterVersion?: number };

/** Whether the planner can see that a cancelled attempt has not stopped. An older member would never delete the marker. */
export function marksStopping({ options, clusterVersion = OLDEST_VERSION }: Canceller): boolean {
  return options.abortGraceMs !== undefined && clusterVersion > OLDEST_VERSION;
}

/**
 * Cancels a run. A running attempt keeps its slot until it has stopped (`cancellation-hold.ts`). Without `force`, a
 * durable run that has started only gets a message.
 */
export function cancelPlaced(
  state: Canceller,
  before: StoredPlaced,
  after: RunRecord,
  { reason = 'cancelled by its schedule', force = false } = {},
): Transaction {
  if (!force && cancelsItself(before.value.execution))
    return requestCancellation(after.executionId, after.finishedMs, reason);
  const move = listingEnd(after, cancelInPlace(before, after, state.options.abortGraceMs !== undefined, force));
  const unread = after.task.durable === true ? [markIfUnread(after.executionId)] : [];
  const stopping = marksStopping(state) ? markStopping(before.value.execution) : [];
  return { ...move, then: [...move.then, ...unread, ...stopping] };
}
