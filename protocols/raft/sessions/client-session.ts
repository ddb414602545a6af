import { assert } from '../../../runtime/assert.js';
import type { Plain } from '../../../runtime/schema/data.js';
import type { RaftMessageOf } from '../messages.js';

/** The client-side state of a session (thesis, §6.3). It is plain data, so it can be kept in actor state. */
export interface ClientSession {
  /** The result of `register-session`. */
  readonly id: number;
  next: number;
  /** The numbers of unanswered proposals, in increasing order. */
  readonly unanswered: Set<number>;
}

export function beginSession(id: number): ClientSession {
  return { id, next: 1, unanswered: new Set() };
}

/** Allocates the number of the next proposal. Use the same number for all its retries. */
export function takeNumber(session: ClientSession): number {
  const number = session.next++;
  session.unanswered.add(number);
  return number;
}

/** Marks a proposal as answered or abandoned. It must not be retried after that. */
export function noteAnswered(session: ClientSession, number: number): void {
  session.unanswered.delete(number);
}

export function sessionRequestId(id: number, number: number): string {
  return `${SESSION_REQUEST_PREFIX}${id}/${number}`;
}
/** The request id prefix that is reserved for session proposals. */
export const SESSION_REQUEST_PREFIX = 'session/';

/** Builds the `propose` message for proposal `number`, which must be unanswered. */
export function proposalIn(session: ClientSession, number: number, command: Plain): RaftMessageOf<'propose'> {
  const [lowest] = session.unanswered;
  assert(
    session.unanswered.has(number) && lowest !== undefined,
    `proposal ${number} of session ${session.id} was already answered`,
  );
  return {
    type: 'propose',
    requestId: sessionRequestId(session.id, number),
    command,
    session: { id: session.id, number, acknowledged: lowest - 1 },
  };
}
