import { getOrInsert } from '../../../runtime/collections/lists.js';
import type { Operation } from '../operation.js';
import { staleSignalReason } from '../reasons.js';

/**
 * Finds a signal that may confirm an effect which the run has compensated. For example, a charge loses its response, the
 * function catches the error and waits for the provider's webhook, and would ship although the charge was refunded.
 *
 * A signal is *stale* if it was sent between the start of a step that failed in doubt and the end of its compensation,
 * and its wait was called together with that step or after its failure. A name that the function had read before it
 * called the step is the input of a loop, and is never stale.
 */
export class StaleSignals {
  /** Why the run must fail, if it must. */
  reason: string | undefined;
  /** The steps and children that have failed in doubt, and the waits that have taken a signal, by the turn of the call. */
  readonly #callsByTurn = new Map<number, { failures: Operation[]; waits: Operation[] }>();
  /** The position of the first signal of each name. */
  readonly #firstPositions = new Map<string, number>();

  /** Called after the turn that has delivered an outcome. */
  delivered(operation: Operation): void {
    const { signalName, outcome, previousEffect, readers, isKept } = operation;
    if (isCompensatedFailure(operation)) {
      const { failures, waits } = this.#calledWith(operation);
      failures.push(operation);
      for (const wait of waits) this.#check(operation, wait);
    }
    if (signalName === undefined || outcome.value === undefined) return;
    getOrInsert(this.#firstPositions, signalName, () => operation.position);
    // A listener only sets a flag.
    if (outcome.sentMs === undefined || isKept || !readers.wasAwaited) return;
    const { failures, waits } = this.#calledWith(operation);
    waits.push(operation);
    for (const failure of failures) this.#check(failure, operation);
    if (previousEffect !== undefined && isCompensatedFailure(previousEffect)) this.#check(previousEffect, operation);
  }

  #calledWith({ calledInTurn }: Operation): { failures: Operation[]; waits: Operation[] } {
    return getOrInsert(this.#callsByTurn, calledInTurn, () => ({ failures: [], waits: [] }));
  }

  #check(failure: Operation, wait: Operation): void {
    const { started, compensation, calledInTurn } = failure;
    const { sentMs = -Infinity } = wait.outcome;
    if (sentMs <= (started?.atMs ?? Infinity) || sentMs > (compensation?.ended?.atMs ?? Infinity)) return;
    if ((this.#firstPositions.get(wait.signalName ?? '') ?? Infinity) >= calledInTurn)
      this.reason ??= staleSignalReason(wait, failure);
  }
}

function isCompensatedFailure(operation: Operation): boolean {
  const { outcome, isKept } = operation;
  return outcome.error !== undefined && outcome.owesUndo === true && !isKept && !operation.isHarmless;
}
