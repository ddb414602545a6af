import { getOrInsert, itemAt } from '../../../../runtime/collections/lists.js';
import type { ProcessName } from '../../histories/index.js';
import { NO_WRITER, type RegisterVersions, type Version } from './register-versions.js';
import { firstAfter } from '../graph/time-orders.js';
import type { Transaction } from '../history/transaction.js';

/** A version and the time span in which it was observed. */
export interface Span {
  readonly version: Version;
  /** Of the transactions that wrote or read this version, the first to complete. The version existed by then. */
  readonly firstToEnd: number;
  /** Of the transactions that wrote or read this version, the one that started last. */
  readonly lastToStart: number;
}

/** Sorts the committed versions of a register, except the initial one, by the start of their `lastToStart`. */
export class VersionTimes {
  readonly spans: readonly Span[];
  private readonly starts: readonly number[];

  constructor(
    private readonly transactions: readonly Transaction[],
    versions: RegisterVersions,
    isCommitted: readonly boolean[],
  ) {
    const committed = [...versions.values()].filter(({ writer }) => writer !== NO_WRITER && isCommitted[writer]);
    const spans = committed.map((version) => this.spanOf(version));
    this.spans = spans.sort((left, right) => this.startOf(left.lastToStart) - this.startOf(right.lastToStart));
    this.starts = this.spans.map(({ lastToStart }) => this.startOf(lastToStart));
  }

  /**
   * Finds the versions that are provably newer than the given one. They form the tail of `spans`, and the result is the
   * first index of that tail. Each of them was accessed by a transaction that started after `firstToEnd` completed.
   */
  firstAfter({ firstToEnd }: Span): number {
    return firstAfter(this.starts, this.endOf(firstToEnd));
  }

  private spanOf(version: Version): Span {
    let firstToEnd = version.writer;
    let lastToStart = version.writer;
    for (const reader of version.readers) {
      if (this.endOf(reader) < this.endOf(firstToEnd)) firstToEnd = reader;
      if (this.startOf(reader) > this.startOf(lastToStart)) lastToStart = reader;
    }
    return { version, firstToEnd, lastToStart };
  }

  private startOf(transaction: number): number {
    return itemAt(this.transactions, transaction).operation.calledAt;
  }

  private endOf(transaction: number): number {
    return itemAt(this.transactions, transaction).operation.returnedAt;
  }
}

interface Access {
  readonly transaction: number;
  readonly version: Version;
  readonly isWrite: boolean;
}

/**
 * Infers the order of a register's versions from each process's sequence of accesses. Suppose that a process saw
 * version A and then version B. The result then maps A to a set that contains the writer of B.
 */
export function nextByProcess(
  transactions: readonly Transaction[],
  versions: RegisterVersions,
): ReadonlyMap<Version, ReadonlySet<number>> {
  const accesses: Access[] = [];
  for (const version of versions.values()) {
    if (version.writer !== NO_WRITER) accesses.push({ transaction: version.writer, version, isWrite: true });
    for (const transaction of version.readers) accesses.push({ transaction, version, isWrite: false });
  }
  // Transactions are numbered in invocation order. Within one, the reads of other writers' versions precede its write.
  accesses.sort((left, right) => left.transaction - right.transaction || Number(left.isWrite) - Number(right.isWrite));
  const next = new Map<Version, Set<number>>();
  const last = new Map<ProcessName, Access>();
  for (const access of accesses) {
    const { operation, outcome } = itemAt(transactions, access.transaction);
    const before = last.get(operation.process);
    // A transaction with an unknown outcome may take effect after its process's later transactions.
    if (outcome === 'committed') last.set(operation.process, access);
    const { writer } = access.version;
    if (before === undefined || before.transaction === access.transaction || writer === NO_WRITER) continue;
    // The initial version needs no entry, because it precedes all others anyway.
    if (before.version === access.version || before.version.writer === NO_WRITER) continue;
    getOrInsert(next, before.version, () => new Set()).add(writer);
  }
  return next;
}
