import { isOpen, type Operation } from '../histories/index.js';
import type { Model } from './model.js';

/**
 * Double-checks a linearization that the search found, by replaying it on the model without any caching. The order must
 * contain each completed operation once, respect real-time order and reproduce every recorded result. This guards
 * against a wrong `legal` verdict from a bug in the search or in the model's `classOf` or `isRead`.
 */
export class OrderVerifier<State> {
  status: 'checking' | 'right' | 'wrong';
  private state: State;
  private at = 0;

  constructor(
    private readonly model: Model<State>,
    key: string | null,
    operations: readonly Operation[],
    private readonly order: readonly Operation[],
  ) {
    this.state = model.initial(key);
    this.status = hasAllOnce(operations, order) && respectsRealTime(order) ? 'checking' : 'wrong';
  }

  advance(steps: number): void {
    const until = Math.min(this.order.length, this.at + steps);
    for (; this.status === 'checking' && this.at < until; this.at++) {
      const operation = this.order[this.at];
      const after = operation && this.model.step(this.state, operation);
      if (after === undefined) this.status = 'wrong';
      else this.state = after;
    }
    if (this.status === 'checking' && this.at >= this.order.length) this.status = 'right';
  }
}

function hasAllOnce(operations: readonly Operation[], order: readonly Operation[]): boolean {
  const inOrder = new Set(order);
  if (inOrder.size !== order.length || !inOrder.isSubsetOf(new Set(operations))) return false;
  return operations.every((operation) => isOpen(operation) || inOrder.has(operation));
}

/** No operation may have completed before an earlier one of the order was invoked. */
function respectsRealTime(order: readonly Operation[]): boolean {
  let firstReturn = Infinity;
  for (const { calledAt, returnedAt } of order.toReversed()) {
    if (firstReturn < calledAt) return false;
    firstReturn = Math.min(firstReturn, returnedAt);
  }
  return true;
}
