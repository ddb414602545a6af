import { isFailure, labelOf, nameOfStep, sharedNames, type Earlier } from '../journal/records.js';
import { valueHash } from '../journal/value-hash.js';
import type { Operation } from './operation.js';
import { failureReason } from './reasons.js';
import { restoreError } from './recorded-values.js';

/**
 * Stops a retry from a failed step before a key or an outcome goes to other work. `retriedJournal` refuses the cases
 * that the old journal shows. These are the ones that depend on what the retry does.
 */
export class RetryGuard {
  /** Once this is set, the function is not resumed, no step starts, and the run fails. */
  stopReason: string | undefined;
  readonly #lateByName = new Map<string, Earlier>();
  readonly #sharedNames: ReadonlySet<string>;
  readonly #called = new Set<string>();
  /** The first value that the function got and that differs from the failed run's. */
  #change: string | undefined;
  /** A step that runs again moves `run.now()`, so it can change the path even if its result is the same. */
  #repeat: string | undefined;

  constructor(steps: readonly Earlier[], hasNewInput: boolean) {
    for (const step of steps) if (step.late !== undefined) this.#lateByName.set(nameOfStep(step.id), step);
    this.#sharedNames = sharedNames(steps);
    if (hasNewInput) this.#change = 'the input has changed';
  }

  requested(operation: Operation): void {
    const { step, kind, earlier } = operation;
    const name = nameOfStep(step);
    const late = this.#lateByName.get(name);
    const follows = late?.late?.follows;
    this.#called.add(step);
    if (late !== undefined && (late !== earlier || (follows !== undefined && !this.#called.has(follows))))
      this.#stop(operation, "the failed run may have used that name for other work; put the item's id in the name");
    else if (
      this.#change !== undefined &&
      earlier?.outcome !== undefined &&
      kind !== 'sleep' &&
      this.#sharedNames.has(name)
    )
      this.#stop(
        operation,
        `${this.#change}, so the recorded outcome may belong to other work; put the item's id in the name`,
      );
  }

  /** Call before the function gets the operation's outcome. */
  delivering(operation: Operation): void {
    const { earlier, ended, step } = operation;
    if (earlier?.resultHash === undefined || operation.isKept) return;
    // The recorded steps continue from this step's success, so the function must not take the path of its failure.
    if (isFailure(ended!)) this.stopReason ??= failureReason(restoreError(ended!.error!, step));
    else if (valueHash(ended!) !== earlier.resultHash) this.#change ??= `${labelOf(operation)} has a new result`;
    else this.#repeat ??= `${labelOf(operation)} ran again`;
  }

  /** The function has not called the step that the failed run had next. With no other cause, its code has changed. */
  skipped({ id, kind }: Earlier): void {
    const cause = this.#change ?? this.#repeat;
    if (cause !== undefined) this.#stop({ kind, step: id }, `${cause}, and the function no longer makes that call`);
  }

  #stop(at: Pick<Operation, 'kind' | 'step'>, reason: string): void {
    this.stopReason ??= `the retry stopped before ${labelOf(at)}: ${reason}. Finish the remaining work in a new run`;
  }
}
