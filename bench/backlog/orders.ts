/**
 * Why the backlog's tasks wait: they are due in a few days (`delayed`), or they are due now but blocked by a limit
 * (`held`). With `tenant`, they are blocked in the same way, and have a fairness key.
 */
export type Waiting = 'delayed' | 'held' | 'tenant';

/** A command for a member. Each command returns one number. */
export type Order =
  /** Submits `count` waiting tasks with `inputBytes` of extra input each. Returns the count. */
  | {
      readonly kind: 'fill';
      readonly from: number;
      readonly count: number;
      readonly waiting: Waiting;
      readonly inputBytes: number;
    }
  /** Keeps `inFlight` tasks in flight, with priorities and limits if `atOnce` is set. Returns tasks per second. */
  | {
      readonly kind: 'run';
      readonly inFlight: number;
      readonly seconds: number;
      readonly atOnce: number | undefined;
      readonly hasTenants: boolean;
    }
  /** Submits tasks at short intervals until one has a result. Returns the number submitted. */
  | { readonly kind: 'probe' }
  /** Runs the garbage collector. Returns the process id. */
  | { readonly kind: 'collect' }
  /** Resets the event loop delay histogram. Returns 0. */
  | { readonly kind: 'watch-loop' }
  /** Returns a percentile of the event loop delay since the reset, in milliseconds. */
  | { readonly kind: 'loop-delay'; readonly percentile: number };

export type OrderResult = { readonly value: number } | { readonly failure: string };
