/** Why tasks wait: they are due in days, or due now and held back by a limit. */
export type Waiting = 'delayed' | 'held';

/** What a member is told to do. Its answer is a number, in the unit that is said here. */
export type Order =
  /** Submits so many tasks that wait, each with so many bytes more of input; answers their number. */
  | {
      readonly kind: 'fill';
      readonly from: number;
      readonly count: number;
      readonly waiting: Waiting;
      readonly inputBytes: number;
    }
  /** Keeps so many tasks in flight, with priorities and limits where `atOnce` is given; answers how many it did in a second. */
  | { readonly kind: 'run'; readonly inFlight: number; readonly seconds: number; readonly atOnce: number | undefined }
  /** Submits a task every moment until one of them has its result; answers how many it submitted. */
  | { readonly kind: 'probe' }
  /** Collects garbage; answers the id of the process. */
  | { readonly kind: 'collect' }
  /** Forgets the delays of the event loop so far; answers 0. */
  | { readonly kind: 'watch-loop' }
  /** Of the event loop since then; milliseconds. */
  | { readonly kind: 'loop-delay'; readonly percentile: number };

export type Answer = { readonly value: number } | { readonly failure: string };
