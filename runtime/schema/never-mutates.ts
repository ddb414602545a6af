/**
 * Marks one of Orrery's own state machines. It never changes a value that it was given or has returned, and returns only
 * plain data, so Raft need not copy or validate its values.
 */
export const NEVER_MUTATES = Symbol('never mutates');
