import { DURABLE_LIMITS, keyHashIn, runIdOfScope, scopeOf } from '../../scheduler/durable/index.js';
import type { RunRecord } from '../../scheduler/model/index.js';
import type { SchedulerRequest } from '../../scheduler/requests/index.js';
import type { JournalRecord } from './records.js';

type SignalKeys = Pick<Extract<SchedulerRequest, { type: 'copy-journal' }>, 'signalKeys' | 'signalKeysOf'>;

/** The journal of a failed run, and the one that its retry starts with. */
export interface RetriedJournal {
  readonly old: readonly JournalRecord[];
  readonly records: readonly JournalRecord[];
  /** The ids of the unread signals that the retry does not get. */
  readonly staleIds?: readonly string[];
}

/**
 * The requests that give a retry the keys of exactly the signals that it has. Any other signal can be sent again.
 * @param unreadIds The messages that the retry gets in its inbox.
 */
export function signalKeysOf(
  failed: RunRecord,
  { old, records, staleIds = [] }: RetriedJournal,
  unreadIds: readonly string[],
): SignalKeys[] {
  const kept = new Set(takenSignals(records));
  const hashes = hashesIn([...kept, ...unreadIds]);
  const requests: SignalKeys[] = [];
  while (hashes.length > 0) requests.push({ signalKeys: hashes.splice(0, DURABLE_LIMITS.copiedSignalKeys) });
  const scopes = [scopeOf(failed), ...old.flatMap((record) => (record.type === 'retried' ? record.scope : []))];
  if (!kept.has(undefined) && scopes.every((scope) => scope.endsWith('.0'))) return requests;
  // After `continueAsNew`, and in a journal of 0.5.0, only the store knows the earlier signals.
  const except = hashesIn([...takenSignals(old).filter((id) => !kept.has(id)), ...staleIds]);
  return [...requests, { signalKeysOf: { runId: runIdOfScope(scopeOf(failed)), except } }];
}

function hashesIn(messageIds: readonly (string | undefined)[]): string[] {
  return messageIds.flatMap((id) => keyHashIn(id ?? '') ?? []);
}

function takenSignals(records: readonly JournalRecord[]): (string | undefined)[] {
  return records.flatMap((record) => {
    const ended = record.type === 'earlier' ? record.outcome : record;
    return ended?.type === 'ended' && ended.kind === 'signal' && ended.value !== undefined ? [ended.messageId] : [];
  });
}
