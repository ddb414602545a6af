import { t } from '../../../runtime/schema/schema.js';
import type { Plain } from '../../../runtime/schema/data.js';

/**
 * The session operation in a log entry (thesis, §6.3). `register` opens a session whose id is the entry's index.
 * `propose` marks the entry's command as the client's proposal with sequence number `number`, and acknowledges all
 * results up to `acknowledged`.
 */
export const sessionOperationType = t.variants({
  register: { idleEntries: t.int },
  propose: { id: t.int, number: t.int, acknowledged: t.int },
});

export type SessionOperation =
  | { readonly kind: 'register'; readonly idleEntries: number }
  | { readonly kind: 'propose'; readonly id: number; readonly number: number; readonly acknowledged: number };

type Proposal = Extract<SessionOperation, { kind: 'propose' }>;

/** The original result of an applied request, and its log index. */
export interface Applied {
  readonly index: number;
  readonly result: Plain;
  /** Tells a retry from another command with the same request id. Sessions and Orrery's own machines have none. */
  readonly inputHash?: number;
  /** Why the result cannot be sent. `result` is then null. */
  readonly unsendable?: string;
}

/**
 * Why a session proposal was not applied. With `invalid` it never took effect and never will. With `unknown` an earlier
 * attempt may have.
 */
export interface Refusal {
  readonly error: 'invalid' | 'unknown';
  readonly reason: 'session-expired' | 'answer-dropped';
  readonly detail: string;
}

export interface Session {
  /** The session expires after this many consecutive log entries that are not from this session. */
  readonly idleEntries: number;
  lastIndex: number;
  /** The client has received the results up to this number, so they are no longer stored. */
  acknowledged: number;
  /** The highest proposal number that took effect. */
  highest: number;
  /** Unacknowledged results, by proposal number. */
  readonly answers: Map<number, Applied>;
}

/** The sessions at a log index. This is replicated state, so it depends on no clock or node. */
export interface SessionTable {
  /** Open sessions by id, least recently used first. */
  readonly open: Map<number, Session>;
  /** Ended sessions, oldest first, with the highest proposal number that took effect in each. */
  readonly ended: Map<number, number>;
}

/** The session limits are not configurable, because all members must evict a session at the same log entry. */
export const SESSIONS_MAX = 10_000;
export const ENDED_SESSIONS_MAX = 10_000;
/** A session ends if its client leaves more results than this unacknowledged. */
export const UNACKNOWLEDGED_MAX = 1000;
export const IDLE_ENTRIES_DEFAULT = 10_000;
export const IDLE_ENTRIES_MAX = 1_000_000;

export function noSessions(): SessionTable {
  return { open: new Map(), ended: new Map() };
}

/** Applies a registration at `index`. Evicts the least recently used session if the table is full. */
export function registerSession(table: SessionTable, index: number, idleEntries: number): void {
  for (const [id, session] of table.open) {
    const isIdle = hasExpired(session, index);
    if (!isIdle && table.open.size < SESSIONS_MAX) break;
    endSession(table, id, session);
  }
  table.open.set(index, { idleEntries, lastIndex: index, acknowledged: 0, highest: 0, answers: new Map() });
}

/**
 * Checks the proposal at `index`. Returns the session if the proposal should be applied, and otherwise the proposal's
 * original result or a refusal. Any entry of a session keeps the session alive, whatever the entry's outcome.
 */
export function admitToSession(
  table: SessionTable,
  proposal: Proposal,
  index: number,
): { readonly session: Session } | { readonly first: Applied } | { readonly refusal: Refusal } {
  const { id, number } = proposal;
  const session = table.open.get(id);
  if (session === undefined) return { refusal: refusalOfEnded(table, proposal) };
  if (hasExpired(session, index)) {
    endSession(table, id, session);
    return { refusal: refusalOfEnded(table, proposal) };
  }
  touch(table, id, session, index);
  acknowledge(session, proposal.acknowledged);
  const known = findOutcome(table, proposal, index);
  if (known !== undefined) return known;
  if (session.answers.size < UNACKNOWLEDGED_MAX) return { session };
  // The client has too many unacknowledged results. End the whole session: if only this proposal were refused, a
  // duplicate of it later in the log could still take effect after the client had received an error.
  endSession(table, id, session);
  return { refusal: expired(id, number, session.highest) };
}

/**
 * Returns a proposal's outcome if the session table already determines it, so that no log entry is needed. Otherwise
 * returns undefined. `applied` is the last log index reflected in the table. A session that would expire at the next
 * index is treated as expired. Sessions expire by counting log entries, so appending proposals that are certain to fail
 * would cause more sessions to expire.
 */
export function findOutcome(
  table: SessionTable,
  { id, number }: Proposal,
  applied: number,
): { readonly first: Applied } | { readonly refusal: Refusal } | undefined {
  const session = table.open.get(id);
  if (session === undefined) {
    const highest = table.ended.get(id);
    return highest === undefined ? undefined : { refusal: expired(id, number, highest) };
  }
  if (number <= session.acknowledged) return { refusal: dropped(id, number) };
  const first = session.answers.get(number);
  if (first !== undefined) return { first };
  return hasExpired(session, applied + 1) ? { refusal: expired(id, number, session.highest) } : undefined;
}

/** Records the result of a proposal that took effect. */
export function recordSessionResult(session: Session, number: number, outcome: Applied): void {
  session.answers.set(number, outcome);
  session.highest = Math.max(session.highest, number);
}

/**
 * Whether a session last used at `lastIndex` has expired at `index`. Expiry uses log positions, so all replicas agree
 * on it.
 */
export function hasExpired(
  { idleEntries, lastIndex }: Pick<Session, 'idleEntries' | 'lastIndex'>,
  index: number,
): boolean {
  return index - lastIndex > idleEntries;
}

function touch({ open }: SessionTable, id: number, session: Session, index: number): void {
  session.lastIndex = index;
  open.delete(id);
  open.set(id, session);
}

function acknowledge(session: Session, acknowledged: number): void {
  if (acknowledged <= session.acknowledged) return;
  session.acknowledged = acknowledged;
  for (const number of session.answers.keys()) if (number <= acknowledged) session.answers.delete(number);
}

function endSession({ open, ended }: SessionTable, id: number, { highest }: Session): void {
  open.delete(id);
  ended.set(id, highest);
  if (ended.size <= ENDED_SESSIONS_MAX) return;
  for (const oldest of ended.keys()) {
    ended.delete(oldest);
    return;
  }
}

function refusalOfEnded({ ended }: SessionTable, { id, number }: Proposal): Refusal {
  return expired(id, number, ended.get(id) ?? Infinity);
}

/**
 * Builds the refusal for a proposal whose session has ended. A session is never reopened, so a proposal that has not
 * taken effect never will.
 */
function expired(id: number, number: number, highest: number): Refusal {
  const error = number > highest ? 'invalid' : 'unknown';
  const fate = error === 'invalid' ? 'did not take effect and never will' : 'may have taken effect earlier';
  const detail = `session ${id} has ended; its proposal ${number} ${fate}; register a new session`;
  return { error, reason: 'session-expired', detail };
}

function dropped(id: number, number: number): Refusal {
  const detail = `the result of proposal ${number} in session ${id} was acknowledged and is no longer stored`;
  return { error: 'unknown', reason: 'answer-dropped', detail };
}
