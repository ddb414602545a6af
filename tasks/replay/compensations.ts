import { DEFAULT_POLICY } from './arguments.js';
import { takeOmittedResult } from './journal-writer.js';
import { Operation, type Work } from './operation.js';
import type { Compensation } from './port.js';
import { restoreValue } from '../../service/journal/recorded-values.js';
import { labelOf, type Ended } from '../../service/journal/records.js';

const RESULT_LOST =
  'its result did not fit in the store, and the worker no longer has it; compensate the steps without a stored result by hand';
const UNDO_REMOVED =
  'the step was called with an undo, but the code no longer has one; deploy it again, and retry the run';

/** The steps to compensate. `unwanted` takes only the unwanted effects. */
export type Extent = 'all' | 'unwanted' | 'none';

/**
 * Tracks the compensations that a run owes. A step with an `undo` is owed one if it has had its effect, or may have had
 * it. They run one at a time, for the latest step first: after `reserve` and `charge`, the refund precedes the release.
 *
 * Most compensations run only when the run fails or is cancelled. The exception is an *unwanted* effect, whose result
 * the function does not use: its step has failed but may have had the effect, or is abandoned (see `AbandonedEffects`).
 * It is compensated even if the run goes on or succeeds.
 */
export class Compensations {
  /** The steps to compensate, in the order in which they ended. */
  #owed: Operation[] = [];
  /** The steps of `#owed` whose effects are unwanted. */
  readonly #unwanted = new Set<Operation>();
  /** The compensation that `next` returned last. */
  #current: Operation | undefined;
  /** The step that `#current` compensates. */
  #compensated: Operation | undefined;
  /** The steps that ignored their abort signal, so that their effect may come after their compensation. */
  readonly #stillRunning: Operation[] = [];
  /**
   * The real outcomes of the steps whose results did not fit in the store. The journal has a failure for each, so the
   * result that its compensation needs exists only here.
   */
  readonly #omitted = new Map<Operation, Ended>();
  /** A step that a retry could not compensate, because its result is lost. */
  #skipped: Operation | undefined;

  #keepsForgotten = false;
  /** A child whose own compensation has failed. Its effects remain, whatever the `undo` of its call does. */
  #uncompensatedChild: Operation | undefined;

  /** Whether a step or child that `forbidsRollback` has ended. */
  isFinal = false;
  /** Whether this run is a retry that only continues the compensations of an earlier run. */
  isResumed = false;
  /** Whether a child has compensated one of its steps. */
  hasChildReversed = false;
  /** Whether a compensation has started. That of a harmless step does not count. */
  hasReversed = false;
  /** The latest `cutOffMs` of the steps and children that have ended. */
  cutOffMs: number = -Infinity;

  get holdsOmittedResults(): boolean {
    return this.#omitted.size > 0;
  }

  get isEmpty(): boolean {
    return this.#owed.length === 0 && this.#current === undefined;
  }

  /** The steps whose effects stay if no further compensation runs. */
  get standing(): readonly Operation[] {
    return this.#owed.filter(({ isHarmless }) => !isHarmless);
  }

  /** The compensation that has started, and has not ended. */
  get open(): Operation | undefined {
    return this.#current?.ended === undefined ? this.#current : undefined;
  }

  get owesUnwanted(): boolean {
    return this.#unwanted.size > 0 || this.open !== undefined;
  }

