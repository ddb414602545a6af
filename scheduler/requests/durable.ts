import { t, type Infer } from '../../runtime/schema/schema.js';
import { inboxMessageType, journalCursorType } from '../model/durable/protocol.js';
import { runRecordType } from '../model/run/records.js';

export const signalType = t.object({
  /** Made by the client, in the form of a submission id. Resending a request with the same id adds no second signal. */
  id: t.string,
  name: t.string,
  value: t.plain,
  types: t.optional(t.plain),
  /** A run gets one signal for each name and dedupe key for at least `DURABLE_LIMITS.signalKeyMs`. */
  key: t.optional(t.string),
});
export type Signal = Infer<typeof signalType>;

export const durableRequests = {
  /**
   * Adds a signal to a run's inbox. `task~key` also names the run that holds a reusable dedupe key. Response:
   * `signalled`, `not-signalled`, `rejected` or `scheduler-failed`.
   */
  signal: { executionId: t.string, signal: signalType },
  /** Reads a page of a run's journal, by default the first. Response: `journal`, `rejected` or `scheduler-failed`. */
  'read-journal': { executionId: t.string, cursor: t.optional(journalCursorType) },
  /**
   * Reads a page of a run's unconsumed messages, starting after the sequence `after`. Response: `inbox` or
   * `scheduler-failed`.
   */
  'read-inbox': { executionId: t.string, after: t.optional(t.int) },
  /**
   * Writes a part of the journal and the inbox of a run that does not exist yet. That run is the retry `retryId`, or one
   * of its descendants. Only a node's own client sends this. Response: `journal-copied` or `scheduler-failed`.
   */
  'copy-journal': {
    executionId: t.string,
    retryId: t.string,
    at: t.int,
    records: t.array(t.plain),
    messages: t.array(inboxMessageType),
    /** The hashes of signal keys that the run must remember. */
    signalKeys: t.optional(t.array(t.string)),
    /** Instead of writing the other fields, copies the signal keys of `runId`, except those with these hashes. */
    signalKeysOf: t.optional(t.object({ runId: t.string, except: t.array(t.string) })),
  },
};

export const durableAnswers = {
  /** The retry of `run` needs a journal. Send it with `copy-journal`, and repeat the request with `hasJournal`. */
  'journal-needed': { run: runRecordType, retryId: t.string },
  'journal-copied': {},
  /** The signal is stored. `isDuplicate` is true if an earlier request had stored it. */
  signalled: { executionId: t.string, isDuplicate: t.bool },
  'not-signalled': {
    executionId: t.string,
    code: t.oneOf('unknown-run', 'ended', 'succeeded', 'uncompensated', 'inbox-full', 'taken', 'not-durable'),
    reason: t.string,
  },
  /** If `next` is set, pass it as `cursor` to get the next page. A run that is not durable has no records. */
  journal: { records: t.array(t.plain), next: t.optional(journalCursorType) },
  /** `hasRejected` says that the run has rejected a signal with `ended`. */
  inbox: { messages: t.array(inboxMessageType), hasMore: t.bool, hasRejected: t.optional(t.bool) },
};
