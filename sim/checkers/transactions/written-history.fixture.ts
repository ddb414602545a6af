import type { Plain } from '../../../runtime/schema/data.js';
import type { Operation } from '../histories/index.js';

type Steps = readonly (readonly [kind: 'append' | 'w' | 'r', key: string, value: Plain])[];

export interface WrittenTransaction {
  readonly steps: Steps;
  readonly process?: number;
  /** The start time of the transaction. By default all transactions are concurrent. */
  readonly from?: number;
  readonly to?: number;
}

/** Builds a transaction from shorthand steps: `txn('r x [1 2]', 'append x 3', 'w y nil')`. */
export function txn(...steps: readonly string[]): WrittenTransaction {
  return { steps: steps.map(stepOf) };
}

/** Like `txn`, with a start and end time. An end of Infinity means that the outcome is unknown. */
export function during(from: number, to: number, ...steps: readonly string[]): WrittenTransaction {
  return { ...txn(...steps), from, to };
}

/** Like `txn`, for a given process. Transactions of different processes are concurrent. */
export function by(process: number, ...steps: readonly string[]): WrittenTransaction {
  return { ...txn(...steps), process };
}

/** Converts transactions to operations. Each one's line number is its 1-based position. */
export function operationsOf(...transactions: readonly WrittenTransaction[]): readonly Operation[] {
  return transactions.map(({ steps, process, from, to }, index) => {
    const called = from ?? index + 1;
    const returned = to ?? 1000 + index;
    const isOpen = returned === Infinity;
    return {
      process: process ?? 100 + index,
      f: 'txn',
      key: null,
      argument: steps.map(([kind, key, value]) => [kind, key, kind === 'r' ? null : value]),
      result: isOpen ? undefined : steps,
      calledAt: called,
      returnedAt: returned,
      line: index + 1,
    };
  });
}

function stepOf(text: string): Steps[number] {
  const [kind, key = '', ...rest] = text.split(' ');
  const value = rest.join(' ').replaceAll(' ', ',').replace('nil', 'null');
  return [kind as 'append' | 'w' | 'r', key, JSON.parse(value) as Plain];
}
