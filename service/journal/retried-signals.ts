import {
  DURABLE_LIMITS,
  hasUnreadSignal,
  isLaterScope,
  keyHashIn,
  notRequired,
  runIdOfScope,
  scopeOf,
  type InboxMessage,
} from '../../scheduler/durable/index.js';
import type { RunRecord } from '../../scheduler/model/index.js';
import type { SchedulerRequest } from '../../scheduler/requests/index.js';
import { firstOf, type Call } from './failed-run.js';
import { signalsStepOf, stepIdOf, type JournalRecord, type Unread } from './records.js';

type SignalKeys = Pick<Extract<SchedulerRequest, { type: 'copy-journal' }>, 'signalKeys' | 'signalKeysOf'>;

/** What the run `nextId` starts with, and the `old` journal of the `failed` run that it retries. */
export interface RetriedJournal {
  readonly failed: RunRecord;
  readonly old: readonly JournalRecord[];
  readonly nextId: string;
  readonly records: readonly JournalRecord[];
  readonly messages: readonly InboxMessage[];
  /** The unread signals that the retry does not get. */
  readonly stale?: readonly Unread[];
}

/**
 * Splits the unread signals into those that the retry gets, and the `stale` ones. A stale signal has lost its payload,
 * or may be about one of the `undone` calls. Only a signal that came with the submission is certainly older than those,
 * because the worker and the member have different clocks. But `undoSignal` reverses that one too.
 */
export function unreadSignals(
  run: RunRecord,
  unread: readonly Unread[],
  undone: readonly Call[],
): { messages: InboxMessage[]; stale: Unread[] } {
  const startedMs = firstOf(undone.map((call) => call.startedMs ?? call.outcome?.startedMs));
  const sinceMs = undone.length === 0 ? Infinity : Math.min(run.createdMs, startedMs);
  const signals = unread.filter(({ message }) => message.body.kind === 'signal');
  const isReversed = ({ body }: InboxMessage): boolean =>
    body.kind === 'signal' && undone.some(({ id }) => id === stepIdOf(signalsStepOf(body.name), 1));
  const { carried = [], stale = [] } = Object.groupBy(signals, (one) =>
    one.isOmitted || one.message.atMs > sinceMs || isReversed(one.message) ? 'stale' : 'carried',
  );
  // If the run has failed for an unread signal, its retry may succeed without reading it.
  return { messages: carried.map(({ message }) => (hasUnreadSignal(run) ? notRequired(message) : message)), stale };
}

/** The requests that give a retry the keys of exactly the signals that it has. Any other signal can be sent again. */
export function signalKeysOf({ failed, old, records, messages, stale = [] }: RetriedJournal): SignalKeys[] {
  const kept = new Set(takenSignals(records));
  const hashes = hashesIn([...kept, ...messages.map(({ id }) => id)]);
  const requests: SignalKeys[] = [];
  while (hashes.length > 0) requests.push({ signalKeys: hashes.splice(0, DURABLE_LIMITS.copiedSignalKeys) });
  if (!kept.has(undefined) && !hasContinued(failed, old)) return requests;
  // After `continueAsNew`, and in a journal of 0.5.0, only the store knows the earlier signals.
  const except = hashesIn([
    ...takenSignals(old).filter((id) => !kept.has(id)),
    ...stale.map(({ message }) => message.id),
  ]);
  return [...requests, { signalKeysOf: { runId: runIdOfScope(scopeOf(failed)), except } }];
}

/** Whether the run, or one that it retries, has continued as new. Its journal then lacks the earlier steps and signals. */
export function hasContinued(run: RunRecord, journal: readonly JournalRecord[]): boolean {
  const scopes = [scopeOf(run), ...journal.flatMap((record) => (record.type === 'retried' ? record.scope : []))];
  return scopes.some(isLaterScope);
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
