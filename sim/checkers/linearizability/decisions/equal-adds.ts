import type { Operation } from '../../histories/index.js';
import type { AddTracker } from './add-tracker.js';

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
    const heap = this.inFlight;
    let at = heap.push(this.rank(add)) - 1;
    for (let parent = (at - 1) >> 1; at > 0 && this.swapIfLess(at, parent); parent = (at - 1) >> 1) at = parent;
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
      const next = this.takeFirst();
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

  private takeFirst(): number | undefined {
    const heap = this.inFlight;
    const [first] = heap;
    const last = heap.pop();
    if (first === undefined || last === undefined || heap.length === 0) return first;
    heap[0] = last;
    for (let at = 0; ;) {
      const left = 2 * at + 1;
      const child = (heap[left + 1] ?? Infinity) < (heap[left] ?? Infinity) ? left + 1 : left;
      if (child >= heap.length || !this.swapIfLess(child, at)) return first;
      at = child;
    }
  }

  private swapIfLess(below: number, above: number): boolean {
    const [lower = 0, upper = 0] = [this.inFlight[below], this.inFlight[above]];
    if (lower >= upper) return false;
    [this.inFlight[below], this.inFlight[above]] = [upper, lower];
    return true;
  }
}

/** Compares two numbers. Unlike subtraction, this treats two infinities as equal. */
function compare(left: number, right: number): number {
  return left === right ? 0 : left - right;
}
