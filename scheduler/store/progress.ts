import type { KeyValue, Operation } from '../../protocols/coordinator/index.js';
import { isPlain, type Plain } from '../../runtime/schema/data.js';
import { LIMITS } from '../model/limits.js';
import { progressKey } from './keys.js';
import { decode, progressType, type RunRecord, type Progress } from '../model/run/records.js';

/*
 * A running attempt's progress is stored under a separate key, because rewriting the run's record would change the
 * fencing token. The worker deletes that key when it stores the result, so the key remains only if the attempt was lost
 * or cancelled.
 */

/** Whether the last attempt may have left its progress key behind. */
export function mayHaveLeftProgress({ task, history }: RunRecord): boolean {
  const outcome = history.at(-1)?.outcome;
  return (outcome === 'lost' || outcome === 'cancelled') && task.executor.kind !== 'workflow';
}

/** Deletes a leftover progress key. Add these operations to the transaction that ends a run. */
export function dropLeftProgress(after: RunRecord): readonly Operation[] {
  return mayHaveLeftProgress(after) ? [{ kind: 'delete', key: progressKey(after.executionId) }] : [];
}

/** Progress that cannot be stored is dropped, and the previous checkpoint remains. */
export function isStorable(value: Plain | undefined): value is Plain {
  return isPlain(value, LIMITS.storedDepth);
}

export function readProgress(runId: string): Operation {
  return { kind: 'get', key: progressKey(runId) };
}

export function progressIn(entry: KeyValue | undefined): Progress | undefined {
  return entry && decode(progressType, entry)?.value;
}

export function withProgress(run: RunRecord, progress: Progress | undefined): RunRecord {
  return progress === undefined ? run : { ...run, progress };
}
