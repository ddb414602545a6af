import type { Operation } from '../../protocols/coordinator/index.js';

/*
 * Reading a record blocks the event loop for about 7 µs, and deleting it blocks every member for about 15 µs. Retention
 * therefore takes small steps while the node and its store are idle. On a busy node the steps are large, because small
 * ones could not keep up with the rate at which runs finish.
 */

const PAUSE_MS_MIN = 5;
/** Maximum scan rate, in records per millisecond. */
const READ_PER_MS = 32;
/**
 * The page size grows with the wait for the previous page. Each millisecond of waiting allows this many records (about
 * 0.5 ms of work).
 */
const READ_PER_LATE_MS = 64;

/** Returns the pause after a page, which limits the CPU time that the scan takes from tasks. */
export function pauseAfterMs(records: number): number {
  return Math.max(PAUSE_MS_MIN, records / READ_PER_MS);
}

/** Returns the maximum size of the next page. `lateMs`, the wait for the last page, indicates how busy the node is. */
export function longestPage(lateMs: number): number {
  return Math.max(PAUSE_MS_MIN * READ_PER_MS, Math.floor(lateMs * READ_PER_LATE_MS));
}

/** A transaction is full at this many operations, nested ones included. */
export const BATCH_OPERATIONS = 100;
/** The deletion rate that retention keeps up when writes are slow. It is about twice the rate at which runs can finish. */
const DELETED_PER_MS = 24;
const BATCHES_MAX = 50;

/** Returns how many transactions to send together, given how long the previous ones took. */
export function batchesAfter(waitedMs: number): number {
  return Math.min(BATCHES_MAX, Math.max(1, Math.ceil((waitedMs * DELETED_PER_MS) / BATCH_OPERATIONS)));
}

/**
 * How many surplus runs one pass may delete. Runs become old enough a minute after they end. Without this limit, a node
 * would repeat the deletions of its peak load for a minute after the peak, and delay the tasks that run then.
 */
export function deletionsAfter(finishedCount: number): number {
  return BATCH_OPERATIONS / 2 + 2 * finishedCount;
}

export function fillsBatch(changes: readonly Operation[]): boolean {
  return indexThatFillsBatch(changes) >= 0;
}

/** The number of changes that go into the next transaction. */
export function batchLength(changes: readonly Operation[]): number {
  const last = indexThatFillsBatch(changes);
  return last < 0 ? changes.length : last + 1;
}

function indexThatFillsBatch(changes: readonly Operation[]): number {
  let operations = 0;
  return changes.findIndex((change) => {
    operations += change.kind === 'txn' ? 1 + change.then.length : 1;
    return operations >= BATCH_OPERATIONS;
  });
}
