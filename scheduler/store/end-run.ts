import type { Transaction } from '../../protocols/recipes/client/client.js';
import { OLDEST_VERSION } from '../model/cluster-versions.js';
import { cancelsItself, markedAsDurable, mayBeDurable } from '../model/durable/durable-run.js';
import type { RunRecord } from '../model/run/records.js';
import type { SchedulerOptions } from '../options.js';
import { cancelInPlace, markStopping } from './cancellation-hold.js';
import { withEndListed } from './ended-runs.js';
import { markIfUnread, requestCancellation, unlessMessageCame } from './inbox.js';
import { rewriteWaiting, type StoredPlaced } from './places.js';
import { withScheduleResult } from './schedule-results.js';

/**
 * Completes a transaction that stores `after`. If the run has ended, it is listed in the index of finished runs, and
 * among the results of its schedule.
 */
export function listingEnd(after: RunRecord, transaction: Transaction): Transaction {
  return withEndListed(withScheduleResult(transaction, after), after);
}

export type Canceller = { readonly options: SchedulerOptions; readonly clusterVersion?: number };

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
  { reason, force = false }: { readonly reason: string; readonly force?: boolean },
): Transaction {
  if (!force && cancelsItself(before.value.execution))
    return requestCancellation(after.executionId, after.finishedMs, reason);
  const move = listingEnd(after, cancelInPlace(before, after, state.options.abortGraceMs !== undefined, force));
  const unread = after.task.durable === true ? [markIfUnread(after.executionId)] : [];
  const stopping = marksStopping(state) ? markStopping(before.value.execution) : [];
  return { ...move, then: [...move.then, ...unread, ...stopping] };
}

export interface Cancellation {
  readonly transaction: Transaction;
  /** The transaction only asks the run's function to cancel it. */
  readonly isRequested: boolean;
}

/**
 * Like `cancelPlaced` without `force`, but an unstarted run that has accepted a signal is cancelled by its function too.
 * Only that function can compensate the signal, for example by refunding a payment.
 * @param isSignalled Whether the run's inbox had a message when the run was read.
 */
export function cancelWithSignals(
  state: Canceller,
  before: StoredPlaced,
  after: RunRecord,
  reason: string,
  isSignalled: boolean,
): Cancellation {
  const run = before.value.execution;
  const { executionId, finishedMs: nowMs } = after;
  const isRequested = cancelsItself(run);
  const cancel = (): Transaction => cancelPlaced(state, before, after, { reason });
  const handedOver = isRequested ? undefined : forItsFunction(state, run, nowMs);
  if (handedOver === undefined) return { transaction: cancel(), isRequested };
  if (!isSignalled) return { transaction: unlessMessageCame(executionId, 0, cancel()), isRequested };
  const rewrite = rewriteWaiting(before, handedOver);
  const then = [...requestCancellation(executionId, nowMs, reason).then, ...rewrite.then];
  return { transaction: { ...rewrite, then }, isRequested: true };
}

/** An unstarted run as it waits for its function to cancel it. Undefined if no function can do that. */
function forItsFunction({ clusterVersion }: Canceller, run: RunRecord, nowMs: number): RunRecord | undefined {
  const { task, state, notBeforeMs, stepsBefore } = run;
  // Version 14 cannot store `owesUndo`, without which a debounced submission would join the cancelled run.
  if (clusterVersion === OLDEST_VERSION) return task.durable === true && notBeforeMs <= nowMs ? run : undefined;
  if (task.durable !== true && (state !== 'PENDING' || stepsBefore !== undefined || !mayBeDurable(run)))
    return undefined;
  // The due time of a run with an order key is its position in that key's queue.
  const dueMs = task.orderKey === undefined ? Math.min(notBeforeMs, nowMs) : notBeforeMs;
  // A member of version 14 may have stored the signal without marking the run.
  return { ...(task.durable === true ? run : markedAsDurable(run)), notBeforeMs: dueMs, owesUndo: true };
}
