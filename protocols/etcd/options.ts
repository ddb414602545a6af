export type ChangeOptions = {
  /** The initial delay before a write that got no response is retried. The delay doubles up to `retryAtMostMs`. */
  readonly retryAfterMs: number;
  readonly retryAtMostMs: number;
  /** A write is considered abandoned if the client has not retried it for this long. */
  readonly forgottenAfterMs: number;
  /** The maximum number of writes in flight. */
  readonly maxChanges: number;
  /** How many outcomes are cached for duplicate requests. */
  readonly outcomesKept: number;
};

export const defaultChangeOptions: ChangeOptions = Object.freeze({
  retryAfterMs: 500,
  retryAtMostMs: 4000,
  forgottenAfterMs: 3000,
  maxChanges: 1024,
  outcomesKept: 10_000,
});
