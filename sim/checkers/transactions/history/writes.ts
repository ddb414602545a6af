import { itemAt } from '../../../../runtime/collections/lists.js';
import { HistoryError } from '../../histories/index.js';
import { plainKey } from '../../linearizability/index.js';
import type { Budget } from '../budget.js';
import type { Transaction, TransactionHistory } from './transaction.js';
import { formatValue } from './format-value.js';

/** A value that a transaction wrote or appended to a key. */
export interface Write {
  readonly transaction: number;
  /** The index of the step within the transaction. */
  readonly step: number;
  /** True if this is the transaction's last write to the key. Other transactions must not see its earlier writes. */
  isLast: boolean;
  /** Whether a committed transaction read it. */
  isSeen: boolean;
  /** For an append, its position in the longest read of the list, if that read has it. */
  place: number | undefined;
}

const REMEDY = 'Write each value to a key only once, so that each read identifies its writer.';

/** The writes to one key, indexed by value. */
export type WritesByValue = ReadonlyMap<string | number, Write>;

/**
 * Indexes all writes. Each value must be written to a key only once, so that it identifies its writer. Only an aborted
 * write may be retried with the same value.
 * @throws OutOfTime
 * @throws HistoryError if a value has two writers.
 */
export function collectWrites(history: TransactionHistory, file: string, budget: Budget): readonly WritesByValue[] {
  const { transactions, keyNames } = history;
  const byKey = keyNames.map(() => new Map<string | number, Write>());
  transactions.forEach(({ steps, outcome, operation }, transaction) => {
    const own = new Map<number, Write>();
    budget.spend(steps.length);
    for (const [step, { isWrite, key, value = null }] of steps.entries()) {
      if (!isWrite) continue;
      const writes = itemAt(byKey, key);
      const identity = plainKey(value);
      const known = writes.get(identity);
      if (known !== undefined) {
        // Aborted transactions come last, so `known` is the retry if there was one.
        if (outcome === 'aborted') continue;
        const what = `${formatValue(value)} to ${itemAt(keyNames, key)}`;
        const other = itemAt(transactions, known.transaction).operation;
        throw new HistoryError(file, operation.line, `wrote ${what}, which line ${other.line} also wrote. ${REMEDY}`);
      }
      const before = own.get(key);
      if (before !== undefined) before.isLast = false;
      const write = { transaction, step, isLast: true, isSeen: false, place: undefined };
      own.set(key, write);
      writes.set(identity, write);
    }
  });
  return byKey;
}

/** Whether each transaction committed. One with an unknown outcome did if any of its writes was read. */
export function findCommitted(
  transactions: readonly Transaction[],
  writes: readonly WritesByValue[],
): readonly boolean[] {
  const isCommitted = transactions.map(({ outcome }) => outcome === 'committed');
  for (const ofKey of writes) {
    for (const { transaction, isSeen } of ofKey.values()) {
      if (isSeen && transactions[transaction]?.outcome === 'unknown') isCommitted[transaction] = true;
    }
  }
  return isCommitted;
}
