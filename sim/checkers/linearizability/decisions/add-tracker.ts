import type { Operation } from '../../histories/index.js';
import { eventsOf } from './events.js';

/** Tracks which `add` operations on an increasing counter have taken effect. It is told of each `call` and `return`. */
export interface AddTracker {
  /** The sum of the adds that definitely took effect, because they completed or a linearized read observed them. */
  readonly certain: number;
  amountOf(add: Operation): number;
  call(add: Operation): void;
  /** Returns true if a linearized read observed the add before it completed. */
  isSeen(add: Operation): boolean;
  return(add: Operation): void;
  /** Linearizes a read of `sum`, together with the in-flight adds that it needs. Returns false if it finds none. */
  placeRead(sum: number): boolean;
}

/**
 * Tries to find a linearization point for each read of a counter that only increases. Each read is placed as late as
 * possible, because more adds are then available to explain its result. For example, a read of 5 is normally placed at
 * its completion. If an add completes first and would raise the counter above 5, the read goes just before that add.
 * @param sums The result of each read.
 * @returns The first read that cannot be linearized, or undefined if all can.
 */
export function findUnplaced(
  tracker: AddTracker,
  adds: readonly Operation[],
  sums: ReadonlyMap<Operation, number>,
): Operation | undefined {
  /** In-flight reads that are not linearized yet. */
  const waiting = new Map<Operation, number>();
  const placeReadsUpTo = (upTo: number): Operation | undefined => {
    const due = [...waiting].filter(([, sum]) => sum <= upTo).sort(([, left], [, right]) => left - right);
    for (const [read, sum] of due) {
      waiting.delete(read);
      const isPlaced = tracker.placeRead(sum);
      if (!isPlaced) return read;
    }
    return undefined;
  };
  for (const { operation, isCall } of eventsOf([...adds, ...sums.keys()])) {
    const sum = sums.get(operation);
    let unplaced: Operation | undefined;
    if (sum !== undefined) {
      // The operation is a read. When it completes, it must be placed, after any waiting reads of a lower sum.
      if (isCall) waiting.set(operation, sum);
      else if (waiting.has(operation)) unplaced = placeReadsUpTo(sum);
    } else if (isCall) tracker.call(operation);
    else {
      // Unless a read has counted it already, the add takes effect now. Reads of a lower sum must come before it.
      const sumAfter = tracker.certain + tracker.amountOf(operation);
      if (!tracker.isSeen(operation)) unplaced = placeReadsUpTo(sumAfter - 1);
      tracker.return(operation);
    }
    if (unplaced !== undefined) return unplaced;
  }
  return undefined;
}
