import type { KeyValue } from '../../protocols/coordinator/index.js';
import type { Merging, Transaction } from '../../protocols/recipes/client/client.js';
import { plainSizeBytes } from '../../protocols/store/index.js';
import { t, type Infer } from '../../runtime/schema/schema.js';
import { isTerminal } from '../model/run/run.js';
import { decode, type RunRecord } from '../model/run/records.js';
import { bytesOfValue } from '../model/values/opaque.js';
import { storedValue } from '../model/values/value-types.js';
import { CHILD_ENDED } from './inbox.js';
import { endedKey, KEYS } from './keys.js';
import { put } from './operations.js';
import { detachedBytesOf } from './inputs.js';
import { withKeptBytes } from './workflow-events.js';

/*
 * The transaction that ends a run also lists it in an index that is ordered by end time. Runs that are reported together
 * share one entry, whose key has the latest of their end times. An entry has one line for each run, such as
 * `412j order~7`: its size in bytes, its flags, a space, and its id. The flags are, in this order:
 * - `j`: the run is durable, and its size includes its journal
 * - `i`: the run has a detached input, and its size includes that input
 * - `u`: the run is a workflow step whose `undo` may read its result from this run
 *
 * Retention reads this index instead of the runs. A reader that must see every finished run should use the entries'
 * revisions as its cursor, because a late report adds an entry below the last key.
 */

/** A finished run as the index lists it. `bytes` is its size as `retentionBytes` counts it. */
export interface EndedRun {
  readonly executionId: string;
  readonly bytes: number;
  readonly isDurable: boolean;
  readonly hasDetachedInput: boolean;
  readonly isForUndo?: boolean;
}

/** A workflow's own record has room for about a thousand results of this size. */
const SMALL_RESULT_BYTES = 256;

/** Whether a run is a step that must outlast its workflow, because the workflow's record may lack its result. */
export function isNeededForUndo({ canBeUndone, task, result, resultTypes }: RunRecord): boolean {
  if (canBeUndone !== true || task.executor.kind !== 'function') return false;
  return bytesOfValue(storedValue(result, resultTypes)) > SMALL_RESULT_BYTES;
}

/** How a lane merges the transactions that end runs. */
export const MERGE_ENDS: Merging = Object.freeze({ joinedPrefix: KEYS.ended, markerPrefix: KEYS.wakes + CHILD_ENDED });

/** Extends the transaction that stores `after`, so that it lists the run in the index if the run has ended. */
export function withEndListed(transaction: Transaction, after: RunRecord): Transaction {
  if (!isTerminal(after.state)) return transaction;
  const { executionId, finishedMs } = after;
  const run = endedRunOf(after);
  const isForUndo = isNeededForUndo(after);
  const line = lineOf(isForUndo ? { ...run, isForUndo } : run);
  const then = isForUndo ? withKeptBytes(transaction.then, after) : transaction.then;
  const entry = put(endedKey(finishedMs, executionId), line);
  return { compare: transaction.compare, then: [...then, entry], else: transaction.else };
}

export function endedRunOf(run: RunRecord): EndedRun {
  const { executionId, task } = run;
  return {
    executionId,
    bytes: retainedBytesOf(run),
    isDurable: task.durable === true,
    hasDetachedInput: detachedBytesOf(run) > 0,
  };
}

export function lineOf({ executionId, bytes, isDurable, hasDetachedInput, isForUndo }: EndedRun): string {
  return `${bytes}${isDurable ? 'j' : ''}${hasDetachedInput ? 'i' : ''}${isForUndo ? 'u' : ''} ${executionId}\n`;
}

export function retainedBytesOf(run: RunRecord): number {
  return plainSizeBytes(run) + (run.journalBytes ?? 0) + detachedBytesOf(run);
}

/** The runs that an index entry lists. Damaged lines are skipped. */
export function endedRunsIn({ value }: KeyValue): readonly EndedRun[] {
  if (typeof value !== 'string') return [];
  return [...value.matchAll(/^(\d+)(j?)(i?)(u?) (.+)$/gm)].map(([, bytes, journal, input, undo, id]) => ({
    executionId: id!,
    bytes: Number(bytes),
    isDurable: journal !== '',
    hasDetachedInput: input !== '',
    isForUndo: undo !== '',
  }));
}

/**
 * The highest revision and the latest end time among the finished runs that retention has deleted. An archive whose
 * cursor is behind this record may have missed runs.
 */
const prunedRunsType = t.object({ revision: t.int, endedMs: t.int });
export type PrunedRuns = Infer<typeof prunedRunsType>;

export function prunedRunsIn(entry: KeyValue | undefined): PrunedRuns | undefined {
  return entry && decode(prunedRunsType, entry)?.value;
}
