export { describeFaultsLeft } from './describe-faults.js';
export { Minimiser, type Phase, type Trial } from './minimiser.js';
export { findTarget, type RunCase, type TargetViolation } from './run-case.js';
export { runSearch } from './run-search.js';
