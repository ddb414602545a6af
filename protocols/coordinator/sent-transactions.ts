import type { NodeId } from '../../runtime/actor/address.js';
import type { Context } from '../../runtime/actor/context.js';
import { fingerprintOf } from '../../runtime/schema/plain-value.js';
import { positionIn, UNKNOWN_POSITION, type CoordinatorAnswer, type CoordinatorRequest } from './messages.js';

/**
 * The `txn` messages without a position that a node's actors have sent. The store cannot tell a late retry of one from a
 * first attempt. The node's coordinator can, but only for the ids that `context.uniqueId()` has returned on this node
 * since it started. It gives every attempt the position of the first. Any other id may be old. See `isLate`.
 * A coordinator that fails must therefore halt its node, because an empty table would take those ids for new.
 */
export interface SentTransactions {
  /** By request id. When `recent` is full, it replaces `older`. */
  recent: Map<string, Sent>;
  older: Map<string, Sent>;
  /** The digests of the latest transactions, by request id, oldest first. */
  readonly digests: Map<string, string>;
  /** The start of this incarnation's ids. It is empty until it is first needed. */
  ownPrefix: string;
  /** An id is a stem and a growing number, so one number covers all the dropped ids of a stem. */
  readonly droppedNumberMax: Map<string, number>;
  /** The highest number of a store client whose entry was removed from `droppedNumberMax`. */
  droppedClientMax: number;
}

interface Sent {
  /** The store's position before the first attempt. */
  readonly after: number;
  /** The attempts that are in flight, or may have taken effect. */
  attempts: number;
}

type Transaction = Omit<Extract<CoordinatorRequest, { type: 'txn' }>, 'type'>;
type Ids = Pick<Context<never>, 'uniqueId'>;

const RECENT_MAX = 10_000;
/** Each store client has a stem, so there can be many. */
const STEMS_MAX = 10_000;
/** A result of `context.uniqueId()`, which a store client extends with a number of its own. */
const UNIQUE_ID = /^(?<prefix>(?<node>.+)-\d{1,16}(?:\.\w{1,7})?-)(?:(?<client>\d{1,15})#)?(?<digits>\d{1,15})$/;

export function noSentTransactions(): SentTransactions {
  return {
    recent: new Map(),
    older: new Map(),
    digests: new Map(),
    ownPrefix: '',
    droppedNumberMax: new Map(),
    droppedClientMax: 0,
  };
}

/**
 * No bounded table can tell whether an id that the caller chose is new, so such an id is refused from its first use.
 * So is an id that comes again with another transaction, for which the store would repeat the first result.
 * Also report the problem with `warnOfBug`, because the sender may not read the reply.
 */
export function validateRequestId(
  context: Pick<Context<never>, 'node'>,
  members: readonly NodeId[],
  table: SentTransactions,
  transaction: Transaction,
): string | undefined {
  const { requestId } = transaction;
  if (positionIn(requestId) !== undefined) return undefined;
  const node = UNIQUE_ID.exec(requestId)?.groups?.['node'] ?? '';
  if (node === context.node || members.includes(node)) return findReuse(table, transaction);
  return `requestId ${JSON.stringify(requestId)} of a txn is not from context.uniqueId() on a member, so it is refused, because a late retry could take effect twice; use context.uniqueId() in an actor, and coordinatorClient(node).txn() in async code`;
}

function findReuse({ digests }: SentTransactions, transaction: Transaction): string | undefined {
  const { requestId, compare, then, else: otherwise } = transaction;
  const value = fingerprintOf([compare, then, otherwise]);
  if ((digests.get(requestId) ?? value) !== value)
    return `requestId ${JSON.stringify(requestId)} belongs to another txn, so this one is refused; take a new id for each transaction`;
  digests.set(requestId, value);
  if (digests.size > RECENT_MAX) digests.delete(digests.keys().next().value!);
  return undefined;
}

/** Records an attempt, and returns the position to send with it. Returns undefined if the id has a position of its own. */
export function recordAttempt(
  context: Ids,
  table: SentTransactions,
  requestId: string,
  position: number,
): number | undefined {
  if (positionIn(requestId) !== undefined) return undefined;
  if (isForgotten(context, table, requestId)) return UNKNOWN_POSITION;
  const sent = find(table, requestId) ?? { after: position, attempts: 0 };
  sent.attempts += 1;
  table.older.delete(requestId);
  table.recent.set(requestId, sent);
  if (table.recent.size >= RECENT_MAX) dropOlder(table);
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
export function mayHaveApplied(context: Ids, table: SentTransactions, requestId: string): boolean {
  if (positionIn(requestId) !== undefined) return false;
  return find(table, requestId) !== undefined || isForgotten(context, table, requestId);
}

/** The reply to an actor whose transaction the store has refused as late, after an attempt that may have applied. */
export function doubtAbout(
  context: Ids,
  table: SentTransactions,
  requestId: string,
): Extract<CoordinatorAnswer, { type: 'failed' }> {
  const reason = isOwn(context, table, requestId)
    ? 'too many other transactions have come since'
    : 'it is from another node, or from before this node restarted';
  const detail = `the store does not remember requestId ${JSON.stringify(requestId)}, and cannot tell whether it is new, because ${reason}; it may have taken effect, or may yet; repeat it only under a new id, with a comparison that its effect makes false`;
  return { type: 'failed', requestId, error: 'unknown', detail, isFinal: true };
}

function find({ recent, older }: SentTransactions, requestId: string): Sent | undefined {
  return recent.get(requestId) ?? older.get(requestId);
}

/** Whether the id may have been sent although the table has no record of it. */
function isForgotten(context: Ids, table: SentTransactions, requestId: string): boolean {
  if (find(table, requestId) !== undefined) return false;
  const { stem, number } = partsOf(requestId);
  return !isOwn(context, table, requestId) || number <= droppedUpTo(table, stem);
}

function droppedUpTo({ droppedNumberMax, droppedClientMax }: SentTransactions, stem: string): number {
  return droppedNumberMax.get(stem) ?? ((clientOf(stem) ?? Infinity) <= droppedClientMax ? Infinity : 0);
}

function clientOf(stem: string): number | undefined {
  const client = UNIQUE_ID.exec(`${stem}1`)?.groups?.['client'];
  return client === undefined ? undefined : Number(client);
}

function isOwn(context: Ids, table: SentTransactions, requestId: string): boolean {
  table.ownPrefix ||= partsOf(context.uniqueId()).stem;
  return UNIQUE_ID.exec(requestId)?.groups?.['prefix'] === table.ownPrefix;
}

function dropOlder(table: SentTransactions): void {
  for (const requestId of table.older.keys()) {
    const { stem, number } = partsOf(requestId);
    if (number > droppedUpTo(table, stem)) table.droppedNumberMax.set(stem, number);
  }
  for (const stem of table.droppedNumberMax.keys()) {
    const client = clientOf(stem);
    if (client === undefined || table.droppedNumberMax.size <= STEMS_MAX) continue;
    table.droppedNumberMax.delete(stem);
    table.droppedClientMax = Math.max(table.droppedClientMax, client);
  }
  table.older = table.recent;
  table.recent = new Map();
}

function partsOf(requestId: string): { readonly stem: string; readonly number: number } {
  const digits = UNIQUE_ID.exec(requestId)?.groups?.['digits'] ?? '';
  return { stem: requestId.slice(0, requestId.length - digits.length), number: Number(digits) };
}
