import { itemAt } from '../../../../runtime/collections/lists.js';
import { isOpen, type Operation } from '../../histories/index.js';

/** A proof that a history is not linearizable, found by a model's `decide` instead of a search. */
export interface Refutation {
  /** The operation whose result is impossible. */
  readonly culprit: Operation;
  /** The operations that conflict with `culprit`, in the order in which they took effect. */
  readonly witnesses: readonly Operation[];
  /** A description of the state after the operations in `witnesses`. */
  readonly state: string;
  /** A human-readable explanation. */
  readonly reason: string;
  /** Set if no operation that completed earlier has an impossible result. */
  readonly isFirst?: true;
}

/** The verdict of a decision procedure, or undefined if a search is needed. */
export type Decision = 'legal' | Refutation | undefined;

/** @param operations The operations of one partition, in invocation order. */
export type Decide = (operations: readonly Operation[]) => Decision;

/**
 * Runs `decide`. An illegal history may contain many impossible results, and the first is the most useful to report. To
 * find it, this function binary-searches for the shortest prefix of the history that `decide` rejects.
 * @param goesOn Called before each prefix is checked. Returning false stops the binary search, so the reported
 * operation may not be the first.
 */
export function decideFirst(decide: Decide, operations: readonly Operation[], goesOn: () => boolean): Decision {
  const decided = decide(operations);
  if (decided === undefined || decided === 'legal' || decided.isFirst === true) return decided;
  let found = decided;
  const ends = operations
    .filter((operation) => !isOpen(operation))
    .map(({ returnedAt }) => returnedAt)
    .sort((left, right) => left - right);
  // The history is accepted up to its `legal`th completion, and rejected up to its `illegal`th.
  let legal = 0;
  let illegal = ends.length;
  while (illegal - legal > 1 && goesOn()) {
    const middle = (legal + illegal) >> 1;
    const sooner = decide(until(operations, itemAt(ends, middle - 1)));
    if (typeof sooner === 'object') {
      found = sooner;
      illegal = middle;
    } else legal = middle;
  }
  return illegal - legal === 1 ? endingWith(found, operations, itemAt(ends, illegal - 1)) : found;
}

/** Blames the operation that made the history illegal by completing at `end`. Another culprit becomes a witness. */
function endingWith(found: Refutation, operations: readonly Operation[], end: number): Refutation {
  if (found.culprit.returnedAt === end) return found;
  const culprit = operations.find(({ returnedAt }) => returnedAt === end) ?? found.culprit;
  return { ...found, culprit, witnesses: [found.culprit, ...found.witnesses].filter((one) => one !== culprit) };
}

/** Truncates the history at a point in time. Operations that had not completed by then get an unknown outcome. */
function until(operations: readonly Operation[], at: number): readonly Operation[] {
  return operations
    .filter(({ calledAt }) => calledAt <= at)
    .map((operation) =>
      operation.returnedAt <= at ? operation : { ...operation, returnedAt: Infinity, result: undefined },
    );
}
