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
  certain = 0;
  private readonly rankOf = new Map<Operation, number>();
  private readonly isCertain: Uint8Array;
  /**
   * A min-heap of the in-flight adds. Each add is represented by its rank, which is its position in completion order.
   */
  private readonly inFlight: number[] = [];

  constructor(adds: readonly Operation[]) {
    const byReturn = [...adds].sort((left, right) => compare(left.returnedAt, right.returnedAt));
    byReturn.forEach((add, rank) => this.rankOf.set(add, rank));
    this.isCertain = new Uint8Array(adds.length);
  }

  amountOf(): number {
    return 1;
  }

  call(add: Operation): void {
    pushOnHeap(this.inFlight, this.rank(add), isLess);
  }

  isSeen(add: Operation): boolean {
    return this.isCertain[this.rank(add)] === 1;
  }

  return(add: Operation): void {
    this.count(this.rank(add));
  }

  see(count: number): boolean {
    if (count < this.certain) return false;
    while (this.certain < count) {
      const next = popFromHeap(this.inFlight, isLess);
      if (next === undefined) return false;
      this.count(next);
    }
    return true;
  }

  private rank(add: Operation): number {
    return this.rankOf.get(add) ?? 0;
  }

  private count(rank: number): void {
    this.certain += 1 - (this.isCertain[rank] ?? 0);
    this.isCertain[rank] = 1;
  }
}

/** Compares two numbers. Unlike subtraction, this treats two infinities as equal. */
function compare(left: number, right: number): number {
  return left === right ? 0 : left - right;
}
