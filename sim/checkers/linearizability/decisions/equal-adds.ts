import { required } from '../../../../runtime/assert.js';
import { popFromHeap, pushOnHeap } from '../../../../runtime/collections/binary-heap.js';
import type { Operation } from '../../histories/index.js';
import type { AddTracker } from './add-tracker.js';

const isLess = (left: number, right: number): boolean => left < right;

/**
 * Decides which in-flight `add` operations a counter read has observed, when all adds have the same amount. If a read
 * needs two more adds to explain its result, the class picks the two in-flight adds that complete first. Those must
 * take effect soonest anyway, so this choice never rules out a valid linearization.
 */
export class EqualAdds implements AddTracker {
  /** The number of adds that have taken effect. The caller has scaled the counter so that each add counts as 1. */
  certain = 0;
  /** An add's *rank* is its position in completion order. */
  private readonly rankOf = new Map<Operation, number>();
  /** Indexed by rank: whether the add is included in `certain`. */
  private readonly isCounted: boolean[];
  /** A min-heap of the ranks of the invoked adds. Completed adds stay in it, and `placeRead` pops them without effect. */
  private readonly invoked: number[] = [];

  constructor(adds: readonly Operation[]) {
    const byReturn = [...adds].sort((left, right) => compare(left.returnedAt, right.returnedAt));
    byReturn.forEach((add, rank) => this.rankOf.set(add, rank));
    this.isCounted = adds.map(() => false);
  }

  amountOf(): number {
    return 1;
  }

  call(add: Operation): void {
    pushOnHeap(this.invoked, this.rank(add), isLess);
  }

  isSeen(add: Operation): boolean {
    return this.isCounted[this.rank(add)] === true;
  }

  return(add: Operation): void {
    this.countOnce(this.rank(add));
  }

  /** Counts in-flight adds until the counter reaches `sum`. Returns false if it is past `sum`, or there are too few. */
  placeRead(sum: number): boolean {
    if (sum < this.certain) return false;
    while (this.certain < sum) {
      const next = popFromHeap(this.invoked, isLess);
      if (next === undefined) return false;
      this.countOnce(next);
    }
    return true;
  }

  private rank(add: Operation): number {
    return required(this.rankOf.get(add), 'the rank of an add');
  }

  private countOnce(rank: number): void {
    if (!this.isCounted[rank]) this.certain++;
    this.isCounted[rank] = true;
  }
}

/** Compares two numbers. Unlike subtraction, this treats two infinities as equal. */
function compare(left: number, right: number): number {
  return left === right ? 0 : left - right;
}
