import { isOpen, type Operation } from '../../histories/index.js';
import type { Decide } from '../decisions/decision.js';
import type { Model } from '../model.js';

/**
 * Finds the pending operations that are *needless*: if the history has a valid order, it also has one without them. An
 * example is a timed-out append whose value no read returned. The rule first looks at all operations of a partition, and
 * returns the test for one pending operation.
 */
type NeedlessRule = (operations: readonly Operation[]) => (pending: Operation) => boolean;

interface Shortcuts {
  readonly decide?: Decide;
  readonly needless?: NeedlessRule;
}

interface BuiltInModel<State> extends Model<State> {
  needless?(operations: readonly Operation[]): ReturnType<NeedlessRule> | undefined;
  hasBorrowedHints?(): boolean;
}

/**
 * Adds shortcuts to a built-in model. They are true only of its own `initial` and `step`, so they switch themselves off in
 * a copy that replaces one of these, such as `{ ...queue(), step: myStep }`.
 */
export function withShortcuts<State>(model: Model<State>, { decide, needless }: Shortcuts = {}): Model<State> {
  const isUnchanged = (copy: Model<State>): boolean => copy.step === model.step && copy.initial === model.initial;
  const extended: BuiltInModel<State> = {
    ...model,
    decide(operations) {
      return isUnchanged(this) ? decide?.(operations) : undefined;
    },
    needless(operations) {
      return isUnchanged(this) ? needless?.(operations) : undefined;
    },
    hasBorrowedHints() {
      return this.step !== model.step && (this.classOf === model.classOf || this.isRead === model.isRead);
    },
  };
  return extended;
}

/** Whether a copy of a built-in model has another `step`, of which the `classOf` or `isRead` that it kept may be wrong. */
export function hasBorrowedHints<State>(model: BuiltInModel<State>): boolean {
  return model.hasBorrowedHints?.() === true;
}

/** The operations of a partition that a search has to consider. A pending read is needless in every model. */
export function withoutNeedless<State>(
  model: BuiltInModel<State>,
  operations: readonly Operation[],
): readonly Operation[] {
  const isNeedless = operations.some(isOpen) ? model.needless?.(operations) : undefined;
  return operations.filter((one) => !isOpen(one) || (model.isRead?.(one) !== true && isNeedless?.(one) !== true));
}
