import type { AnyAddress } from './address.js';
import type { Message } from '../schema/data.js';

/** Why a message was not delivered. */
export type DeadLetterReason =
  /** No actor exists at the address, or it has stopped. */
  | 'no-such-actor'
  | 'mailbox-full'
  /**
   * The message is a reply to an ask that is no longer pending: the ask was already answered or timed out, or the
   * asking actor has restarted.
   */
  | 'late-answer'
  /** The message is a reply that was meant for another incarnation of the node, usually the one before a restart. */
  | 'other-incarnation'
  /** The node was still starting, or had stopped. */
  | 'not-up'
  /** The actor does not declare this message type, or a field is invalid. */
  | 'malformed'
  /** The actor declares the message type but has no handler for it. */
  | 'unhandled'
  /** The actor stashed the message and restarted before unstashing it. */
  | 'restarted';

/** A message that could not be delivered. */
export interface DeadLetter {
  readonly reason: DeadLetterReason;
  readonly from: AnyAddress;
  readonly to: AnyAddress;
  readonly message: Message;
  /** The envelope's `correlation`. It is positive if the sender is waiting for a reply. */
  readonly correlation: number;
  /** A human-readable explanation, such as which field is invalid. Empty if `reason` is enough. */
  readonly detail: string;
}

const MISTAKES: ReadonlySet<DeadLetterReason> = new Set(['no-such-actor', 'mailbox-full', 'malformed']);

/**
 * Returns true if a dead letter probably indicates a bug in the application and is worth logging. Late replies are
 * normal, and so are messages lost in a restart. A missing handler is usually normal too, because an actor may ignore
 * some of its declared types. But if the actor also has a handler for an undeclared type, that handler's name is
 * probably misspelt. `detail` then names the handler.
 */
export function isMistake({ reason, detail }: Pick<DeadLetter, 'reason' | 'detail'>, type: string): boolean {
  // This message asks whether the actor exists.
  if (type === 'orrery-probe') return false;
  return MISTAKES.has(reason) || (reason === 'unhandled' && detail !== '');
}
