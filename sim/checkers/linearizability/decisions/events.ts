import { isOpen, type Operation } from '../../histories/index.js';

export interface CallOrReturn {
  readonly operation: Operation;
  readonly isCall: boolean;
}

/** Lists events in time order. On a tie the invocation comes first, so that the two operations are concurrent. */
export function eventsOf(operations: readonly Operation[]): readonly CallOrReturn[] {
  const events: (CallOrReturn & { readonly at: number })[] = [];
  for (const operation of operations) {
    events.push({ operation, isCall: true, at: operation.calledAt });
    if (!isOpen(operation)) events.push({ operation, isCall: false, at: operation.returnedAt });
  }
  return events.sort((left, right) => left.at - right.at || Number(right.isCall) - Number(left.isCall));
}
