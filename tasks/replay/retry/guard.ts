import { isFailure, labelOf, nameOfStep, sharedNames, type Earlier } from '../../../service/journal/records.js';
import { itemsHash, valueHash } from '../../../service/journal/value-hash.js';
import type { Operation } from '../operation.js';
import { failureReason } from '../reasons.js';
import { restoreError } from '../../../service/journal/recorded-values.js';
import { RetryPaths } from './paths.js';

const NEW_RUN = 'Finish the remaining work in a new run';
const NOT_CALLED = `the function no longer makes that call. ${NEW_RUN}`;
const NEW_INPUT = 'the input has changed';
const REUSED_NAME = "the failed run may have used that name for other work; put the item's id in the name";
const OTHER_WORK = `${REUSED_NAME}. ${NEW_RUN}`;
const LATER_ITEM = `${REUSED_NAME}. If the name is already unique, give the catch block its own function or task. ${NEW_RUN}`;

/**
 * Stops a retry from a failed step before a key or an outcome goes to other work. `retriedJournal` refuses the cases
 * that the old journal shows. These are the ones that depend on what the retry does.
 */
export class RetryGuard {
  /** Once this is set, the function is not resumed, no step starts, and the run fails. */
  stopReason: string | undefined;
  readonly #lateByName = new Map<string, Earlier>();
  readonly #sharedNames: ReadonlySet<string>;
  /** The steps from before the failure that the function has not called yet. */
  readonly #uncalled = new Set<string>();
  readonly #paths: RetryPaths;
  /** Describes the values that differ from the failed run's, by the name of their step. */
  readonly #changes = new Map<string, string>();
  /** Set once a change may have moved keys or values between the items of a loop, whatever their names. */
  #shift: string | undefined;
  /** Whether several recorded random values were drawn after a change. */
  #hasLaterDraws = false;
  /** A step that runs again moves `run.now()`, so it can change the path even if its result is the same. */
  #repeat: string | undefined;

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
    if (hasNewInput) this.#changed('', NEW_INPUT, 0);
  }

  /** If the retry has stopped, the turns of the failures that the next retry must keep. */
  get handledAtStop(): number[] | undefined {
    return this.stopReason === undefined ? undefined : this.#paths.handledTurns;
  }

  requested(operation: Operation): void {
    this.#uncalled.delete(operation.step);
    const doubt = this.#doubtAfterFailure(operation) ?? this.#doubtAfterChange(operation);
    if (doubt !== undefined) this.#stop(labelOf(operation), doubt);
    else this.#paths.requested(operation);
  }

  /** Call before the function gets the operation's outcome. */
  delivering(operation: Operation): void {
    const { earlier, step, turn, isKept } = operation;
    const ended = operation.ended!;
    this.#paths.delivered(operation);
    if (earlier?.resultHash === undefined || isKept) return;
    // The recorded steps continue from this step's success, so the function must not take the path of its failure.
    if (isFailure(ended)) this.stopReason ??= failureReason(restoreError(ended.error!, step));
    else if (valueHash(ended) === earlier.resultHash) this.#repeat ??= `${labelOf(operation)} ran again`;
    else {
      if (itemsHash(ended) !== earlier.itemsHash)
        this.#shift ??= `${labelOf(operation)} has returned other items, so a key or a value could go to another item; choose the items in an earlier step without an undo`;
      this.#changed(nameOfStep(step), `${labelOf(operation)} has a new result`, turn);
    }
  }

  /** The function has not called the step that the failed run had next. With no other cause, its code has changed. */
  skipped({ id, kind }: Earlier): void {
    const [cause = this.#repeat] = this.#changes.values();
    if (cause !== undefined) this.#stop(labelOf({ kind, step: id }), `${cause}, and ${NOT_CALLED}`);
  }

  /** Stops the retry and returns true if a new input explains why the function has not reached a recorded patch. */
  stopAtSkippedPatch(name: string): boolean {
    if (!this.hasNewInput) return false;
    this.#stop(`patch ${JSON.stringify(name)}`, `${NEW_INPUT}, and ${NOT_CALLED}`);
    return true;
  }

  #changed(name: string, change: string, turn: number): void {
    this.#changes.set(name, change);
    this.#hasLaterDraws ||= (this.drawTurns[1] ?? -1) >= turn;
  }

  /** Says why a name that the failed run used after its failure may now stand for other work. */
  #doubtAfterFailure(operation: Operation): string | undefined {
    const { step, earlier } = operation;
    const known = this.#lateByName.get(nameOfStep(step));
    if (known === undefined) return undefined;
    const { follows } = known.late!;
    if (known !== earlier) return OTHER_WORK;
    if (follows !== undefined && !this.#paths.called.has(follows)) return LATER_ITEM;
    if (this.#paths.isInPlace(operation)) return undefined;
    const cause = this.#paths.otherCause(operation);
    if (cause === undefined) return this.#paths.isInOtherBranch(operation) ? OTHER_WORK : undefined;
    const failure = `${labelOf(cause)} has failed (${cause.ended!.error?.message ?? 'timed out'})`;
    const remedy = this.#paths.handledTurns.includes(cause.turn)
      ? NEW_RUN
      : 'Fix the failure, and retry this run from its failed step';
    return `${failure}, and an earlier run made this call after another failure, so its key may belong to other work. ${remedy}`;
  }

  /** Says why a new result or input may have given the call's position to other work. */
  #doubtAfterChange({ step, kind, earlier }: Operation): string | undefined {
    const [first, second] = this.#changes.values();
    if (first === undefined || kind === 'sleep') return undefined;
    if (earlier === undefined) {
      const [missing] = this.drawTurns.length > 0 || this.#shift !== undefined ? this.#uncalled : [];
      return (
        missing && `${first}, so this call could get a value or a signal of ${JSON.stringify(missing)}. ${NEW_RUN}`
      );
    }
    if (this.#shift !== undefined) return `${this.#shift}. ${NEW_RUN}`;
    // The journal has the order of sequential calls, but not that of concurrent ones.
    if (this.#hasLaterDraws && this.#paths.inFlight.size > 0)
      return `${first}, so concurrent steps could swap their values of run.uuid() or run.random(); use the step's idempotencyKey. ${NEW_RUN}`;
    const name = nameOfStep(step);
    // A loop that books each item gets new ids from that very step, and they do not choose the items.
    const change = earlier.outcome === undefined && first === this.#changes.get(name) ? second : first;
    if (change === undefined || !this.#sharedNames.has(name)) return undefined;
    return `${change}, so the key or the recorded outcome may belong to other work; put the item's id in the name. ${NEW_RUN}`;
  }

  #stop(label: string, reason: string): void {
    this.stopReason ??= `the retry stopped before ${label}: ${reason}`;
  }
}
