import { queueMicrotask } from '../../../runtime/node/real-time.js';
import { isOpenCall, type AwaitListener, type Origin, type Readers } from './readers.js';

/**
 * Finds out which calls the async functions in a race are awaiting, so that these calls stop when their function loses.
 *
 * JavaScript does not reveal that, so it is deduced by counting. In `Promise.race([flow(), run.sleep(…)])`, the race
 * gets one unknown promise, and there has just been one `await` that belongs to no other entrant. So that `await` is in
 * `flow`, and the promise of `flow` *adopts* it. When the awaited call ends, only `flow` is resumed, so it adopts the
 * `await`s of that turn too. If the numbers differ, nothing is adopted.
 */
export class AsyncEntrants implements AwaitListener {
  /** The promises that this turn has awaited, in order, except for the adopted ones. */
  readonly #awaitedInTurn: Readers[] = [];
  /** The index of the first of those that is an open call. */
  #firstCallIndex = Infinity;
  /** The open calls that earlier turns have awaited, and that no entrant has adopted. */
  readonly #unowned = new Set<Origin>();

  /** The promises that async functions have returned in this turn, in order, except for the adopted ones. */
  readonly #returned: Readers[] = [];

  awaited(readers: Readers, isReturned: boolean): void {
    if (isReturned) this.#returned.push(readers);
    const index = this.#awaitedInTurn.push(readers) - 1;
    if (isOpenCall(readers)) this.#firstCallIndex = Math.min(this.#firstCallIndex, index);
  }

  /** @param entrants The promises of a new race that do not come from a call, and have been in no race before. */
  entered(entrants: readonly Readers[]): void {
    const awaited = this.#awaitedInTurn;
    const first = awaited.length - entrants.length;
    // Any other `await` of a call could be an entrant's too. That of a race is in the caller or in a sibling.
    if (entrants.length === 0 || this.#unowned.size > 0) return;
    if (this.#firstCallIndex === Infinity) this.#adoptReturned(entrants);
    if (first < 0 || this.#firstCallIndex < first) return;
    this.#firstCallIndex = Infinity;
    awaited.splice(first).forEach((readers, index) => entrants[index]?.adopt(readers));
  }

  /** A function that returns a promise before its first `await` reads that promise only in the next microtask. */
  #adoptReturned(entrants: readonly Readers[]): void {
    const start = this.#returned.length;
    queueMicrotask(() => {
      if (this.#returned.length - start !== entrants.length || entrants.some(({ hasAdopted }) => hasAdopted)) return;
      this.#returned.splice(start).forEach((readers, index) => {
        this.#awaitedInTurn.splice(this.#awaitedInTurn.lastIndexOf(readers), 1);
        entrants[index]?.adopt(readers);
      });
      const index = this.#awaitedInTurn.findIndex(isOpenCall);
      this.#firstCallIndex = index === -1 ? Infinity : index;
    });
  }

  turnStarted(delivered: Origin): void {
    this.#unowned.delete(delivered);
  }

  /** @param resumed The entrant that this turn's outcome has resumed, if it is known and still pending. */
  turnEnded(resumed: Readers | undefined): void {
    for (const readers of this.#awaitedInTurn) {
      if (resumed !== undefined) resumed.adopt(readers);
      else if (isOpenCall(readers)) this.#unowned.add(readers.origin);
    }
    this.#awaitedInTurn.length = this.#returned.length = 0;
    this.#firstCallIndex = Infinity;
  }
}
