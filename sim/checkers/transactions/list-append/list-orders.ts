import { required } from '../../../../runtime/assert.js';
import { itemAt } from '../../../../runtime/collections/lists.js';
import type { Plain } from '../../../../runtime/schema/data.js';
import { plainKey } from '../../linearizability/index.js';
import type { Budget } from '../budget.js';
import type { DirectAnomaly } from '../anomalies/anomalies.js';
import type { Findings } from '../anomalies/findings.js';
import type { TransactionHistory } from '../history/transaction.js';
import { formatValue } from '../history/format-value.js';
import type { Write, WritesByValue } from '../history/writes.js';

export interface ListRead {
  readonly transaction: number;
  readonly list: readonly Plain[];
}

/** A committed list element and the transaction that appended it. */
export interface Installed {
  readonly element: Plain;
  readonly transaction: number;
}

/** The version order of a list, inferred from its longest read. */
export interface ListOrder {
  readonly key: number;
  /** Undefined if the list was never read. */
  readonly longest: ListRead | undefined;
  /** Reads that are a prefix of the longest read. */
  readonly reads: readonly ListRead[];
  readonly strays: readonly ListRead[];
  /** The elements of the longest read, except those appended by aborted transactions. */
  readonly installed: readonly Installed[];
  /**
   * `installedWithin[n]` is how many of the first n elements of the longest read are in `installed`. If the longest
   * read is [1 2 3] and the append of 2 aborted, it is [0, 1, 1, 2].
   */
  readonly installedWithin: Int32Array;
}

/**
 * Infers the order of the appends to each list. A list only grows, so every read must be a prefix of the longest one:
 * reads of [1] and [1 2 3] agree, and a read of [1 3] is a *stray*. Invalid reads are recorded in `findings`. It also
 * sets `isSeen` and `place` on the writes, from which later stages learn which transactions committed.
 * @throws OutOfTime
 */
export function findListOrders(
  history: TransactionHistory,
  writes: readonly WritesByValue[],
  findings: Findings,
  budget: Budget,
): readonly ListOrder[] {
  const reads = history.keyNames.map((): ListRead[] => []);
  history.transactions.forEach(({ steps }, transaction) => {
    for (const { isWrite, key, value } of steps) {
      if (!isWrite && value !== undefined) reads[key]?.push({ transaction, list: value as readonly Plain[] });
    }
  });
  return reads.map((ofKey, key) => {
    budget.spend(ofKey.reduce((sum, { list }) => sum + list.length, 1));
    return new ListReader(history, key, itemAt(writes, key), findings).order(ofKey);
  });
}

const NEVER_READ = { longest: undefined, reads: [], strays: [], installed: [], installedWithin: new Int32Array(1) };

/**
 * Checks the reads of one list. In a finding, T1 and T2 are the transactions passed to `findings.add`, in that order.
 */
class ListReader {
  private readonly name: string;

  constructor(
    private readonly history: TransactionHistory,
    private readonly key: number,
    private readonly writes: WritesByValue,
    private readonly findings: Findings,
  ) {
    this.name = itemAt(history.keyNames, key);
  }

  order(all: readonly ListRead[]): ListOrder {
    if (all.length === 0) return { key: this.key, ...NEVER_READ };
    const longest = all.reduce((best, read) => (read.list.length > best.list.length ? read : best));
    const { reads = [], strays = [] } = Object.groupBy(all, ({ list }) =>
      differsAt(list, longest.list) === list.length ? 'reads' : 'strays',
    );
    const writers = this.writersIn(longest.list);
    const installed: Installed[] = [];
    const installedWithin = new Int32Array(longest.list.length + 1);
    writers.forEach((write, place) => {
      // A write that already has a place is a duplicate element. Only its first place counts.
      if (write !== undefined && write.place === undefined) {
        write.place = place;
        if (!this.isAborted(write)) {
          installed.push({ element: longest.list[place] ?? null, transaction: write.transaction });
        }
      }
      installedWithin[place + 1] = installed.length;
    });
    this.checkPrefixes(reads, longest.list, writers);
    this.checkDirtyUpdate(longest, writers);
    for (const stray of strays) this.checkIncompatibleRead(stray, longest);
    return { key: this.key, longest, reads, strays, installed, installedWithin };
  }

  /** Returns the append of each element, or undefined if there is none, and marks those appends as seen. */
  private writersIn(list: readonly Plain[]): readonly (Write | undefined)[] {
    return list.map((element) => {
      const write = this.writes.get(plainKey(element));
      if (write !== undefined) write.isSeen = true;
      return write;
    });
  }

