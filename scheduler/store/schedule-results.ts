import type { KeyValue, Operation } from '../../protocols/coordinator/index.js';
import type { Transaction } from '../../protocols/recipes/client/client.js';
import { isTerminal, reasonOf } from '../model/run/run.js';
import {
  decode,
  scheduleResultType,
  type ScheduleResults,
  type RunRecord,
  type RunState,
} from '../model/run/records.js';
import { shortened } from '../model/workflow/steps.js';
import { resultKey } from './keys.js';
import { put } from './operations.js';

/*
 * A schedule has up to three keys, which hold its latest successful, failed and cancelled run. The transaction that
 * ends a run writes them without reading anything. A success deletes the other two keys, and a failure deletes the
 * cancellation. So the store's write count of the failure key is the number of consecutive failures.
 */

/** A result deletes the keys of the states that follow it in this list. */
export const RESULT_STATES = Object.freeze(['SUCCEEDED', 'FAILED', 'CANCELLED'] as const);

const REASON_LENGTH = 200;

/** Extends the transaction that stores `after`, so that it records the result if a schedule's run has ended. */
export function withScheduleResult(transaction: Transaction, after: RunRecord): Transaction {
  const { executionId, task, state, history, finishedMs: endedMs } = after;
  const last = history.at(-1);
  if (task.schedule.kind !== 'cron' || !isTerminal(state) || last === undefined) return transaction;
  const reason = state === 'CANCELLED' && last.outcome !== 'cancelled' ? '' : shortened(reasonOf(last), REASON_LENGTH);
  const outdated = RESULT_STATES.slice((RESULT_STATES as readonly RunState[]).indexOf(state) + 1);
  const result = put(resultKey(state, task.id), { executionId, endedMs, state, reason });
  return { ...transaction, then: [...transaction.then, result, ...deleteResults(task.id, outdated)] };
}

export function deleteResults(taskId: string, states: readonly RunState[] = RESULT_STATES): readonly Operation[] {
  return states.map((state) => ({ kind: 'delete', key: resultKey(state, taskId) }));
}

export function scheduleResultsIn(entries: ReadonlyMap<string, KeyValue>, taskId: string): ScheduleResults {
  const found = RESULT_STATES.map((state) => entries.get(resultKey(state, taskId)));
  const [success, failure, cancellation] = found.map((entry) => entry && decode(scheduleResultType, entry)?.value);
  const lastResult = cancellation ?? failure ?? success;
  return {
    ...(lastResult && { lastResult }),
    ...(success && { lastSuccess: { executionId: success.executionId, endedMs: success.endedMs } }),
    consecutiveFailures: found[1]?.version ?? 0,
  };
}
