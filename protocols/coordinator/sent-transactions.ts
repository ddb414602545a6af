import type { Context } from '../../runtime/actor/context.js';
import { positionIn, UNKNOWN_POSITION } from './messages.js';

/**
 * The `txn` messages without a position that a node's clients have sent. The store cannot tell a late retry of one from a
 * first attempt, but the node's coordinator can. It gives every attempt the position of the first. See `isLate`.
 */
export interface SentTransactions {
  /** By request id. When `recent` is full, it replaces `older`. */
  recent: Map<string, Sent>;
  older: Map<string, Sent>;
  /** The ids of `context.uniqueId()` are a prefix and a growing number, so one number covers all the dropped ones. */
  uniquePrefix: string;
  droppedNumberMax: number;
}

interface Sent {
  /** The store's position before the first attempt. */
  readonly after: number;
  /** The attempts that are in flight, or may have taken effect. */
  attempts: number;
}

const RECENT_MAX = 10_000;

export function noSentTransactions(): SentTransactions {
  return { recent: new Map(), older: new Map(), uniquePrefix: '', droppedNumberMax: 0 };
}

/** Records an attempt, and returns the position to send with it. Returns undefined if the id has a position of its own. */
export function recordAttempt(
  context: Pick<Context<never>, 'uniqueId'>,
  table: SentTransactions,
  requestId: string,
  position: number,
): number | undefined {
  if (positionIn(requestId) !== undefined) return undefined;
  const sent = find(table, requestId) ?? firstRecord(table, requestId, position);
  sent.attempts += 1;
  table.older.delete(requestId);
  table.recent.set(requestId, sent);
  if (table.recent.size >= RECENT_MAX) dropOlder(context, table);
  return sent.after;
}

/** Records that one attempt has had no effect. If none can have had one, the next attempt counts as the first. */
export function recordRefusal(table: SentTransactions, requestId: string): void {
  const sent = find(table, requestId);
  if (sent === undefined || --sent.attempts > 0) return;
  table.recent.delete(requestId);
  table.older.delete(requestId);
}

/** Whether an attempt is in flight, or may have taken effect. */
export function mayHaveApplied(table: SentTransactions, requestId: string): boolean {
  return find(table, requestId) !== undefined || mayBeDropped(table, requestId);
}

function find({ recent, older }: SentTransactions, requestId: string): Sent | undefined {
  return recent.get(requestId) ?? older.get(requestId);
}

function firstRecord(table: SentTransactions, requestId: string, position: number): Sent {
  return mayBeDropped(table, requestId) ? { after: UNKNOWN_POSITION, attempts: 1 } : { after: position, attempts: 0 };
}

function mayBeDropped(table: SentTransactions, requestId: string): boolean {
  return table.droppedNumberMax > 0 && (numberOf(table, requestId) ?? Infinity) <= table.droppedNumberMax;
}

function dropOlder(context: Pick<Context<never>, 'uniqueId'>, table: SentTransactions): void {
  table.uniquePrefix ||= context.uniqueId().replace(/\d+$/, '');
  for (const requestId of table.older.keys())
    table.droppedNumberMax = Math.max(table.droppedNumberMax, numberOf(table, requestId) ?? 0);
  table.older = table.recent;
  table.recent = new Map();
}

function numberOf({ uniquePrefix }: SentTransactions, requestId: string): number | undefined {
  const rest = requestId.startsWith(uniquePrefix) ? requestId.slice(uniquePrefix.length) : '';
  return /^\d+$/.test(rest) ? Number(rest) : undefined;
}
