// The messages that carry the TCP connections of simulated processes (see `sim/process/net`).
import type { Message } from '../../runtime/schema/data.js';
import { messages, t, type MessageOf } from '../../runtime/schema/schema.js';

/**
 * The ids of the sending and the receiving socket. A node never reuses an id, not even after a crash, so an old segment
 * cannot reach a new connection on the same ports.
 */
const SOCKETS = { source: t.int, target: t.int };
/** `ack` is the next offset that the sender expects. The sender has room for the bytes before the offset `limit`. */
const ACKNOWLEDGEMENT = { ...SOCKETS, ack: t.int, limit: t.int };
const DATA = { ...ACKNOWLEDGEMENT, offset: t.int, bytes: t.bytes };

export const TcpSegments = messages('tcp', {
  /** For a Unix socket, `address` is the path and both ports are 0. */
  'tcp-syn': { source: t.int, sourceAddress: t.string, sourcePort: t.int, address: t.string, port: t.int },
  'tcp-syn-ack': SOCKETS,
  'tcp-data': DATA,
  /** The last bytes of the stream. The end itself takes up one more offset. */
  'tcp-fin': DATA,
  'tcp-ack': ACKNOWLEDGEMENT,
  /** Asks for an acknowledgement, to learn whether the peer is alive and has room. */
  'tcp-probe': ACKNOWLEDGEMENT,
  'tcp-reset': SOCKETS,
});

export type TcpSegment = MessageOf<typeof TcpSegments>;

/** Whether a message is a segment. An application's own message may have the same type, so the fields count too. */
export function isTcpSegment(message: Message): message is TcpSegment {
  return TcpSegments.types.has(message.type) && TcpSegments.check(message) === undefined;
}

/** The response to a segment that belongs to no socket. Undefined if its sender does not wait for a response. */
export function resetFor(segment: TcpSegment): Extract<TcpSegment, { type: 'tcp-reset' }> | undefined {
  if (segment.type === 'tcp-ack' || segment.type === 'tcp-reset') return undefined;
  return { type: 'tcp-reset', source: segment.type === 'tcp-syn' ? 0 : segment.target, target: segment.source };
}
