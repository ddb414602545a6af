import { Operation, type Work } from './operation.js';
import type { Compensation } from './port.js';
import { restoreValue } from './recorded-values.js';
import { labelOf, type Ended } from '../journal/records.js';

/** The compensations that a run owes, in the order in which their steps ended. */
export class Compensations {
  readonly #owed: Operation[] = [];
  #current: Operation | undefined;
  /** The step that `#current` compensates. */
  #compensated: Operation | undefined;
  readonly #stillRunning: Operation[] = [];

  get isEmpty(): boolean {
    return this.#owed.length === 0 && this.#current === undefined;
  }

  /** Valid once `next` has returned undefined. */
  get result(): Compensation | undefined {
    if (this.#current === undefined) return undefined;
    const error = this.#current.ended?.error;
    if (error !== undefined)
      return { state: 'UNDO_FAILED', reason: `${labelOf(this.#current)} failed: ${error.message}` };
    const stillRunning = this.#stillRunning.at(-1);
    if (stillRunning === undefined) return { state: 'UNDONE' };
    const reason = `${labelOf(stillRunning)} ignored its abort signal, and may have had its effect after its compensation`;
    return { state: 'UNDO_FAILED', reason };
  }

  stepEnded(operation: Operation, { error }: Ended): void {
    if (operation.request.undo === undefined || (error !== undefined && !operation.mayHaveHappened)) return;
    this.#owed.push(operation);
    if (operation.isStillRunning) this.#stillRunning.push(operation);
  }

  /** Owes the compensation that has failed again, and those that ran while their steps were still running. */
  resume(): void {
    if (this.#current?.ended?.error !== undefined) this.#owed.push(this.#compensated!);
    this.#owed.push(...this.#stillRunning.splice(0).filter((operation) => !this.#owed.includes(operation)));
    this.#current = undefined;
  }

  /** Returns the next compensation. There is none after one has failed, because earlier steps may depend on it. */
  next(): Operation | undefined {
    const compensated = this.#current?.ended?.error === undefined ? this.#owed.pop() : undefined;
    if (compensated === undefined) return undefined;
    this.#compensated = compensated;
    const { call, policy } = compensated.request.undo!;
    const undo: Work['call'] = (context) => call(restoreValue(compensated.ended!), context);
    this.#current = new Operation(compensated.step, { kind: 'undo', call: undo, policy }, compensated.scope);
    this.#current.earlier = compensated.earlier;
    return this.#current;
  }
}
