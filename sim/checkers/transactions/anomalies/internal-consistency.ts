import { itemAt } from '../../../../runtime/collections/lists.js';
import type { Plain } from '../../../../runtime/schema/data.js';
import { plainKey } from '../../linearizability/index.js';
import type { Findings } from './findings.js';
import type { Step, Transaction, TransactionHistory } from '../history/transaction.js';
import { formatValue } from '../history/format-value.js';
import type { Write, WritesByValue } from '../history/writes.js';

/** An invalid read that can be detected from its own transaction alone. */
interface InvalidRead {
  readonly name: 'internal' | 'future-read';
  readonly read: Step;
  readonly explain: () => string;
}

/**
 * Checks the internal consistency of each transaction. A read must reflect the transaction's earlier reads and writes,
 * and none of its later writes. For example, `w(x, 1), r(x) = 2` is an `internal` anomaly, and `r(x) = 1, w(x, 1)` is a
 * `future-read`. For lists, call `findListOrders` first, because it sets each append's `place` in its list.
 */
export function checkInternalConsistency(
  history: TransactionHistory,
  writes: readonly WritesByValue[],
  findings: Findings,
): void {
  const check = history.workload === 'list-append' ? checkLists : checkRegisters;
  history.transactions.forEach((transaction, number) => {
    if (transaction.outcome !== 'committed' || transaction.steps.length < 2) return;
    const ownWriteOf = ({ key, value = null }: Step): Write | undefined => {
      const write = writes[key]?.get(plainKey(value));
      return write?.transaction === number ? write : undefined;
    };
    const invalidRead = check(transaction, ownWriteOf);
    if (invalidRead === undefined) return;
    const { name, read, explain } = invalidRead;
    const what = `T1 read ${history.keyNames[read.key] ?? ''} = ${formatValue(read.value)}`;
    findings.add(name, [number], () => `${what}, ${explain()}`);
  });
}

/** What a transaction knows about a list: its last read, if any, and the elements that it has appended since. */
interface KnownList {
  readonly read: Step | undefined;
  readonly appended: Plain[];
}

function checkLists({ steps }: Transaction, ownWriteOf: (step: Step) => Write | undefined): InvalidRead | undefined {
  const known = new Map<number, KnownList>();
  for (const step of steps) {
    const { key, isWrite, value } = step;
    const before = known.get(key);
    if (isWrite) {
      const { read, appended }: KnownList = before ?? { read: undefined, appended: [] };
      const place = ownWriteOf(step)?.place;
      // If this append's index in the list is below the length of an earlier read, that read already contained it.
      const wasAlreadyRead = read !== undefined && place !== undefined && place < asList(read.value).length;
      if (wasAlreadyRead) return futureRead(read, step);
      appended.push(value ?? null);
      known.set(key, { read, appended });
    } else if (value !== undefined) {
      if (before !== undefined && !isContinued(before, asList(value))) {
        const expected = [...asList(before.read?.value), ...before.appended];
        const start = before.read === undefined ? 'a list that ends with ' : '';
        return internal(step, () => `but its own earlier steps imply ${start}${formatValue(expected)}`);
      }
      known.set(key, { read: step, appended: [] });
    }
  }
  return undefined;
}

/** Whether `list` is the last read followed by the appended elements. Without a read, it must only end with those. */
function isContinued({ read, appended }: KnownList, list: readonly Plain[]): boolean {
  const before = asList(read?.value);
  const start = list.length - appended.length;
  if (start < 0 || (read !== undefined && start !== before.length)) return false;
  return (
    appended.every((element, index) => isSame(element, list[start + index])) &&
    before.every((element, index) => isSame(element, list[index]))
  );
}

function checkRegisters(
  { steps }: Transaction,
  ownWriteOf: (step: Step) => Write | undefined,
): InvalidRead | undefined {
  const known = new Map<number, Step>();
  for (const [index, step] of steps.entries()) {
    const { key, isWrite, value } = step;
    if (value === undefined) continue;
    if (!isWrite) {
      const write = ownWriteOf(step);
      if (write !== undefined && write.step > index) return futureRead(step, itemAt(steps, write.step));
      const before = known.get(key);
      if (before !== undefined && !isSame(before.value, value)) {
        const did = before.isWrite ? 'written' : 'read';
        return internal(step, () => `although it had just ${did} ${formatValue(before.value)}`);
      }
    }
    known.set(key, step);
  }
  return undefined;
}

function internal(read: Step, explain: () => string): InvalidRead {
  return { name: 'internal', read, explain };
}

function futureRead(read: Step, { value }: Step): InvalidRead {
  return { name: 'future-read', read, explain: () => `but did not write ${formatValue(value)} until a later step` };
}

function asList(value: Plain | undefined): readonly Plain[] {
  return (value ?? []) as readonly Plain[];
}

function isSame(one: Plain | undefined, other: Plain | undefined): boolean {
  return one === other || plainKey(one ?? null) === plainKey(other ?? null);
}
