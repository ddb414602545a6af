/* The keys of the internal fields of a function's context. A symbol is not copied to worker threads. */

/** The attempt's `WorkInput`. */
export const WORK = Symbol('work');
/** The signal that is aborted when the scheduler starts to close. */
export const CLOSING = Symbol('closing');
/** A durable run's `DurableAttempt`. */
export const DURABLE = Symbol('durable attempt');
/** The application's function that the library has called for the attempt. */
export const HANDLER = Symbol('handler');
/** The input with a placeholder for each field that the handler's schema strips. */
export const STRIPPED = Symbol('stripped input');