  /** Whether a compensation has ended, but may have left a step's effect in place. */
  get hasFailed(): boolean {
    const ended = this.#current?.ended;
    return (
      ended !== undefined &&
      (ended.error !== undefined || this.#stillRunning.some((step) => !this.#owed.includes(step)))
    );
  }

  /** Whether a child has left effects that it failed to compensate. The run must then neither go on nor succeed. */
  get hasUncompensatedChild(): boolean {
    return this.#uncompensatedChild !== undefined;
  }

  /**
   * Whether this step or child must wait, because the compensation of an earlier failure is still owed. That
   * compensation gets no result, so it could otherwise undo this call's effect by mistake.
   */
  blocks({ kind, calledInTurn }: Operation): boolean {
    if (!this.owesUnwanted || (kind !== 'step' && kind !== 'call')) return false;
    // Whether the function had got that step's outcome when it made this call.
    const precedes = (step: Operation | undefined): boolean => step !== undefined && step.position < calledInTurn;
    return (this.open !== undefined && precedes(this.#compensated)) || this.#unwanted.values().some(precedes);
  }

  /**
   * Drops the unwanted effects that precede a call which has started, because it is too late to compensate them. That
   * happens only in a journal from a worker of 0.5.0, which does not wait as `blocks` demands.
   */
  callStarted({ kind, calledInTurn }: Operation): void {
    if (kind !== 'step' && kind !== 'call') return;
    for (const step of this.#unwanted) if (step.position < calledInTurn) this.#unwanted.delete(step);
  }

  /** The outcome of all compensations, or undefined if there were none. Valid once `next` has returned undefined. */
  get result(): Compensation | undefined {
    const error = this.#current?.ended?.error;
    if (error === undefined && this.#skipped !== undefined)
      return { state: 'UNDO_FAILED', reason: `${labelOf(this.#skipped)} was not compensated: ${RESULT_LOST}` };
    if (error === undefined && this.#uncompensatedChild !== undefined) {
      const reason = `the compensation of ${labelOf(this.#uncompensatedChild)} failed in the child; retry the child, and then this run`;
      return { state: 'UNDO_FAILED', reason };
    }
    if (this.#current === undefined) return this.isResumed ? { state: 'UNDONE' } : undefined;
    if (error !== undefined)
      return { state: 'UNDO_FAILED', reason: `${labelOf(this.#current)} failed: ${error.message}` };
    const stillRunning = this.#stillRunning.at(-1);
    if (stillRunning === undefined) return { state: 'UNDONE' };
    const reason = `${labelOf(stillRunning)} ignored its abort signal, and may have had its effect after its compensation`;
    return { state: 'UNDO_FAILED', reason };
  }

  /**
   * Adds the compensation of a step that has ended, if it is owed one.
   * @param isUnwanted The function has ended without this outcome, and has no use for its effect.
   */
  stepEnded(operation: Operation, ended: Ended, isUnwanted: boolean): void {
    const { error } = ended;
    const omitted = takeOmittedResult(ended);
    this.cutOffMs = Math.max(this.cutOffMs, operation.cutOffMs ?? -Infinity);
    this.isFinal ||= operation.forbidsRollback;
    this.hasChildReversed ||= ended.hasReversed === true;
    if (ended.isUndoFailed && !operation.isKept) this.#uncompensatedChild = operation;
    if (!operation.hasUndo || (error !== undefined && !ended.mayHaveHappened)) return;
    // An earlier run has compensated this failure.
    if (error !== undefined && operation.isKept && operation.earlier?.hadNoEffect) return;
    this.#owed.push(operation);
    // A failure is unwanted only if this run has recorded it with `owesUndo`. After one from an earlier run or release,
    // the function may already have gone on.
    const isNewFailure = error !== undefined && ended.owesUndo === true && !operation.isKept;
    if ((isUnwanted || isNewFailure) && !operation.forbidsRollback) this.#unwanted.add(operation);
    if (this.#keepsForgotten) this.keepForgotten();
    if (omitted !== undefined) this.#omitted.set(operation, omitted);
    if (operation.isStillRunning) this.#stillRunning.push(operation);
  }

  /** Marks steps that have succeeded as unwanted. */
  abandon(steps: readonly Operation[]): void {
    for (const step of steps) if (step.compensation === undefined) this.#unwanted.add(step);
  }

  /** Keeps the steps that have succeeded after the function's end, but have lost no race. It forgot to await them. */
  keepForgotten(): void {
    this.#keepsForgotten = true;
    for (const step of this.#unwanted)
      if (step.outcome.error === undefined && !step.readers.isAbandoned) this.#unwanted.delete(step);
  }

  /**
   * Prepares a retry of a run whose compensation failed. It owes that compensation again, and those that ran while
   * their steps were still running.
   */
  resume(): void {
    this.isResumed = true;
    // Such a retry is refused until every child has been compensated.
    this.#uncompensatedChild = undefined;
    const owedCount = this.#owed.length;
    const hasFailed = this.#current?.ended?.error !== undefined;
    if (hasFailed && this.#compensated !== undefined) this.#owed.push(this.#compensated);
    this.#owed.push(...this.#stillRunning.splice(0).filter((operation) => !this.#owed.includes(operation)));
    for (const step of this.#owed.slice(owedCount)) this.#unwanted.add(step);
    // A retry never has the omitted results, so their steps would block the other compensations forever.
    this.#skipped ??= this.#owed.findLast(({ outcome }) => outcome.isResultOmitted);
    this.#owed = this.#owed.filter(({ outcome }) => outcome.isResultOmitted !== true);
    for (const step of this.#unwanted) if (step.outcome.isResultOmitted === true) this.#unwanted.delete(step);
    this.#current = this.open;
  }

  /**
   * Returns the next compensation. There is none after one has failed, here or in a child, because earlier steps may
   * depend on it.
   * @param recorded In a replay, the step whose compensation the journal has next. An unwanted effect is compensated at
   * a point that depends on timing, so the journal decides.
   */
  next(which: Extent, recorded?: string): Operation | undefined {
    if (which === 'none' || this.open !== undefined || this.#current?.ended?.error !== undefined) return undefined;
    if (recorded === undefined && this.hasUncompensatedChild) return undefined;
    const compensated =
      (recorded === undefined ? undefined : this.#unwanted.values().find(({ step }) => step === recorded)) ??
      (which === 'all' ? this.#owed.at(-1) : this.#owed.findLast((step) => this.#unwanted.has(step)));
    if (compensated === undefined) return undefined;
    this.#owed.splice(this.#owed.lastIndexOf(compensated), 1);
    this.#unwanted.delete(compensated);
    if (this.#compensated !== undefined) this.#omitted.delete(this.#compensated);
    this.#compensated = compensated;
    this.hasReversed ||= !compensated.isHarmless;
    this.#current = new Operation(compensated.step, { kind: 'undo', ...this.#workFor(compensated) }, compensated.scope);
    this.#current.earlier = compensated.earlier;
    this.#current.cutOffMs = compensated.compensation?.cutOffMs ?? compensated.cutOffMs;
    this.#current.isEmpty = compensated.isHarmless;
    this.#current.reversesHarmless = compensated.outcome.isHarmless === true && !compensated.isHarmless;
    compensated.compensation = this.#current;
    return this.#current;
  }

  #workFor(compensated: Operation): Work {
    const { undo } = compensated.request;
    if (undo === undefined) return failing(new TypeError(UNDO_REMOVED));
    const { call, policy } = undo;
    const outcome = this.#omitted.get(compensated) ?? compensated.outcome;
    // Discard the compensation's result. Nobody reads it, and storing it could fail, or keep a secret.
    if (outcome.isResultOmitted !== true)
      return { call: async (context) => void (await call(restoreValue(outcome), context)), policy };
    return failing(new RangeError(`${RESULT_LOST}, and retry the run to compensate the others`));
  }
}

function failing(error: Error): Work {
  const policy = { ...DEFAULT_POLICY, retry: { ...DEFAULT_POLICY.retry, maxAttempts: 1 } };
  return { call: () => Promise.reject(error), policy };
}
