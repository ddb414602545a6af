import { IMPOSSIBLE, type CompiledHistory } from '../compiled-history.js';
import { getOrInsert, itemAt } from '../../../../runtime/collections/lists.js';

/** A `read` never changes the state. An `overwrite` leads to one state from every state. An `update` may do anything. */
export type Effect = 'read' | 'overwrite' | 'update';

/**
 * Learns the effect of each operation by watching the model, so that custom models need no hints. It starts with the
 * strongest assumption for each operation name, and weakens it when a transition contradicts it. For example, `add(1)`
 * counts as an overwrite until it has led to two different states, and then as an update.
 *
 * A search must start again when `revision` changes. Before it concludes that no order exists, it must `apply` each
 * available operation to each state that it has reached.
 */
export class Effects<State> {
  revision = 0;
  /** The number of transitions tried so far. */
  steps = 0;
  /** Indexed by operation. Operations with the same name share an entry. */
  private readonly assumed: readonly { effect: Effect }[];
  /** Indexed by operation: the state that it led to when it was first applied as an overwrite. */
  private readonly overwritten: number[] = [];

  constructor(private readonly history: CompiledHistory<State>) {
    const byName = new Map<string, { effect: Effect }>();
    // A model with `isRead` has named its reads, so no other operation is assumed to be one.
    const strongest: Effect = history.model.isRead === undefined ? 'read' : 'overwrite';
    this.assumed = history.operations.map(({ f, result }, operation) => {
      const isRead = history.isRead[operation] === 1;
      // A refused operation usually changes nothing, unlike the other operations with its name.
      const name = `${isRead} ${result === false} ${f}`;
      return getOrInsert(byName, name, () => ({ effect: isRead ? 'read' : strongest }));
    });
  }

  of(operation: number): Effect {
    return itemAt(this.assumed, operation).effect;
  }

  /**
   * Whether `of(operation)` is a guess that could be wrong. `update` cannot be, and the model's `isRead` is trusted.
   */
  isAssumed(operation: number): boolean {
    return this.history.isRead[operation] !== 1 && this.of(operation) !== 'update';
  }

  /** Returns the state after the operation, or IMPOSSIBLE. Weakens the guess if the transition contradicts it. */
  apply(state: number, operation: number): number {
    this.steps++;
    const after = this.history.next(state, operation);
    const effect = this.of(operation);
    if (effect === 'update') return after;
    if (effect === 'read') {
      const hasChangedState = after !== state && after !== IMPOSSIBLE;
      if (hasChangedState) this.weaken(operation, this.isAssumed(operation) ? 'overwrite' : 'update');
    } else {
      if (after !== IMPOSSIBLE) this.overwritten[operation] ??= after;
      if (after !== this.overwritten[operation]) this.weaken(operation, 'update');
    }
    return after;
  }

  private weaken(operation: number, effect: Effect): void {
    itemAt(this.assumed, operation).effect = effect;
    this.revision++;
  }
}
