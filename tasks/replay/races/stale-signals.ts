import { getOrInsert } from '../../../runtime/collections/lists.js';
import { labelOf } from '../../../service/journal/records.js';
import type { Operation } from '../operation.js';
import { staleSignalReason } from '../reasons.js';
import type { SignalMessage } from '../waits.js';

/**
 * Finds a signal that may confirm an effect which the run has compensated. For example, a charge loses its response, the
 * function catches the error and waits for the provider's webhook, and would ship although the charge was refunded.
 *
 * A signal is *stale* if it was sent between the start of a step that failed in doubt and the end of its compensation,
 * and its wait was called together with that step or after its failure. A name that the function had read before it
 * called the step is the input of a loop, and is never stale. A child that has compensated a step counts like such a step.
 */
export class StaleSignals {
  /** Why the run must fail, if it must. */
  reason: string | undefined;
  /** The steps and children that have failed in doubt, and the waits that have taken a signal, by the turn of the call. */
  readonly #callsByTurn = new Map<number, { failures: Operation[]; waits: Operation[] }>();
  /** The position of the first signal of each name. */
  readonly #firstPositions = new Map<string, number>();
  readonly #failures: Operation[] = [];
  #lastWait: Operation | undefined;

  /** Called after the turn that has delivered an outcome. */
  delivered(operation: Operation): void {
    const { signalName, outcome, previousEffect, previousReversal, readers, isKept } = operation;
    if (isCompensatedFailure(operation)) {
      const { failures, waits } = this.#calledWith(operation);
      failures.push(operation);
      this.#failures.push(operation);
      for (const wait of waits) this.#check(operation, wait);
      if (operation.isCancelledLoser && this.#lastWait !== undefined) this.#check(operation, this.#lastWait);
    }
    if (signalName === undefined || outcome.value === undefined) return;
    getOrInsert(this.#firstPositions, signalName, () => operation.position);
    // A listener only sets a flag.
    if (outcome.sentMs === undefined || isKept || !readers.wasAwaited) return;
    const { failures, waits } = this.#calledWith(operation);
    waits.push(operation);
    this.#lastWait = operation;
    for (const failure of failures) this.#check(failure, operation);
    for (const earlier of [previousEffect, previousReversal])
      if (earlier !== undefined && isCompensatedFailure(earlier)) this.#check(earlier, operation);
  }

  /** Returns why the run must not pass these buffered signals to a new journal, which would not know of the compensation. */
  whyNotToPassOn(signals: Iterable<SignalMessage>): string | undefined {
    for (const { atMs, body } of signals) {
      const failure = this.#failures.find((one) => this.#isStale(one, body.name, atMs));
      if (failure !== undefined) return staleSignalReason(`the unread signal ${JSON.stringify(body.name)}`, failure);
    }
    return undefined;
  }

  #calledWith({ calledInTurn }: Operation): { failures: Operation[]; waits: Operation[] } {
    return getOrInsert(this.#callsByTurn, calledInTurn, () => ({ failures: [], waits: [] }));
  }

  #check(failure: Operation, wait: Operation): void {
    if (this.#isStale(failure, wait.signalName ?? '', wait.outcome.sentMs ?? -Infinity))
      this.reason ??= staleSignalReason(`the signal of ${labelOf(wait)}`, failure);
  }

  #isStale(
    { started, outcome, hasUndo, compensation, calledInTurn }: Operation,
    name: string,
    sentMs: number,
  ): boolean {
    const isOwnCompensation = hasUndo && outcome.error !== undefined;
    const reversedMs = isOwnCompensation ? (compensation?.ended?.atMs ?? Infinity) : outcome.atMs;
    if (sentMs <= (started?.atMs ?? Infinity) || sentMs > reversedMs) return false;
    return (this.#firstPositions.get(name) ?? Infinity) >= calledInTurn;
  }
}

function isCompensatedFailure({ outcome, isKept, isHarmless }: Operation): boolean {
  const isCompensated = outcome.hasReversed ?? (outcome.error !== undefined && outcome.owesUndo === true);
  return isCompensated && !isKept && !isHarmless;
}
