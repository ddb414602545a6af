import { itemAt } from '../../../../runtime/collections/lists.js';
import type { Plain } from '../../../../runtime/schema/data.js';
import { HistoryError } from '../../histories/index.js';
import { plainKey } from '../../linearizability/index.js';
import type { Findings } from '../anomalies/findings.js';
import type { Step, TransactionHistory } from '../history/transaction.js';
import { formatValue } from '../history/format-value.js';
import type { WritesByValue } from '../history/writes.js';

/** The writer of a register's initial value. */
export const NO_WRITER = -1;

/** A transaction's final write to a register, and the transactions that read it. */
export interface Version {
  /** NO_WRITER for the initial value. */
  readonly writer: number;
  readonly value: Plain;
  readonly readers: Set<number>;
  /** The readers that then wrote to the register. Their versions come after this one. */
  readonly updaters: Set<number>;
}

/** The versions of one register, keyed by writer. */
export type RegisterVersions = ReadonlyMap<number, Version>;

/** `initial` is one value for all registers, or an object keyed by name in which missing registers are nil. */
function initialOf(initial: Plain, name: string): Plain {
  if (typeof initial !== 'object' || initial === null || Array.isArray(initial)) return initial;
  return Object.hasOwn(initial, name) ? ((initial as Readonly<Record<string, Plain>>)[name] ?? null) : null;
}

/**
 * Collects the versions of each register. Also records invalid reads in `findings` and marks the writes that were
 * observed.
 * @throws HistoryError if a transaction writes a register's initial value.
 */
export function findVersions(
  history: TransactionHistory,
  writes: readonly WritesByValue[],
  initial: Plain,
  findings: Findings,
  file: string,
): readonly RegisterVersions[] {
  const { transactions, keyNames } = history;
  const registers = keyNames.map((name, key) => {
    const value = initialOf(initial, name);
    const write = writes[key]?.get(plainKey(value));
    if (write !== undefined) {
      const problem = `wrote ${formatValue(value)} to ${name}, which is its initial value`;
      const remedy = 'Write a different value, so that each read identifies its writer.';
      throw new HistoryError(file, itemAt(transactions, write.transaction).operation.line, `${problem}. ${remedy}`);
    }
    return new Map<number, Version>([
      [NO_WRITER, { writer: NO_WRITER, value, readers: new Set(), updaters: new Set() }],
    ]);
  });
  writes.forEach((ofKey, key) => {
    for (const { transaction, step, isLast } of ofKey.values()) {
      const { steps, outcome } = itemAt(transactions, transaction);
      if (!isLast || outcome === 'aborted') continue;
      const value = steps[step]?.value ?? null;
      registers[key]?.set(transaction, { writer: transaction, value, readers: new Set(), updaters: new Set() });
    }
  });
  transactions.forEach(({ steps, outcome }, transaction) => {
    if (outcome !== 'committed') return;
    /** The last version of each key that the transaction has read, and not yet overwritten. */
    const seen = new Map<number, Version>();
    for (const step of steps) {
      if (step.isWrite) {
        seen.get(step.key)?.updaters.add(transaction);
        seen.delete(step.key);
        continue;
      }
      const writer = checkRead(history, writes, initial, findings, transaction, step);
      const version = writer === undefined || writer === transaction ? undefined : registers[step.key]?.get(writer);
      if (version === undefined) continue;
      version.readers.add(transaction);
      seen.set(step.key, version);
    }
  });
  return registers;
}

/** Validates a read and returns the writer of its value. Returns undefined if the writer is unknown or aborted. */
function checkRead(
  { transactions, keyNames }: TransactionHistory,
  writes: readonly WritesByValue[],
  initial: Plain,
  findings: Findings,
  reader: number,
  { key, value }: Step,
): number | undefined {
  if (value === undefined) return undefined;
  const name = itemAt(keyNames, key);
  const read = `T1 read ${name} = ${formatValue(value)}`;
  const write = writes[key]?.get(plainKey(value));
  if (write === undefined) {
    const first = initialOf(initial, name);
    if (plainKey(first) === plainKey(value)) return NO_WRITER;
    findings.add(
      'garbage-read',
      [reader],
      () => `${read}, which no transaction wrote; the initial value is ${formatValue(first)}`,
    );
    return undefined;
  }
  write.isSeen = true;
  const { transaction, isLast } = write;
  if (transactions[transaction]?.outcome === 'aborted') {
    findings.add('G1a', [reader, transaction], () => `${read}, which T2 wrote, but T2 aborted`);
    return undefined;
  }
  if (!isLast && transaction !== reader) {
    findings.add('G1b', [reader, transaction], () => `${read}, an intermediate value that T2 wrote and then overwrote`);
  }
  return transaction;
}
