/** The limits and defaults of remote workers' sessions. */
export const SESSION_LIMITS = Object.freeze({
  /** The default lease is longer than a failover takes. */
  leaseMsDefault: 15_000,
  leaseMsMin: 1_000,
  leaseMsMax: 300_000,
  /** The longest wait of a poll. It is below the read timeouts of common proxies. */
  waitMs: 30_000,
  slots: 10_000,
  nameLength: 48,
  /** The total length of a worker's labels, queues and task types. */
  offerLength: 65_536,
  /** The JSON length of a progress value. It matches the limit of the executors. */
  progressLength: 4_096,
  /** How many reports of a session may wait for the store, in addition to one per slot. */
  reportsWaiting: 64,
  /** The results in one report, the progress values in one report, and the commands in one response. */
  batchItems: 1_000,
  /** No more items are added to a batch once its values are this long as JSON. */
  batchLength: 1_000_000,
});
