import type { Operation } from '../../histories/index.js';
import type { Model } from '../model.js';

/**
 * Given the operations of a partition, returns a test for pending operations that nobody saw. Removing them from a valid
 * order must leave it valid, so that a search can ignore them and still prove a violation.
 */
export type NeedlessRule = (operations: readonly Operation[]) => (pending: Operation) => boolean;

type Step<State> = Model<State>['step'];

/** The rule is kept on `step`, so a copy of the model loses the rule if it replaces the function that the rule is about. */
export function withNeedlessRule<State>(step: Step<State>, needlessRule: NeedlessRule): Step<State> {
  return Object.assign((state: State, operation: Operation) => step(state, operation), { needlessRule });
}

export function needlessAmong<State>(model: Model<State>, operations: readonly Operation[]): ReturnType<NeedlessRule> {
  const { step } = model as { readonly step: { readonly needlessRule?: NeedlessRule } };
  return step.needlessRule?.(operations) ?? (() => false);
}