  /**
   * Reports reads that contain an invalid element: one that was never appended, was appended by an aborted transaction,
   * or appears twice. All `reads` are prefixes of `longest`, so it is enough to find the first such element in
   * `longest` and compare its index with each read's length.
   */
  private checkPrefixes(
    reads: readonly ListRead[],
    longest: readonly Plain[],
    writers: readonly (Write | undefined)[],
  ): void {
    const garbageAt = writers.indexOf(undefined);
    const abortedAt = writers.findIndex((write) => write !== undefined && this.isAborted(write));
    const twiceAt = indexOfRepeated(writers);
    for (const read of reads) {
      const reaches = (place: number): boolean => place >= 0 && place < read.list.length;
      const element = (place: number): string => formatValue(longest[place]);
      if (reaches(garbageAt))
        this.report('garbage-read', read, () => `but no transaction appended ${element(garbageAt)}`);
      if (reaches(abortedAt)) {
        const problem = (): string => `which includes T2's append of ${element(abortedAt)}, but T2 aborted`;
        this.report('G1a', read, problem, writeAt(writers, abortedAt));
      }
      if (reaches(twiceAt))
        this.report('duplicate-elements', read, () => `but ${element(twiceAt)} was appended only once`);
      this.checkIntermediateRead(read, writers[read.list.length - 1]);
    }
  }

  private checkIncompatibleRead(read: ListRead, longest: ListRead): void {
    const { list } = read;
    const writers = this.writersIn(list);
    const place = differsAt(list, longest.list);
    this.findings.add(
      'incompatible-order',
      [read.transaction, longest.transaction],
      () =>
        `T1 read ${this.name} = ${formatValue(list)} and T2 read ${formatValue(longest.list)}: ` +
        `after ${formatValue(list.slice(0, place))}, T1 saw ${formatValue(list[place])} but T2 saw ${formatValue(longest.list[place])}`,
    );
    // A stray can have invalid elements that the longest read lacks, so check it as its own longest read.
    this.checkPrefixes([read], list, writers);
  }

  /** Reports a read that saw only some of another transaction's appends. `write` appended the read's last element. */
  private checkIntermediateRead(read: ListRead, write: Write | undefined): void {
    if (write === undefined || write.isLast || write.transaction === read.transaction || this.isAborted(write)) return;
    const problem = (): string =>
      `an intermediate state of T2, which appended more elements after ${formatValue(read.list.at(-1))}`;
    this.report('G1b', read, problem, write);
  }

  /** Reports an append that was not aborted, but follows an aborted one in the list. */
  private checkDirtyUpdate({ list }: ListRead, writers: readonly (Write | undefined)[]): void {
    const aborted = writers.findIndex((write) => write !== undefined && this.isAborted(write));
    if (aborted < 0) return;
    const after = writers.findIndex((write, place) => place > aborted && write !== undefined && !this.isAborted(write));
    if (after < 0) return;
    this.findings.add(
      'dirty-update',
      [writeAt(writers, after).transaction, writeAt(writers, aborted).transaction],
      () =>
        `T1 appended ${formatValue(list[after])} to ${this.name} after T2's append of ${formatValue(list[aborted])}, but T2 aborted`,
    );
  }

  /** Records an invalid read. Its transaction is T1, and that of `write` is T2. */
  private report(name: DirectAnomaly, { transaction, list }: ListRead, problem: () => string, write?: Write): void {
    const transactions = write === undefined ? [transaction] : [transaction, write.transaction];
    this.findings.add(name, transactions, () => `T1 read ${this.name} = ${formatValue(list)}, ${problem()}`);
  }

  private isAborted({ transaction }: Write): boolean {
    return this.history.transactions[transaction]?.outcome === 'aborted';
  }
}

function writeAt(writers: readonly (Write | undefined)[], place: number): Write {
  return required(writers[place], 'the append of an element');
}

/** Like `findIndex`, for the first append that occurs a second time. */
function indexOfRepeated(writers: readonly (Write | undefined)[]): number {
  const met = new Set<Write>();
  for (const [place, write] of writers.entries()) {
    if (write === undefined) continue;
    if (met.has(write)) return place;
    met.add(write);
  }
  return -1;
}

/** Returns the first index at which the lists differ, or the length of `list` if it is a prefix of `other`. */
function differsAt(list: readonly Plain[], other: readonly Plain[]): number {
  for (let place = 0; place < list.length; place++) {
    const one = list[place];
    const two = other[place];
    if (one !== two && (one === undefined || two === undefined || plainKey(one) !== plainKey(two))) return place;
  }
  return list.length;
}
