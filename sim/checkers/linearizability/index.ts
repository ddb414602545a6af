/** A linearizability checker, with built-in models and counterexamples. */
export {
  ALGORITHMS,
  checkLinearizable,
  partition,
  type CheckOptions,
  type CheckProgress,
  type CheckResult,
  type PartResult,
  type Verdict,
} from './check-history.js';
export { type Counterexample, type Refusal } from './counterexample.js';
export type { Decision, Refutation } from './decisions/decision.js';
export { describeOperation, type Model } from './model.js';
export type { Algorithm } from './search.js';
export { linearizableHistory, type ToldEvent } from './monitor.js';
export {
  appendOnly,
  bank,
  casRegister,
  counter,
  growingSet,
  keyValue,
  lease,
  MODELS,
  multiRegister,
  mutex,
  queue,
  unorderedQueue,
  type AnyModel,
} from './models/index.js';
export { plainKey } from './models/values.js';
