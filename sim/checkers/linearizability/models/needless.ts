import type { Operation } from '../../histories/index.js';
import type { Model } from '../model.js';

/**
 * Lets a search ignore the pending operations that nobody saw, such as a timed-out append whose value no read returned.
 * Given the operations of a partition, a rule returns a test for such operations. Removing them from a valid order must
 * leave it valid, so that the search can still prove a violation.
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
