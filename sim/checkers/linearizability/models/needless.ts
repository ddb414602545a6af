import type { Operation } from '../../histories/index.js';
import type { Model } from '../model.js';

/**
 * Tells a search which pending operations are *needless*: if the history has a valid order, it also has one without
 * them. An example is a timed-out append whose value no read returned. A search that skips them has fewer orders to try.
 *
 * A rule first looks at all operations of a partition, and returns the test for one pending operation.
 */
export type NeedlessRule = (operations: readonly Operation[]) => IsNeedless;
type IsNeedless = (pending: Operation) => boolean;

type Step<State> = Model<State>['step'] & { readonly needlessRule?: NeedlessRule };

/**
 * Attaches a rule to a model's `step`, because the rule is true only of that function. As a field of the model, it would
 * survive in a user's `{ ...queue(), step: myStep }`, and could make the search reject a legal history.
 */
export function withNeedlessRule<State>(step: Step<State>, needlessRule: NeedlessRule): Step<State> {
  return Object.assign((state: State, operation: Operation) => step(state, operation), { needlessRule });
}

/** Applies the model's rule to a partition. Without a rule, no operation is needless. */
export function needlessAmong<State>(model: Model<State>, operations: readonly Operation[]): IsNeedless {
  const { step }: { readonly step: Step<State> } = model;
  return step.needlessRule?.(operations) ?? (() => false);
}
