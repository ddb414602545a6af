import { labelOf, nameOfStep, sharedNames, type Earlier } from '../../../service/journal/records.js';
import { itemsHash, valueHash } from '../../../service/journal/value-hash.js';
import type { Operation } from '../operation.js';
import { failureReason } from '../reasons.js';
import { restoreError } from '../../../service/journal/recorded-values.js';
import { HandledFailures } from './handled-failures.js';
import { RetryPaths } from './paths.js';

/** The key of the run's input among the changed values. */
const RUN_INPUT = Symbol('input');

const NEW_RUN = 'Finish the remaining work in a new run';
const NOT_CALLED = `the function no longer makes that call. ${NEW_RUN}`;
const NEW_INPUT = 'the input has changed';
const REUSED_NAME = "the failed run may have used that name for other work; put the item's id in the name";
const OTHER_WORK = `${REUSED_NAME}. ${NEW_RUN}`;
const LATER_ITEM = `${REUSED_NAME}. If the name is already unique, give the catch block its own function or task. ${NEW_RUN}`;

/**
 * Stops a retry from a failed step before an idempotency key or a recorded outcome goes to other work.
 *
 * A replay identifies work by position: the second call of `pay` is `pay#2`. If the retry pays other items than the
 * failed run, `pay#2` would get the key of the wrong item. Positions can shift for two reasons:
 * - The failed step now succeeds, so the calls after it (the "late" calls) may differ: `#doubtAfterFailure`.
 * - The input, or the result of a step that ran again, has changed: `#doubtAfterChange`.
 *
 * `retriedJournal` has already refused the cases that the old journal shows. See docs/decisions/0058.
 */
export class RetryGuard {
  /** Once this is set, the function is not resumed, no step starts, and the run fails. */
  stopReason: string | undefined;
  /** The steps that an earlier run called after its failure. */
  readonly #lateByName = new Map<string, Earlier>();
  /** The names that several steps have, so that only a position tells those steps apart. */
  readonly #sharedNames: ReadonlySet<string>;
  /** The steps from before the failure that the function has not called yet. */
  readonly #uncalled = new Set<string>();
  readonly #paths: RetryPaths;
  readonly #handled = new HandledFailures();
  /** The values that differ from the failed run's, in words, by the name of their step. */
  readonly #changes = new Map<string | typeof RUN_INPUT, string>();
  /** Set once a change may have moved keys or values between the items of a loop, whatever their names. */
  #shiftReason: string | undefined;
  /** Whether several recorded random values were drawn after a change. */
  #hasLaterDraws = false;
  /** A step that runs again moves `run.now()`, so it can change the path even if its result is the same. */
  #repeatReason: string | undefined;

  constructor(
    steps: ReadonlyMap<string, Earlier>,
    private readonly drawTurns: readonly number[],
    private readonly hasNewInput: boolean,
  ) {
    for (const step of steps.values()) {
      if (step.late !== undefined) this.#lateByName.set(nameOfStep(step.id), step);
      else if (step.after === undefined) this.#uncalled.add(step.id);
    }
    this.#paths = new RetryPaths(steps);
    this.#sharedNames = sharedNames(steps.values());
    if (hasNewInput) this.#changed(RUN_INPUT, NEW_INPUT, 0);
  }

  /** If the retry has stopped, the turns of the failures that the next retry must keep. */
  get handledAtStop(): number[] | undefined {
    return this.stopReason === undefined ? undefined : this.#handled.turns;
  }

  requested(operation: Operation): void {
    this.#uncalled.delete(operation.step);
    const doubt = this.#doubtAfterFailure(operation) ?? this.#doubtAfterChange(operation);
    if (doubt !== undefined) return this.#stop(labelOf(operation), doubt);
    this.#paths.requested(operation);
    this.#handled.requested(operation);
  }

  /** Call before the function gets the operation's outcome. */
  delivering(operation: Operation): void {
    const { earlier, step, turn, isKept, outcome } = operation;
    this.#paths.delivered(operation);
    this.#handled.delivered(operation);
    // Only a step that succeeded before, and has now run again, has two results to compare.
    if (earlier?.resultHash === undefined || isKept) return;
    // The recorded steps continue from this step's success, so the function must not take the path of its failure.
    if (outcome.error !== undefined) this.stopReason ??= failureReason(restoreError(outcome.error, step));
    else if (valueHash(outcome) === earlier.resultHash) this.#repeatReason ??= `${labelOf(operation)} ran again`;
    else {
      if (itemsHash(outcome) !== earlier.itemsHash)
        this.#shiftReason ??= `${labelOf(operation)} has returned other items, so a key or a value could go to another item; choose the items in an earlier step without an undo`;
      this.#changed(nameOfStep(step), `${labelOf(operation)} has a new result`, turn);
    }
  }

