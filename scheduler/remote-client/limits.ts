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
  /** The number of labels, of queues and of task types. */
  offerEntries: 1_000,
  offerEntryLength: 256,
  /** The results in one report, the progress values in one report, and the commands in one response. */
  batchItems: 1_000,
  /** No more items are added to a batch once its values are this long as JSON. */
  batchLength: 1_000_000,
});
