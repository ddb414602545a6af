/** Checkers for guarantees that are weaker than linearizability. They take the same histories. */
export { checkSequential, type SequentialResult } from './sequential.js';
export { findSessionViolation, SESSION_GUARANTEES, type SessionViolation } from './sessions.js';
export { type SessionGuarantee } from './session-constraints.js';
export {
  findWatchViolations,
  type StoreEvent,
  type WatchAsked,
  type WatchGuarantee,
  type WatchResponse,
  type WatchViolation,
} from './watches.js';
