import { isOpen, type Operation } from '../../histories/index.js';

export interface CallOrReturn {
  readonly operation: Operation;
  readonly isCall: boolean;
}

/**
 * Lists invocations and completions in time order. An invocation sorts before a completion with the same time, so that
 * the two operations count as concurrent.
 */
export function eventsOf(operations: readonly Operation[]): readonly CallOrReturn[] {
  const events: (CallOrReturn & { readonly at: number })[] = [];
  for (const operation of operations) {
    events.push({ operation, isCall: true, at: operation.calledAt });
    if (!isOpen(operation)) events.push({ operation, isCall: false, at: operation.returnedAt });
  }
  return events.sort((left, right) => left.at - right.at || Number(right.isCall) - Number(left.isCall));
}
