import { getOrInsert, itemAt } from '../../../../runtime/collections/lists.js';
import type { Findings } from './findings.js';
import type { Step, Transaction, TransactionHistory } from '../history/transaction.js';
import { formatValue } from '../history/format-value.js';

/** Identifies the version that a read observed, or returns undefined if it is unknown. */
export type VersionOf = (read: Step) => string | number | undefined;

/**
 * Finds pairs of transactions that read the same version of a key and then wrote to that key. The second writer always
 * missed the first writer's update, so the order of the two writes does not need to be known.
 */
export function findLostUpdates(history: TransactionHistory, versionOf: VersionOf, findings: Findings): void {
  const { transactions, keyNames } = history;
  /** For each key and version, the first transaction that read it and then wrote. */
  const updaters = keyNames.map(() => new Map<string | number, number>());
  transactions.forEach((transaction, number) => {
    if (transaction.outcome !== 'committed') return;
    for (const read of readsBeforeWrites(transaction)) {
      const version = versionOf(read);
      if (version === undefined) continue;
      const other = getOrInsert(itemAt(updaters, read.key), version, () => number);
      if (other === number) continue;
      const name = itemAt(keyNames, read.key);
      findings.add(
        'lost-update',
        [other, number],
        () => `T1 and T2 both read ${name} = ${formatValue(read.value)} and then wrote to it`,
      );
    }
  });
}

/** Finds the keys that the transaction first read and then wrote. Returns the first read of each such key. */
function readsBeforeWrites({ steps }: Transaction): readonly Step[] {
  const first = new Map<number, Step>();
  const updates = new Set<Step>();
  for (const step of steps) {
    const before = first.get(step.key);
    if (before === undefined) first.set(step.key, step);
    else if (step.isWrite && !before.isWrite) updates.add(before);
  }
  return [...updates];
}
