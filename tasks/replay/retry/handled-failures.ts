import { isFailure } from '../../../service/journal/records.js';
import type { Operation } from '../operation.js';

/**
 * Finds the failures that a retry has dealt with, in case the guard stops it. The next retry keeps those failures, and
 * repeats the others.
 *
 * A failure is handled once the function goes on to work that no earlier run has called. For example, if `charge` fails
 * and a catch block calls `invoice` for the first time, then `charge` must not run again. A function that ends by
 * itself shows more, because it throws the errors that it has collected: see `ReplayedFunction.handledTurns`.
 */
export class HandledFailures {
  readonly turns: number[] = [];
  /** The failures of this run after which the function has started no new work. */
  #undecided: Operation[] = [];
  /**
   * These count only when the next outcome is delivered, because they do not start if the retry stops in their turn.
   */
  #callsInTurn: Operation[] = [];

  requested(call: Operation): void {
    if (call.kind !== 'sleep') this.#callsInTurn.push(call);
  }

  delivered(call: Operation): void {
    this.#endTurn();
    if (!isFailure(call.outcome)) return;
    // An earlier run has already handled a kept failure.
    if (call.isKept) this.turns.push(call.turn);
    else this.#undecided.push(call);
  }

  #endTurn(): void {
    if (this.#callsInTurn.some(isNew)) {
      for (const { turn } of this.#undecided) this.turns.push(turn);
      this.#undecided = [];
    } else if (this.#callsInTurn.length > 0) {
      // A known step that fails and leads only to known calls, as in a `finally` block, has not been handled.
      this.#undecided = this.#undecided.filter(isNew);
    }
    this.#callsInTurn = [];
  }
}

function isNew({ earlier }: Operation): boolean {
  return earlier === undefined;
}