  /** The function has not called the step that the failed run had next. With no other cause, its code has changed. */
  skipped({ id, kind }: Earlier): void {
    const [cause = this.#repeatReason] = this.#changes.values();
    if (cause !== undefined) this.#stop(labelOf({ kind, step: id }), `${cause}, and ${NOT_CALLED}`);
  }

  /** Stops the retry and returns true if a new input explains why the function has not reached a recorded patch. */
  stopAtSkippedPatch(name: string): boolean {
    if (!this.hasNewInput) return false;
    this.#stop(`patch ${JSON.stringify(name)}`, `${NEW_INPUT}, and ${NOT_CALLED}`);
    return true;
  }

  #changed(source: string | typeof RUN_INPUT, change: string, turn: number): void {
    this.#changes.set(source, change);
    const [, secondLastDrawTurn] = this.drawTurns;
    if (secondLastDrawTurn !== undefined && secondLastDrawTurn >= turn) this.#hasLaterDraws = true;
  }

  /** Says why a name that the failed run used after its failure may now stand for other work. */
  #doubtAfterFailure(operation: Operation): string | undefined {
    const { step, earlier } = operation;
    const lateStep = this.#lateByName.get(nameOfStep(step));
    if (lateStep === undefined) return undefined;
    // The name now has another number, or another kind.
    if (lateStep !== earlier) return OTHER_WORK;
    // The earlier call belonged to an item of a loop that this run has not reached.
    const itemStep = lateStep.late?.follows;
    if (itemStep !== undefined && !this.#paths.hasCalled(itemStep)) return LATER_ITEM;
    if (this.#paths.isInPlace(operation, lateStep)) return undefined;
    const cause = this.#paths.otherFailureBefore(lateStep);
    if (cause === undefined) return this.#paths.isInOtherBranch(operation, lateStep) ? OTHER_WORK : undefined;
    const failure = `${labelOf(cause)} has failed (${cause.outcome.error?.message ?? 'timed out'})`;
    const remedy = this.#handled.turns.includes(cause.turn)
      ? NEW_RUN
      : 'Fix the failure, and retry this run from its failed step';
    return `${failure}, and an earlier run made this call after another failure, so its key may belong to other work. ${remedy}`;
  }

  /** Says why a new result or input may have given the call's position to other work. */
  #doubtAfterChange({ step, kind, earlier }: Operation): string | undefined {
    const [firstChange, secondChange] = this.#changes.values();
    if (firstChange === undefined || kind === 'sleep') return undefined;
    if (earlier === undefined) {
      // A new call can take the place of a recorded one that the function has skipped.
      const [skippedStep] = this.#uncalled;
      const valuesCanMove = this.drawTurns.length > 0 || this.#shiftReason !== undefined;
      if (skippedStep === undefined || !valuesCanMove) return undefined;
      return `${firstChange}, so this call could get a value or a signal of ${JSON.stringify(skippedStep)}. ${NEW_RUN}`;
    }
    if (this.#shiftReason !== undefined) return `${this.#shiftReason}. ${NEW_RUN}`;
    // The journal has the order of sequential calls, but not that of concurrent ones.
    if (this.#hasLaterDraws && this.#paths.hasCallsInFlight)
      return `${firstChange}, so concurrent steps could swap their values of run.uuid() or run.random(); use the step's idempotencyKey. ${NEW_RUN}`;
    const name = nameOfStep(step);
    // A loop that books each item gets new ids from that very step, and they do not choose the items.
    const change =
      earlier.outcome === undefined && firstChange === this.#changes.get(name) ? secondChange : firstChange;
    if (change === undefined || !this.#sharedNames.has(name)) return undefined;
    return `${change}, so the key or the recorded outcome may belong to other work; put the item's id in the name. ${NEW_RUN}`;
  }

  #stop(label: string, reason: string): void {
    this.stopReason ??= `the retry stopped before ${label}: ${reason}`;
  }
}
