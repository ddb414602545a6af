import type { Compare, KeyValue, Operation, OperationResult } from '../../protocols/coordinator/index.js';
import type { Transaction } from '../../protocols/recipes/client/client.js';
import {
  storedMessageType,
  type InboxMessage,
  type LeftEffects,
  type StoredMessage,
} from '../model/durable/protocol.js';
import { hasSnoozed, mayHaveHappened, wasCutOff, wasGivenBack } from '../model/run/attempt-effect.js';
import { mayHaveKeptEffects, looseEndsOf, reasonOf } from '../model/run/run.js';
import { decode, type RunRecord } from '../model/run/records.js';
import { hashOf } from '../model/user-key.js';
import { storedValue } from '../model/values/value-types.js';
import { inboxKey, inboxPrefix, inKey, lastPartOf, openKey, signalKey, wakeKey } from './keys.js';
import type { ExpiringKey } from './expiring-key.js';
import { isAbsent, isPresent, put } from './operations.js';
import { expandedValue } from '../model/values/opaque.js';
import { plainSizeBytes } from '../../protocols/store/index.js';

/*
 * A sender writes a message and a wake marker, without reading or changing the run. The conductor then makes the run
 * due if it is waiting, and deletes the marker. A run that is about to wait checks its inbox in the same transaction.
 * Whichever of the two transactions commits first, a marker exists after the later one, so no message is missed.
 *
 * A message's sequence is the revision that created it. Its id starts with the time, which orders the messages of
 * one revision.
 */

export const CANCEL_MESSAGE = 'cancel';
/** The name of the marker that asks the conductor to cancel a child. */
export const CANCEL_CHILD = 'cancel-child';
/** The name of the marker that asks the conductor to deal with the messages of a run that has ended. */
export const RUN_ENDED = 'ended';
/** The start of the name of a marker for a child's end. Children that end in one transaction share one such marker. */
export const CHILD_ENDED = 'child-';
const PAGE = 32;
/** A page ends after the sequence that takes it beyond this size. */
const PAGE_BYTES = 1024 * 1024;

/** `name` must be unique among the run's messages. */
export function messageIdOf(atMs: number, name: string): string {
  return `${inKey(atMs)}-${name}`;
}

/** The hash of a signal's key, which ends the id of its message. Undefined if the signal has no key. */
export function keyHashIn(messageId: string): string | undefined {
  return /-.([\da-f]{32})$/.exec(messageId)?.[1];
}

export function putMessage(runId: string, id: string, message: StoredMessage): readonly Operation[] {
  return [put(inboxKey(runId, id), message), putMarker(runId, id)];
}

export function putMarker(runId: string, name: string): Operation {
  return put(wakeKey(name, runId), '');
}

/**
 * Makes a run reject signals. Each write of signals compares this record, so none can overtake the change. The record
 * can outlast the run, and a later run can have the same id.
 */
export function closeInbox({ executionId, createdMs }: Pick<RunRecord, 'executionId' | 'createdMs'>): Operation {
  const record: ExpiringKey = { executionId, untilMs: createdMs, whileOpen: true, closedRunMs: createdMs };
  return put(signalKey(executionId, ''), record);
}

/** Asks an open durable run to cancel itself. Repeating the request changes nothing. */
export function requestCancellation(runId: string, atMs: number, reason: string): Transaction {
  const then = putMessage(runId, CANCEL_MESSAGE, { atMs, body: { kind: 'cancel', reason } });
  const once: Operation = { kind: 'txn', compare: [isAbsent(inboxKey(runId, CANCEL_MESSAGE))], then, else: [] };
  return { compare: [isPresent(openKey(runId))], then: [once], else: [] };
}

/** The message that reports the end of a child to its parent. Undefined for other runs. */
export function childEndOf(after: RunRecord): StoredMessage | undefined {
  const { executionId, parent, state, history, result, resultTypes, finishedMs, undo } = after;
  if (parent === undefined || state === 'PENDING' || state === 'RUNNING') return undefined;
  const last = history.at(-1);
  const reason = last === undefined ? '' : reasonOf(last);
  const failure = state === 'FAILED' && last ? reason : `it was cancelled${looseEndsOf(reason)}`;
  const left = leftEffectsOf(after);
  const areKept = mayHaveKeptEffects(after);
  const marks = markOfSuccess(after, left) + (areKept ? ' FINAL' : '');
  const error = state === 'SUCCEEDED' ? [marks, ...(left?.labels ?? [])].join('\n') : failure;
  const doubt = undo?.state === 'UNDO_FAILED' ? undo.state : wasCutOff(after) ? 'CUT_OFF' : undefined;
  const note = areKept ? { labels: [], ...left, areKept } : (doubt ?? left ?? null);
  const value = state === 'SUCCEEDED' ? expandedValue(storedValue(result, resultTypes)) : { value: note };
  const isInDoubt = state === 'FAILED' && (after.snooze !== undefined || history.some(mayHaveHappened));
  const hasUndo = state === 'SUCCEEDED' && (last?.mayHaveHappened === true || left?.hasUndo === true);
  const outcome = { state, error, ...value, ...((isInDoubt || hasUndo) && { mayHaveHappened: true }) };
  return { atMs: finishedMs, body: { kind: 'child-ended', executionId, step: parent.step, ...outcome } };
}

function markOfSuccess({ isKeptLonger }: RunRecord, left: LeftEffects | undefined): string {
  if (left?.hasReversed === true) return 'REVERSED';
  if (isKeptLonger === true) return 'COMPENSATED';
  return left?.labels.length === 0 ? 'NO_EFFECT' : '';
}

