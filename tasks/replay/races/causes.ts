import { promiseHooks } from 'node:v8';
import { getOrInsert } from '../../../runtime/collections/lists.js';
import { ownerOfRunningCode } from '../../../service/process/user-code.js';

/** The functions whose promises are being followed, by the owner of their code. */
const followed = new Map<object | undefined, Causes>();
let stopHooks: (() => void) | undefined;

/**
 * Records which earlier turns each turn of a durable function depends on. A turn that settles a promise depends on the
 * turns that have awaited it. A turn that awaits a settled promise depends on the turn that settled it.
 *
 * Only V8's hooks reveal the promises of async functions, and they slow down all promises. So recording starts only
 * once two calls are open at the same time. Until then, each turn depends on the one before it.
 */
export class Causes {
  /** The number of the current turn. */
  turn = 0;
  #firstRecordedTurn = Infinity;
  readonly #causes = new Map<number, number[]>();
  /** For each promise: the turn that settled it, or the turns that are waiting for it. */
  readonly #turns = new WeakMap<Promise<unknown>, number | number[]>();
  #owner: object | undefined;

  turnStarted(turn: number, owner: object, openCallCount: number): void {
    this.turn = turn;
    if (openCallCount > 1) this.#firstRecordedTurn = Math.min(this.#firstRecordedTurn, turn);
    if (turn < this.#firstRecordedTurn) return;
    followed.set((this.#owner = owner), this);
    stopHooks ??= promiseHooks.createHook({
      init: (_promise, parent?: Promise<unknown>) => parent && followed.get(ownerOfRunningCode())?.awaited(parent),
      settled: (promise) => followed.get(ownerOfRunningCode())?.settled(promise),
    }) as () => void;
  }

  turnEnded(): void {
    if (!followed.delete(this.#owner) || followed.size > 0) return;
    stopHooks?.();
    stopHooks = undefined;
  }

  awaited(promise: Promise<unknown>): void {
    const turns = this.#turns.get(promise);
    if (typeof turns === 'number') this.add(turns);
    else if (turns === undefined) this.#turns.set(promise, [this.turn]);
    else turns.push(this.turn);
  }

  settled(promise: Promise<unknown>): void {
    const turns = this.#turns.get(promise) ?? [];
    if (typeof turns === 'number' || this.turn < this.#firstRecordedTurn) return;
    for (const turn of turns) this.add(turn);
    this.#turns.set(promise, this.turn);
  }

  /** Makes the current turn depend on an earlier one. */
  add(cause: number): void {
    if (cause >= this.#firstRecordedTurn && cause < this.turn)
      getOrInsert(this.#causes, this.turn, () => []).push(cause);
  }

  /** Returns a test of whether a turn is one of these, or one that they depend on. */
  pastOf(turns: Iterable<number>): (turn: number) => boolean {
    const past = new Set(turns);
    for (const turn of past) for (const cause of this.#causes.get(turn) ?? []) past.add(cause);
    return (turn) => turn < this.#firstRecordedTurn || past.has(turn);
  }
}
