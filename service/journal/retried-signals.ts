import { scopeOf } from '../../scheduler/durable/index.js';
import { firstRunIdOf, type RunRecord } from '../../scheduler/model/index.js';
import type { SchedulerRequest } from '../../scheduler/requests/index.js';
import type { JournalRecord } from './records.js';

/*
 * A run shares its signal keys with its retries. A retry lacks a signal if the wait that took it is repeated, or if the
 * signal was unread when the run left the store. Such a signal must not count as a duplicate when it is sent again.
 */

type FreeKeys = NonNullable<Extract<SchedulerRequest, { type: 'copy-journal' }>['freeKeys']>;

/**
 * The signal keys that the retry of `failed` must accept again.
 * @param unreadIds The messages that the retry gets in its inbox.
 */
export function keysToFree(
  failed: RunRecord,
  journals: { readonly old: readonly JournalRecord[]; readonly records: readonly JournalRecord[] },
  unreadIds: readonly string[],
): FreeKeys {
  const { old, records } = journals;
  const runId = firstRunIdOf(failed);
  const kept = new Set(takenSignals(records));
  const scopes = [scopeOf(failed), ...old.flatMap((record) => (record.type === 'retried' ? record.scope : []))];
  // After `continueAsNew`, no journal names the earlier signals. Their keys must stay.
  const knowsAll = !kept.has(undefined) && scopes.every((scope) => scope.endsWith('.0'));
  const ids = knowsAll ? [...kept, ...unreadIds] : takenSignals(old).filter((id) => !kept.has(id));
  return { runId, messageIds: ids.filter((id) => id !== undefined), others: knowsAll };
}

function takenSignals(records: readonly JournalRecord[]): (string | undefined)[] {
  return records.flatMap((record) => {
    const ended = record.type === 'earlier' ? record.outcome : record;
    return ended?.type === 'ended' && ended.kind === 'signal' && ended.value !== undefined ? [ended.messageId] : [];
  });
}