/** Undefined if they are not known, as for a plain handler that has started. */
function leftEffectsOf(run: RunRecord): LeftEffects | undefined {
  const { leftEffects, continued, past, retryOf, history } = run;
  if (continued !== undefined)
    return {
      ...leftEffects,
      ...(past?.hasReversed === true && { hasReversed: true }),
      // Cluster version 14 does not record the past.
      ...(past?.hasUndo !== false && { hasUndo: true }),
      labels: ['the steps before continueAsNew', ...(leftEffects?.labels ?? [])],
    };
  const isUntouched = retryOf === undefined && !hasSnoozed(run);
  if (leftEffects !== undefined || !isUntouched || history.some(mayHaveHappened)) return leftEffects;
  return { labels: [], ...(history.every(wasGivenBack) && { wasQueued: true }) };
}

export function sendChildEnd(parentId: string, childId: string, message: StoredMessage): readonly Operation[] {
  const hash = hashOf(childId);
  return [put(inboxKey(parentId, messageIdOf(message.atMs, hash)), message), putMarker(parentId, CHILD_ENDED + hash)];
}

/** Add this to the transaction that ends a run. */
export function messagesOnEnd(after: RunRecord): readonly Operation[] {
  const message = childEndOf(after);
  return message === undefined ? [] : sendChildEnd(after.parent!.executionId, after.executionId, message);
}

/** Add this to the transaction that suspends a run. It wakes the run if the inbox has a message after `seen`. */
export function wakeIfUnread(runId: string, seen: number, marker: number | string): Operation {
  return { kind: 'txn', compare: [isAllRead(runId, seen)], then: [], else: [putMarker(runId, String(marker))] };
}

function isAllRead(runId: string, seen: number): Compare {
  return { key: inboxPrefix(runId), prefix: true, target: 'create', operator: '<', operand: seen + 1 };
}

/** Makes a transaction fail if the inbox has a message after `seen`. `hasMessage` explains a failed comparison. */
export function unlessMessageCame(
  runId: string,
  seen: number,
  { compare, then, else: reads }: Transaction,
): Transaction {
  return { compare: [...compare, isAllRead(runId, seen)], then, else: [...reads, probeInbox(runId, seen)] };
}

export function hasMessage(runId: string, results: readonly OperationResult[]): boolean {
  return hasAnyKey(inboxPrefix(runId), results);
}

/** Add this to the transaction that ends a durable run. */
export function markIfUnread(runId: string): Operation {
  return wakeIfUnread(runId, 0, RUN_ENDED);
}

/** Extends the transaction that stores a durable run's failure. `hasCancellation` explains a failed comparison. */
export function unlessCancelled(runId: string, { compare, then, else: reads }: Transaction): Transaction {
  const key = inboxKey(runId, CANCEL_MESSAGE);
  const probe: Operation = { kind: 'range', prefix: key, limit: 1, keysOnly: true };
  return { compare: [...compare, isAbsent(key)], then, else: [...reads, probe] };
}

export function hasCancellation(runId: string, results: readonly OperationResult[]): boolean {
  return hasAnyKey(inboxKey(runId, CANCEL_MESSAGE), results);
}

function hasAnyKey(prefix: string, results: readonly OperationResult[]): boolean {
  return results.some((result) => result.kind === 'range' && result.found.some(({ key }) => key.startsWith(prefix)));
}

/** Finds the key of one message after `after`, if there is any. */
export function probeInbox(runId: string, after: number): Operation {
  return { kind: 'range', prefix: inboxPrefix(runId), limit: 1, keysOnly: true, minCreateRevision: after + 1 };
}

/** Finds one message, if there is any. Unlike `probeInbox`, it works with gossip, where plain runs are cancelled too. */
export function readAnyMessage(runId: string): Operation {
  return { kind: 'range', prefix: inboxPrefix(runId), limit: 1 };
}

/** Reads a page of the messages after `after`, or with `upTo`, all messages up to that sequence. */
export function readInbox(runId: string, after: number, upTo?: number): Operation {
  const bounds = upTo === undefined ? { limit: PAGE } : { limit: 0, maxCreateRevision: upTo };
  const sort = { by: 'create', order: 'ascending' } as const;
  return { kind: 'range', prefix: inboxPrefix(runId), minCreateRevision: after + 1, sort, ...bounds };
}

export type InboxPage = { readonly messages: readonly InboxMessage[]; readonly hasMore: boolean };

/**
 * Interprets the result of `readInbox`. A page must not end within a sequence. If the result holds only a part of one
 * sequence, this returns that sequence, and the caller reads again with it as `upTo`.
 */
export function inboxPageIn([result]: readonly OperationResult[], upTo: number | undefined): InboxPage | number {
  const { found, more } = result?.kind === 'range' ? result : { found: [], more: false };
  const last = found.at(-1)?.createRevision;
  const whole = more ? found.filter(({ createRevision }) => createRevision !== last) : found;
  if (whole.length === 0 && last !== undefined) return last;
  let bytes = 0;
  const end = whole.find(({ value }) => (bytes += plainSizeBytes(value)) >= PAGE_BYTES)?.createRevision ?? Infinity;
  const page = whole.filter(({ createRevision }) => createRevision <= end);
  const hasMore = more || upTo !== undefined || page.length < whole.length;
  return { messages: page.flatMap((entry) => messageIn(entry) ?? []), hasMore };
}

export function messageIn(entry: KeyValue): InboxMessage | undefined {
  const stored = decode(storedMessageType, entry)?.value;
  return stored && { id: lastPartOf(entry.key), sequence: entry.createRevision, ...stored };
}
