import { isOpen, type Operation } from '../../histories/index.js';
import { required } from '../../../../runtime/assert.js';
import { append } from '../../../../runtime/collections/lists.js';
import type { AddTracker } from './add-tracker.js';

/** `placeRead` solves a subset-sum problem, whose cost grows with the target sum. It gives up on a larger target. */
const SUMS_MAX = 20_000;

/**
 * Decides which in-flight `add` operations a counter read has observed, when the adds have different positive amounts.
 * If the counter is known to be 10 and a read returns 15, some in-flight adds that sum to 5 must have taken effect. The
 * class prefers adds that will complete, soonest first, because they must take effect anyway. It then uses adds with
 * an unknown outcome, largest first. This is a heuristic, so it occasionally misses a valid linearization.
 */
export class UnequalAdds implements AddTracker {
  certain = 0;
  private readonly isCertain = new Set<Operation>();
  /** In-flight adds that will complete, and that no read has observed. */
  private readonly returning = new Set<Operation>();
  /** Adds that have an unknown outcome and have not been observed by any read. The key is the amount. */
  private readonly open = new Map<number, Operation[]>();

  constructor(private readonly amounts: ReadonlyMap<Operation, number>) {}

  amountOf(add: Operation): number {
    return required(this.amounts.get(add), 'the amount of an add');
  }

  call(add: Operation): void {
    if (isOpen(add)) append(this.open, this.amountOf(add), add);
    else this.returning.add(add);
  }

  isSeen(add: Operation): boolean {
    return this.isCertain.has(add);
  }

  return(add: Operation): void {
    if (!this.isCertain.has(add)) this.count(add);
    this.isCertain.delete(add);
  }

  placeRead(sum: number): boolean {
    const missing = sum - this.certain;
    if (missing <= 0) return missing === 0;
    if (missing > SUMS_MAX) return false;
    const soon = [...this.returning].sort((left, right) => left.returnedAt - right.returnedAt);
    const ofReturning = this.sumsOf(soon, missing);
    const largestFirst = [...this.open].sort(([left], [right]) => right - left).flatMap(([, alike]) => alike);
    const ofOpen = this.sumsOf(largestFirst, missing);
    // Take as large a part as possible from the adds that will complete, and the rest from the open ones.
    for (let part = missing; part >= 0; part--) {
      const first = ofReturning.get(part);
      const second = ofOpen.get(missing - part);
      if (first === undefined || second === undefined) continue;
      for (const add of [...chosen(first), ...chosen(second)]) this.count(add);
      return true;
    }
    return false;
  }

  private count(add: Operation): void {
    const amount = this.amountOf(add);
    this.certain += amount;
    this.isCertain.add(add);
    this.returning.delete(add);
    const alike = this.open.get(amount);
    if (isOpen(add) && alike !== undefined) alike.splice(alike.indexOf(add), 1);
  }

  /** Maps each subset sum up to `most` to a subset of the adds that produces it. */
  private sumsOf(adds: readonly Operation[], most: number): ReadonlyMap<number, Choice | null> {
    const sums = new Map<number, Choice | null>([[0, null]]);
    for (const add of adds) {
      const amount = this.amountOf(add);
      if (amount > most) continue;
      // Iterate over a copy, so that this add is used at most once.
      for (const [sum, before] of [...sums]) {
        if (sum + amount <= most && !sums.has(sum + amount)) sums.set(sum + amount, { add, before });
      }
      if (sums.size > most) break;
    }
    return sums;
  }
}

/** A subset of adds, as a linked list. The empty subset is null. */
interface Choice {
  readonly add: Operation;
  readonly before: Choice | null;
}

function chosen(choice: Choice | null): readonly Operation[] {
  const adds: Operation[] = [];
  for (let at = choice; at !== null; at = at.before) adds.push(at.add);
  return adds;
}
