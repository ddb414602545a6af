import { t, type Infer } from '../../../runtime/schema/schema.js';

/**
 * The store's reserve has an account for each reason to run, so that runs of one kind cannot use up the room in which
 * another kind would finish.
 * - `new`: a top-level durable run that has not started.
 * - `started`: a child, a workflow step, or a durable run that continues.
 * - `ordered`: a child with an order key. The child of another account's borrower may be waiting behind it.
 * - `timer`: a durable run whose sleep, backoff or timeout has ended.
 * - `signalled`, `signalled-large`: a durable run with an unread signal, or one that has not waited since it read a
 *   signal. A large run frees more when it finishes.
 * - `task`, `retry`: the first and the later attempts of any other run.
 */
export const ACCOUNTS = [
  'new',
  'started',
  'ordered',
  'timer',
  'signalled',
  'signalled-large',
  'task',
  'retry',
] as const;
export const accountType = t.oneOf(...ACCOUNTS);
export type Account = Infer<typeof accountType>;

/** The capacity gate's part of a run's record. Sizes are as the store counts them. */
export const roomType = t.object({
  /** Set while the run waits for room, in a queue of this account. */
  awaits: t.optional(accountType),
  /** Set if the attempt uses the reserve. `bytes` is what the run already owed the account. */
  loan: t.optional(t.object({ account: accountType, bytes: t.int, isExclusive: t.bool })),
  hasBorrowed: t.optional(t.bool),
  /** The run only has to cancel its children and compensate, so it never waits for room. */
  isStopping: t.optional(t.bool),
  /** Set from when the run reads a signal in a store without room until it waits. Written from cluster version 15. */
  signalAccount: t.optional(accountType),
  /** The size of the journal when the run last stopped, or of the results that a workflow keeps for compensations. */
  bytes: t.optional(t.int),
  /** For a child of a child: the top-level run, the number of ancestors, and their size when they called it. */
  ancestry: t.optional(t.object({ root: t.string, depth: t.int, bytes: t.int })),
});
export type Room = Infer<typeof roomType>;
