import {
  DURABLE_LIMITS,
  hasUnreadSignal,
  keyHashIn,
  notRequired,
  runIdOfScope,
  scopeOf,
  type InboxMessage,
} from '../../scheduler/durable/index.js';
import type { RunRecord } from '../../scheduler/model/index.js';
import type { SchedulerRequest } from '../../scheduler/requests/index.js';
import type { Obstacle } from '../../scheduler/retries/index.js';
import { firstOf, type Call } from './failed-run.js';
import type { JournalRecord, Unread } from './records.js';

type SignalKeys = Pick<Extract<SchedulerRequest, { type: 'copy-journal' }>, 'signalKeys' | 'signalKeysOf'>;

/** The journal of a failed run, and the one that its retry starts with. */
export interface RetriedJournal {
  readonly old: readonly JournalRecord[];
  readonly records: readonly JournalRecord[];
  /** The ids of the unread signals that the retry does not get. */
  readonly staleIds?: readonly string[];
}

/** The journal of a failed run, and the messages that it has not read. */
export interface StoredJournal {
  readonly old: readonly JournalRecord[];
  readonly unread: readonly Unread[];
}

/** The store can keep a run's `inbox` longer than its journal, so a message may be in both arguments. */
export function withInbox(records: readonly (JournalRecord | Unread)[], inbox: readonly InboxMessage[]): StoredJournal {
  const unread = new Map(records.filter((one) => one.type === 'unread').map((one) => [one.message.id, one]));
  for (const message of inbox) unread.set(message.id, { type: 'unread', message });
  return { old: records.filter((one) => one.type !== 'unread'), unread: [...unread.values()] };
}

type StaleSignal = { readonly name: string; readonly obstacle: Obstacle };

/**
 * Splits the unread signals into those that the retry gets, and the `stale` ones, by message id. A stale signal has lost
 * its payload, or may be about one of the `undone` calls. Only a signal that came with the submission is certainly
 * older than those, because the worker and the member have different clocks.
 */
export function unreadSignals(
  run: RunRecord,
  unread: readonly Unread[],
  undone: readonly Call[],
): { messages: InboxMessage[]; stale: Map<string, StaleSignal> } {
  const startedMs = firstOf(undone.map((call) => call.startedMs ?? call.outcome?.startedMs));
  const sinceMs = undone.length === 0 ? Infinity : Math.min(run.createdMs, startedMs);
  const [messages, stale] = [[] as InboxMessage[], new Map<string, StaleSignal>()];
  for (const { message, isOmitted } of unread) {
    if (message.body.kind !== 'signal') continue;
    const obstacle = message.atMs > sinceMs ? 'signal' : isOmitted && 'omittedSignal';
    if (obstacle) stale.set(message.id, { name: `unread:${message.body.name}`, obstacle });
    // If the run has failed for an unread signal, its retry may succeed without reading it.
    else messages.push(hasUnreadSignal(run) ? notRequired(message) : message);
  }
  return { messages, stale };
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
