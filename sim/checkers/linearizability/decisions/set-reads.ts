import { getOrInsert } from '../../../../runtime/collections/lists.js';
import type { Plain } from '../../../../runtime/schema/data.js';
import { untagged } from '../../histories/edn-values.js';
import { isOpen, type Operation } from '../../histories/index.js';
import { describeOperation, textOf } from '../model.js';
import { plainKey } from '../models/values.js';
import type { Decision, Refutation } from './decision.js';

/**
 * An element of the set. `calledAt` is the invocation time of its first `add`, and `returnedAt` is the completion time.
 * A read may return the element after `calledAt`. A read that starts after `returnedAt` must return it.
 */
interface Element {
  readonly value: Plain;
  /** Undefined for an element that is in the set from the start. */
  readonly add: Operation | undefined;
  readonly calledAt: number;
  readonly returnedAt: number;
}

/** A read and the indexes of the elements that it returned. */
interface SetRead {
  readonly read: Operation;
  readonly seen: Int32Array;
}

/** In an `Int32Array` of indexes, marks an element that was never added or never read. */
const NEVER = -1;

/**
 * Checks the history of a grow-only set without a search, in time proportional to the total size of the reads. The set
 * only grows, so sorting the reads by size gives their order. Each read must contain all elements of the previous one.
 * The order must also agree with real time. If a read saw an element, it must come after the invocation of that `add`.
 * If it missed an element, it must come before the completion of that `add`.
 *
 * For example, reads of {1} and {2} fail the first check (`checkChain`). A read of {1} that starts after a read of
 * {1, 2} has completed fails the second (`placeInTime`). A read's *place* is its index in the sorted reads.
 */
export function decideSet(operations: readonly Operation[], initial: readonly Plain[]): Decision {
  return new SetReads(operations, initial).decide();
}

class SetReads {
  private readonly elements: Element[] = [];
  /** Maps a value's key to its index in `elements`. */
  private readonly numbers = new Map<string | number, number>();
  private readonly reads: SetRead[] = [];
  /** Indexed by element: the last read that returned it. This reveals a read that returns an element twice. */
  private readonly lastRead: Operation[] = [];

  constructor(
    private readonly operations: readonly Operation[],
    initial: readonly Plain[],
  ) {
    for (const value of initial) this.note({ value, add: undefined, calledAt: -Infinity, returnedAt: -Infinity });
    for (const add of operations) {
      const { f, argument: value, calledAt, returnedAt } = add;
      if (f === 'add') this.note({ value, add, calledAt, returnedAt });
    }
  }

  decide(): Decision {
    for (const read of this.operations) {
      if (read.f === 'add' || isOpen(read) || read.result === undefined) continue;
      const refutation = this.addRead(read, untagged(read.result) as readonly Plain[]);
      if (refutation !== undefined) return refutation;
    }
    this.reads.sort((left, right) => left.seen.length - right.seen.length);
    const firstSeen = new Int32Array(this.elements.length).fill(NEVER);
    return this.checkChain(firstSeen) ?? this.placeInTime(firstSeen) ?? 'legal';
  }

  /** Records an element. If a value is added more than once, keeps its earliest invocation and its earliest completion. */
  private note(element: Element): void {
    const key = plainKey(element.value);
    const number = getOrInsert(this.numbers, key, () => this.elements.length);
    const known = this.elements[number];
    if (known === undefined) this.elements.push(element);
    else if (element.returnedAt < known.returnedAt) {
      this.elements[number] = { ...known, add: element.add, returnedAt: element.returnedAt };
    }
  }

  private addRead(read: Operation, values: readonly Plain[]): Refutation | undefined {
    const seen = Int32Array.from(values, (value) => this.numbers.get(plainKey(value)) ?? NEVER);
    const unknownAt = seen.indexOf(NEVER);
    if (unknownAt >= 0) return refuted(read, [], `${textOf(values[unknownAt] ?? null)} was never added`);
    const { reads, lastRead } = this;
    for (const element of seen) {
      if (lastRead[element] === read)
        return refuted(read, [], `${this.textOf(element)} is duplicated, which is impossible in a set`);
      lastRead[element] = read;
    }
    reads.push({ read, seen });
    return undefined;
  }

  /**
   * Checks that each read contains the next smaller one. Fills `firstSeen` with the place of the first read of each
   * element, which `placeInTime` needs.
   */
  private checkChain(firstSeen: Int32Array): Refutation | undefined {
    const lastSeen = new Int32Array(this.elements.length).fill(NEVER);
    for (const [place, { read, seen }] of this.reads.entries()) {
      // Count this read's elements that an earlier read had. The previous read has all such elements, so this read
      // contains it exactly if the count equals its size.
      let known = 0;
      for (const element of seen) {
        lastSeen[element] = place;
        if (firstSeen[element] === NEVER) firstSeen[element] = place;
        else known++;
      }
      const before = this.reads[place - 1];
      if (before === undefined || known === before.seen.length) continue;
      // Each of the two reads has an element that the other lacks. Blame the read that completed later.
      const missing = before.seen.find((element) => lastSeen[element] !== place) ?? 0;
      const extra = seen.find((element) => firstSeen[element] === place) ?? 0;
      const [early, late] = before.read.returnedAt < read.returnedAt ? [before.read, read] : [read, before.read];
      const [lacking, having] = late === read ? [missing, extra] : [extra, missing];
      const reason = `it has ${this.textOf(having)} but not ${this.textOf(lacking)}, while the read at line ${early.line} has ${this.textOf(lacking)} but not ${this.textOf(having)}`;
      return refuted(late, [early], reason);
    }
    return undefined;
  }

