import { assert } from '../../../runtime/assert.js';
import { isFailure, type Earlier } from '../../../service/journal/records.js';
import type { Operation } from '../operation.js';

/** The steps that led to a call in an earlier run. */
interface EarlierPath {
  /** Their ids, latest first. */
  readonly steps: ReadonlySet<string>;
  /** The step at which the walk back stopped. It is not in `steps`. Undefined if the journal names none. */
  readonly stoppedAt: string | undefined;
}

/**
 * Compares how a retry reaches a call with how an earlier run reached it. A step "leads to" the calls that the function
 * makes when it gets that step's outcome.
 *
 * A call that came after the failure keeps its idempotency key, unless another failure or another concurrent branch now
 * leads to it. For example:
 *
 *     try {
 *       await run.step('a', a);
 *       await run.step('b', b);
 *     } catch (error) {
 *       await run.step('alert', alert);
 *       throw error;
 *     }
 *
 * In the first run `a` fails, and leads to `alert`. In the retry `a` succeeds and `b` fails. The key of `alert` belongs
 * to the failure of `a`, so `otherFailureBefore` returns `b`, and `RetryGuard` stops the retry.
 */
export class RetryPaths {
  /** This run's calls, by step id. */
  readonly #calls = new Map<string, Operation>();
  /** The calls whose outcome the function has not got yet. */
  readonly #inFlight = new Set<Operation>();
  /** The `Operation.code` of every call. */
  readonly #calledCode = new Set<string>();
  /** The sleeps and compensated steps that are called elsewhere than before. They have no key, so they are not checked. */
  readonly #movedSteps = new Set<string>();
  /** The fork is the first turn whose outcome can differ between the runs. Before it, all had the same outcomes. */
  readonly #forkTurn: number;
  /** This run's failures from the fork on, by step id. */
  readonly #failuresSinceFork = new Map<string, Operation>();
  /** For a step, how many of `#failuresSinceFork` are on its earlier path, including itself. */
  readonly #failureCounts = new Map<string, number>();

  constructor(private readonly earlierSteps: ReadonlyMap<string, Earlier>) {
    this.#forkTurn = Infinity;
    for (const { late } of earlierSteps.values()) {
      if (late !== undefined) this.#forkTurn = Math.min(this.#forkTurn, late.since ?? 0);
    }
  }

  get hasCallsInFlight(): boolean {
    return this.#inFlight.size > 0;
  }

  hasCalled(step: string): boolean {
    return this.#calls.has(step);
  }

  requested(call: Operation): void {
    const { earlier } = call;
    const isUnchecked = earlier?.after !== undefined && earlier.late === undefined;
    if (isUnchecked && !this.isInPlace(call, earlier)) this.#movedSteps.add(call.step);
    this.#calls.set(call.step, call);
    this.#inFlight.add(call);
    this.#calledCode.add(call.code);
  }

  delivered(call: Operation): void {
    this.#inFlight.delete(call);
    if (isFailure(call.outcome) && call.turn >= this.#forkTurn) this.#failuresSinceFork.set(call.step, call);
  }

  /** Whether the same step leads to the call as in the earlier run, and that step has not moved itself. */
  isInPlace({ origin }: Operation, earlier: Earlier): boolean {
    assert(origin !== undefined, 'every call of the function has an origin');
    if (this.#movedSteps.has(origin.after)) return false;
    // `Promise.all` rejects with its first failure. Once that step succeeds, a kept failure leads to the call instead.
    return origin.after === earlier.after || this.#failuresSinceFork.get(origin.after)?.isKept === true;
  }

  /** Finds the latest failure since the fork that did not lead to the earlier call, and so may have led to this one. */
  otherFailureBefore(earlier: Earlier): Operation | undefined {
    if (this.#countFailuresBefore(earlier) === this.#failuresSinceFork.size) return undefined;
    const { steps } = this.#pathTo(earlier);
    return [...this.#failuresSinceFork.values()].findLast(({ step }) => !steps.has(step));
  }

  /**
   * Whether the call comes from another concurrent branch than before. The old branch is that of the latest step on the
   * earlier path that this run has called too. Code that follows both branches, as after `Promise.all`, is in neither.
   */
  isInOtherBranch(call: Operation, earlier: Earlier): boolean {
    // The next item of a pool goes to whichever branch is free. Earlier items have had its code under other names.
    if (this.#calledCode.has(call.code)) return false;
    const { stoppedAt } = this.#pathTo(earlier, (step) => this.#calls.has(step));
    const oldBranchEnd = this.#callOf(stoppedAt);
    const newBranch = this.#chainTo(call);
    if (oldBranchEnd === undefined || newBranch.has(oldBranchEnd)) return false;

    const oldBranch = this.#chainTo(oldBranchEnd);
    const followsCaughtFailure = [...newBranch].some(
      (step) => step.error !== undefined && step.turn < this.#forkTurn && !oldBranch.has(step),
    );
    return followsCaughtFailure || [...this.#inFlight].some((open) => this.#chainTo(open).has(oldBranchEnd));
  }

  #callOf(step: string | undefined): Operation | undefined {
    return step === undefined ? undefined : this.#calls.get(step);
  }

  /** The call, and the steps that have led to it in this run. */
  #chainTo(call: Operation): Set<Operation> {
    const chain = new Set<Operation>();
    let link: Operation | undefined = call;
    while (link !== undefined) {
      chain.add(link);
      link = this.#callOf(link.origin?.after);
    }
    return chain;
  }

  /** The counts are cached, so that a long loop is not walked again for each item. */
  #countFailuresBefore(earlier: Earlier): number {
    const { steps, stoppedAt } = this.#pathTo(earlier, (step) => this.#failureCounts.has(step));
    let count = stoppedAt === undefined ? 0 : (this.#failureCounts.get(stoppedAt) ?? 0);
    for (const step of [...steps].reverse()) {
      if (this.#failuresSinceFork.has(step)) count++;
      this.#failureCounts.set(step, count);
    }
    return count;
  }

  /** Walks back from an earlier call, through the steps that led to it. */
  #pathTo(earlier: Earlier, stopsAt: (step: string) => boolean = () => false): EarlierPath {
    const steps = new Set<string>();
    let step = earlier.after;
    while (step !== undefined && !stopsAt(step) && !steps.has(step)) {
      steps.add(step);
      step = this.earlierSteps.get(step)?.after;
    }
    return { steps, stoppedAt: step };
  }
}
