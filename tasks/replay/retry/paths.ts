import { isFailure, type Earlier } from '../../../service/journal/records.js';
import type { Operation } from '../operation.js';

/** Compares the outcomes that lead to a call in a retry with those that led to it in an earlier run. */
export class RetryPaths {
  /** A stopped function cannot throw the errors that it has collected. So only a failure that led to new work counts. */
  readonly handledTurns: number[] = [];
  readonly called = new Map<string | undefined, Operation>();
  readonly inFlight = new Set<Operation>();
  readonly #calledCode = new Set<string>();
  /** The sleeps and compensated steps that are called elsewhere than before. They have no key, so they are not checked. */
  readonly #moved = new Set<string>();
  /** Every run has had the same successes and failures before this turn. */
  readonly #forkTurn: number = Infinity;
  readonly #sinceFork = new Map<string, Operation>();
  /** For a step, how many of `#sinceFork` led to it in the run that first called it. */
  readonly #causeCounts = new Map<string | undefined, number>();
  /** The failures of this run after which the function has started no new work. */
  #undecided: Operation[] = [];
  /** The calls of this turn. They do not start if the retry stops in it. */
  readonly #calls: Operation[] = [];

  constructor(private readonly steps: ReadonlyMap<string, Earlier>) {
    for (const { late } of steps.values()) if (late) this.#forkTurn = Math.min(this.#forkTurn, late.since ?? 0);
  }

  requested(operation: Operation): void {
    const { earlier } = operation;
    if (earlier?.after !== undefined && !earlier.late && !this.isInPlace(operation)) this.#moved.add(operation.step);
    this.called.set(operation.step, operation);
    this.inFlight.add(operation);
    this.#calledCode.add(operation.code);
    if (operation.kind !== 'sleep') this.#calls.push(operation);
  }

  delivered(operation: Operation): void {
    if (this.#calls.some(isNew)) for (const { turn } of this.#undecided.splice(0)) this.handledTurns.push(turn);
    else if (this.#calls.length > 0) this.#undecided = this.#undecided.filter(isNew);
    this.#calls.length = 0;
    this.inFlight.delete(operation);
    const { step, turn } = operation;
    if (!isFailure(operation.ended!)) return;
    if (turn >= this.#forkTurn) this.#sinceFork.set(step, operation);
    if (operation.isKept) this.handledTurns.push(turn);
    else this.#undecided.push(operation);
  }

  /** Whether the same step leads to the call as before. In `Promise.all`, a kept failure can replace a repeated one. */
  isInPlace({ origin, earlier }: Operation): boolean {
    const { after } = origin!;
    return !this.#moved.has(after) && (after === earlier!.after || this.#sinceFork.get(after)?.isKept === true);
  }

  /** Finds a failure that may have led to this call, but did not lead to the earlier call with its name. */
  otherCause({ earlier }: Operation): Operation | undefined {
    if (this.#causeCount(earlier!) === this.#sinceFork.size) return undefined;
    const { path } = this.#pathTo(earlier!, new Map());
    return [...this.#sinceFork.values()].findLast(({ step }) => !path.has(step));
  }

  /** Whether the call comes from another concurrent branch than before, and not from the code after both branches. */
  isInOtherBranch(operation: Operation): boolean {
    // The next item of a pool goes to whichever branch is free. Earlier items have had its code under other names.
    if (this.#calledCode.has(operation.code)) return false;
    const source = this.called.get(this.#pathTo(operation.earlier!, this.called).start);
    const [before, now] = [this.#chainOf(source), this.#chainOf(operation)];
    if (source === undefined || now.has(source)) return false;
    const isCaught = (one: Operation): boolean =>
      one.error !== undefined && one.turn < this.#forkTurn && !before.has(one);
    return [...now].some(isCaught) || [...this.inFlight].some((one) => this.#chainOf(one).has(source));
  }

  /** The call, and the steps that have led to it in this run. */
  #chainOf(last: Operation | undefined): Set<Operation> {
    const chain = new Set<Operation>();
    for (let one = last; one !== undefined; one = this.called.get(one.origin?.after)) chain.add(one);
    return chain;
  }

  /** The counts are cached, so that a long loop is not walked again for each item. */
  #causeCount(step: Earlier): number {
    const { start, path } = this.#pathTo(step, this.#causeCounts);
    let count = this.#causeCounts.get(start) ?? 0;
    for (const id of [...path].reverse()) this.#causeCounts.set(id, (count += Number(this.#sinceFork.has(id))));
    return count;
  }

  /** The steps that led to the earlier call, latest first, back to a step that is in `known`. */
  #pathTo({ after }: Earlier, known: ReadonlyMap<unknown, unknown>): { start: string | undefined; path: Set<string> } {
    const path = new Set<string>();
    let id = after;
    for (; id !== undefined && !known.has(id) && !path.has(id); id = this.steps.get(id)?.after) path.add(id);
    return { start: id, path };
  }
}

function isNew({ earlier }: Operation): boolean {
  return earlier === undefined;
}