  /** Places each read as early as possible: after all smaller reads, and after the invocation of each add it saw. */
  private placeInTime(firstSeen: Int32Array): Refutation | undefined {
    const { latestCall, nextReturn } = this.bounds(firstSeen);
    // Reads of one size may take effect in any order, so they constrain only larger reads. `boundOfSize` is the
    // last-invoked operation that reads of the current size must follow. `boundOfLarger` also covers those reads.
    let boundOfSize: Operation | undefined;
    let boundOfLarger: Operation | undefined;
    for (const [place, { read, seen }] of this.reads.entries()) {
      const isNewSize = seen.length !== this.reads[place - 1]?.seen.length;
      if (isNewSize) boundOfSize = later(boundOfLarger, latestCall[place]);
      // The read takes effect no earlier than the invocation of `since`.
      const since = later(boundOfSize, read) ?? read;
      boundOfLarger = later(boundOfLarger, since);
      if (since.calledAt > read.returnedAt) return this.tooLate(read, since, seen);
      const missed = nextReturn[place];
      if (missed !== undefined && missed.returnedAt < since.calledAt) return this.missing(read, since, missed);
    }
    return undefined;
  }

  /**
   * Computes the time window in which each read can take effect. The window of read i starts at `latestCall[i]`: the
   * last invocation that adds one of the read's new elements. It ends at `nextReturn[i]`: the first completion that
   * adds an element missing from the read.
   */
  private bounds(firstSeen: Int32Array): {
    readonly latestCall: readonly (Operation | undefined)[];
    readonly nextReturn: readonly (Element | undefined)[];
  } {
    const latestCall: (Operation | undefined)[] = this.reads.map(() => undefined);
    const nextReturn: (Element | undefined)[] = this.reads.map(() => undefined);
    const sooner = (left: Element | undefined, right: Element | undefined): Element | undefined =>
      left === undefined || (right !== undefined && right.returnedAt < left.returnedAt) ? right : left;
    this.elements.forEach((element, number) => {
      const place = firstSeen[number] ?? NEVER;
      if (place !== NEVER) latestCall[place] = later(latestCall[place], this.firstCallOf(element));
      // Every read before `place` lacks the element. Note that at the last of them, and let the loop below pass it
      // back.
      const lastWithout = place === NEVER ? this.reads.length - 1 : place - 1;
      if (lastWithout >= 0) nextReturn[lastWithout] = sooner(nextReturn[lastWithout], element);
    });
    for (let place = this.reads.length - 2; place >= 0; place--) {
      nextReturn[place] = sooner(nextReturn[place], nextReturn[place + 1]);
    }
    return { latestCall, nextReturn };
  }

  /** The element's add, with the invocation time of the first add of that value. */
  private firstCallOf({ add, calledAt }: Element): Operation | undefined {
    return add === undefined || add.calledAt === calledAt ? add : { ...add, calledAt };
  }

  /** Explains that `read` must follow `since`, but completed before `since` was invoked. */
  private tooLate(read: Operation, since: Operation, seen: Int32Array): Refutation {
    if (since.f === 'add')
      return refuted(read, [], `${textOf(since.argument)} was not added until after the read completed`);
    const laterRead = this.reads.find((other) => other.read === since);
    const has = new Set(laterRead?.seen);
    const gone = seen.find((element) => !has.has(element)) ?? 0;
    const reason = `${this.textOf(gone)} is missing, although the earlier read at line ${read.line} returned it`;
    return refuted(since, [read], reason);
  }

  private missing(read: Operation, since: Operation, { value, add }: Element): Refutation {
    const witnesses = add === undefined ? [] : [add];
    const was = add === undefined ? 'it was in the set' : `its add (line ${add.line}) had completed`;
    if (since === read)
      return refuted(read, witnesses, `${textOf(value)} is missing, although ${was} before the read started`);
    const than = `${describeOperation(since)} (line ${since.line}), which the read must follow`;
    const reason = `${textOf(value)} is missing, although ${was} before the start of ${than}`;
    return refuted(read, [...witnesses, since], reason);
  }

  private textOf(element: number): string {
    return textOf(this.elements[element]?.value ?? null);
  }
}

function later(left: Operation | undefined, right: Operation | undefined): Operation | undefined {
  return left === undefined || (right !== undefined && right.calledAt > left.calledAt) ? right : left;
}

function refuted(culprit: Operation, witnesses: readonly Operation[], reason: string): Refutation {
  const added = witnesses.filter(({ f }) => f === 'add').map(({ argument }) => textOf(argument));
  const state = added.length === 0 ? 'a set' : `a set with ${added.join(' and ')}`;
  return { culprit, witnesses, state, reason };
}
