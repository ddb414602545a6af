import type { AnyAddress } from './address.js';
import type { Message } from '../schema/data.js';

/** A log sequence number: the number of records ever appended to a node's write-ahead log. */
export type Lsn = number;

/**
 * Identifies one handler call as `node:step`, where `step` counts the node's handler calls. All debugging tools accept
 * this form.
 */
export type StepAddress = string;

export const SCHEMA_VERSION = 1;

/** The default size limit of an encoded envelope. The sender drops larger ones, in the simulator too. */
export const DEFAULT_MAX_FRAME_BYTES = 8 * 1024 * 1024;

/** A message with its routing and tracing metadata. The simulator and the TCP transport use the same format. */
export interface Envelope {
  readonly from: AnyAddress;
  readonly to: AnyAddress;
  /** The sending node's incarnation number, which increases at every restart. */
  readonly incarnation: number;
  /**
   * If not 0, the receiving node accepts the message only if this is its current incarnation number. This keeps replies
   * from reaching a node that has restarted.
   */
  readonly toIncarnation: number;
  /**
   * The message's sequence number. The sending node numbers its messages in order, and resets the count when it
   * restarts. The pair (incarnation, sequence) always increases.
   */
  readonly sequence: number;
  /** Identifies the handler call that sent the message, by its step number on the sending node. */
  readonly causeStep: number;
  /** The sender's Lamport clock. */
  readonly lamport: number;
  /** The W3C trace context, or '' if there is none. */
  readonly traceparent: string;
  /** The sender's message schema version. */
  readonly schemaVersion: number;
  /** For an ask, its id. For a reply, the negated id of the ask. Otherwise 0. */
  readonly correlation: number;
  /**
   * The log sequence number of the last write that the message depends on. The sending node delays the message until
   * its log is durable up to that point (output commit).
   */
  readonly stamp: Lsn;
  readonly message: Message;
}
