/** The limits of durable runs. Lengths are in characters of JSON. */
export const DURABLE_LIMITS = Object.freeze({
  /** A function must finish, or continue as new, before its journal has this many records or is this long. */
  records: 50_000,
  journalLength: 16_000_000,
  /** The worker refuses appends beyond this many records. Each step can add a compensation and its retries. */
  recordsWithCompensations: 500_000,
  /** The records of one append. A single record can be as large as any value. */
  appendLength: 300_000,
  /** The definitions of one append's children, with their inputs. A single child is exempt. */
  childrenLength: 500_000,
  /** The messages consumed, children created and children cancelled by one append, in total. etcd limits this. */
  appendChanges: 25,
  /** A signal is refused while the inbox has this many messages. */
  bufferedMessages: 1_000,
  /** At most this many of them may be signals above `LIMITS.shortValueLength`, which bounds an inbox in bytes. */
  bufferedLongSignals: 32,
  signalNameLength: 128,
  /** How long a signal's dedupe key is remembered at least. */
  signalKeyMs: 86_400_000,
  /** The signal keys that one transaction copies to a retry. */
  copiedSignalKeys: 50,
  /** How long the request id of a signal without a dedupe key is remembered. */
  signalRetryMs: 600_000,
  /** The name that identifies a child within its parent. */
  stepLength: 256,
});
