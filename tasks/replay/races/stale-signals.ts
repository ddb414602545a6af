import { getOrInsert } from '../../../runtime/collections/lists.js';
import { labelOf } from '../../../service/journal/records.js';
import type { Operation } from '../operation.js';
import { staleSignalReason } from '../reasons.js';
import type { SignalMessage } from '../waits.js';

/**
 * Finds a signal that may confirm an effect which the run has compensated. For example, a charge loses its response, the
 * function catches the error and waits for the provider's webhook, and would ship although the charge was refunded.
 *
 * A signal is *stale* if it was sent between the first start of a step that failed in doubt and the end of its
 * compensation. It does not matter where the function awaits it, or whether a listener gets it. A name that the
 * function had read before it called the step is the input of a loop, and is never stale. A child that has
 * compensated a step counts like such a step.
 */
export class StaleSignals {
  /** Why the run must fail, if it must. */
  reason: string | undefined;
  /** The position of the first signal of each name. */
  readonly #firstPositions = new Map<string, number>();
  /** The steps and children that have failed in doubt. */
  readonly #failures: Operation[] = [];
  /** The waits that have taken a signal, also in an earlier run. */
  readonly #waits: Operation[] = [];

  /** Called after the turn that has delivered an outcome, and for a child that ends after the function. */
  delivered(operation: Operation): void {
    const { signalName, outcome } = operation;
    if (isCompensatedFailure(operation)) {
      this.#failures.push(operation);
      for (const wait of this.#waits) this.#check(operation, wait);
    }
    if (signalName === undefined || outcome.value === undefined) return;
    getOrInsert(this.#firstPositions, signalName, () => operation.position);
    if (outcome.sentMs === undefined) return;
    this.#waits.push(operation);
    for (const failure of this.#failures) this.#check(failure, operation);
  }

  /** Returns why the run must not pass these buffered signals to a new journal, which would not know of the compensation. */
  whyNotToPassOn(signals: Iterable<SignalMessage>): string | undefined {
    for (const { atMs, body } of signals) {
      const failure = this.#failures.find((one) => this.#isStale(one, body.name, atMs));
      if (failure !== undefined) return staleSignalReason(`the unread signal ${JSON.stringify(body.name)}`, failure);
    }
    return undefined;
  }

  #check(failure: Operation, wait: Operation): void {
    if (this.#isStale(failure, wait.signalName ?? '', wait.outcome.sentMs ?? -Infinity))
      this.reason ??= staleSignalReason(`the signal of ${labelOf(wait)}`, failure);
  }

  #isStale(
    { firstStartedMs, earlier, outcome, hasUndo, compensation, calledInTurn }: Operation,
    name: string,
    sentMs: number,
  ): boolean {
    const isOwnCompensation = hasUndo && outcome.error !== undefined;
    const reversedMs = isOwnCompensation ? (compensation?.ended?.atMs ?? Infinity) : outcome.atMs;
    // An earlier run may have had the effect under the same key.
    const startedMs = earlier?.isOwed === true ? -Infinity : (firstStartedMs ?? Infinity);
    if (sentMs <= startedMs || sentMs > reversedMs) return false;
    return (this.#firstPositions.get(name) ?? Infinity) >= calledInTurn;
  }
}

function isCompensatedFailure({ outcome, isKept, isHarmless }: Operation): boolean {
  const isCompensated = outcome.hasReversed ?? (outcome.error !== undefined && outcome.owesUndo === true);
  return isCompensated && !isKept && !isHarmless;
}
