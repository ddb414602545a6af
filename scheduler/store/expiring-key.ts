import type { KeyValue, Operation } from '../../protocols/coordinator/index.js';
import { t, type Infer } from '../../runtime/schema/schema.js';
import { decode } from '../model/run/records.js';
import { successorKey } from './keys.js';

/** A resent submission or signal is recognised for at least this long, even if its dedupe key has expired. */
export const RETRY_WINDOW_MS = 120_000;

/** Maps a dedupe key or a duplicate submission to its run. The record expires at `untilMs`. */
const expiringKeyType = t.object({
  executionId: t.string,
  untilMs: t.int,
  /** If set, the dedupe key lasts until its run finishes. Cleanup starts checking the run at `untilMs`. */
  whileOpen: t.optional(t.bool),
  /**
   * Signals need the record to find the run. A dedupe key is free from `untilMs`, but its record stays while the run is
   * open. With `whileOpen`, the record is a link to a retry, and stays for at least a day after that.
   */
  isAddress: t.optional(t.bool),
  /** Written by release 0.5.0, for a run that was not known to be durable. Its inbox is deleted together with this record. */
  hasInbox: t.optional(t.bool),
  /** In a run's signal record: the run that was created at this time accepts no more signals. */
  closedRunMs: t.optional(t.int),
  /** The id under which a journal was prepared. It is deleted unless that run exists. */
  preparedFor: t.optional(t.string),
});
export type ExpiringKey = Infer<typeof expiringKeyType>;

/** Reads the record that names the run's retry. It lasts at least while that retry is open. */
export function readSuccessor(runId: string): Operation {
  return { kind: 'get', key: successorKey(runId) };
}

export function expiringKeyIn(entry: KeyValue | undefined): ExpiringKey | undefined {
  return entry && decode(expiringKeyType, entry)?.value;
}
