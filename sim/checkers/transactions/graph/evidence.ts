import type { Budget } from '../budget.js';
import type { GraphBuilder, Kind } from './graph.js';
import type { Transaction } from '../history/transaction.js';

/** Names a transaction in an explanation: T1, T2 and so on if it is in the cycle, otherwise by its line number. */
export type Namer = (transaction: number) => string;

/** The dependencies between transactions that can be inferred from a history's reads. */
export interface Evidence {
  /**
   * Adds an edge for each dependency between committed transactions.
   * @throws OutOfTime
   */
  addTo(graph: GraphBuilder, budget: Budget): void;
  /** Explains a data dependency in one sentence. */
  explain(from: number, to: number, kind: Kind, nameOf: Namer): string;
}

export function keysOf(transaction: Transaction | undefined): ReadonlySet<number> {
  return new Set(transaction?.steps.map(({ key }) => key));
}
