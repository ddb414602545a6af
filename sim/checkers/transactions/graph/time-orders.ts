// Adds the edges that come from when transactions ran. A transaction is its index in `transactions`. To link it to many
// others would take many edges, so a `Fan` links it to a whole range of a list through a few helper vertices.
import { countLeading } from '../../../../runtime/collections/binary-search.js';
import { isOpen } from '../../histories/index.js';
import { Fan } from './fan.js';
import { KIND, type GraphBuilder } from './graph.js';
import type { Transaction } from '../history/transaction.js';
import { itemAt } from '../../../../runtime/collections/lists.js';

/**
 * Adds an edge from each transaction to those that started after it completed. Edges that follow by transitivity are
 * omitted. A transaction with an unknown outcome never completes, so it precedes no other.
 */
export function addRealTimeOrder(
  graph: GraphBuilder,
  transactions: readonly Transaction[],
  committed: readonly number[],
): void {
  const calledAt = (transaction: number): number => itemAt(transactions, transaction).operation.calledAt;
  const returnedAt = (transaction: number): number => itemAt(transactions, transaction).operation.returnedAt;
  const byCall = committed.toSorted((left, right) => calledAt(left) - calledAt(right));
  const calls = byCall.map(calledAt);
  /** For each index of `byCall`, the earliest completion among the transactions from there on. */
  const firstReturns = calls.map(() => Infinity);
  let firstReturn = Infinity;
  for (let place = byCall.length - 1; place >= 0; place--) {
    firstReturn = Math.min(firstReturn, returnedAt(itemAt(byCall, place)));
    firstReturns[place] = firstReturn;
  }
  const fan = new Fan(graph, byCall);
  for (const transaction of byCall) {
    const firstSuccessor = firstAfter(calls, returnedAt(transaction));
    const successorReturnedAt = firstReturns[firstSuccessor];
    if (successorReturnedAt === undefined) continue;
    // A transaction that started after some successor completed is reached through that successor.
    const firstIndirect = firstAfter(calls, successorReturnedAt);
    fan.linkRange(transaction, KIND.realtime, firstSuccessor, firstIndirect);
  }
}

/**
 * Adds an edge from each transaction to the later transactions of the same process (client). Transactions with
 * different `operation.key` values come from independent histories (jepsen.independent) and are not linked.
 */
export function addProcessOrder(
  graph: GraphBuilder,
  transactions: readonly Transaction[],
  committed: readonly number[],
): void {
  const operationOf = (transaction: number): Transaction['operation'] => itemAt(transactions, transaction).operation;
  for (const ofKey of Map.groupBy(committed, (transaction) => operationOf(transaction).key).values()) {
    for (const own of Map.groupBy(ofKey, (transaction) => operationOf(transaction).process).values()) {
      const fan = new Fan(graph, own);
      own.forEach((transaction, place) => {
        // A transaction with an unknown outcome may take effect after its process's later ones.
        if (!isOpen(operationOf(transaction))) fan.linkRange(transaction, KIND.process, place + 1, own.length);
      });
    }
  }
}

/** Returns the first index in a sorted list whose value is greater than `limit`. */
export function firstAfter(rising: readonly number[], limit: number): number {
  return countLeading(rising, (value) => value <= limit);
}
