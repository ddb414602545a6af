import type { NodeId } from '../../actor/address.js';

/**
 * Why a message was dropped: the peer's queue is full, the message exceeds `maxFrameBytes`, it was queued for longer
 * than `maxQueuedMs`, or its node is not a peer.
 */
export type DropReason = 'queue-full' | 'too-large' | 'too-old' | 'unknown-peer';

/** A network event, for logging. `remote` is the `host:port` of the other end. */
export type TransportEvent =
  | {
      readonly type: 'peer-connected';
      readonly peer: NodeId;
      readonly peerIncarnation: number;
      readonly remote: string;
    }
  | { readonly type: 'peer-disconnected'; readonly peer: NodeId; readonly reason: string }
  /** The `condition` that a peer reports has changed. It is '' when the peer reports none or is disconnected. */
  | { readonly type: 'peer-condition'; readonly peer: NodeId; readonly condition: string }
  /** A peer cannot be reached. Emitted once for each new reason. The node keeps trying to connect. */
  | { readonly type: 'peer-unreachable'; readonly peer: NodeId; readonly reason: string }
  /**
   * The peer refused the connection, or is not the expected node. With the code `silent` or `handshake-timeout`, either end
   * has timed out instead. Emitted once for each new reason. The node keeps dialling.
   */
  | { readonly type: 'refused-by-peer'; readonly peer: NodeId; readonly code: string; readonly reason: string }
  | {
      readonly type: 'connection-accepted';
      readonly peer: NodeId;
      readonly peerIncarnation: number;
      readonly remote: string;
    }
  /**
   * This node closed an incoming connection because it rejected the data received. `peer` is '' if the handshake had
   * not completed.
   */
  | {
      readonly type: 'connection-refused';
      readonly peer: string;
      readonly remote: string;
      readonly code: string;
      readonly reason: string;
    }
  | { readonly type: 'connection-lost'; readonly peer: NodeId; readonly remote: string; readonly reason: string }
  /** Emitted when the node starts to drop messages for a peer. `TransportCounters.dropped` has the totals. */
  | { readonly type: 'message-dropped'; readonly peer: NodeId; readonly reason: DropReason; readonly message: string };

/** Network counters since the node started: messages, bytes, refused connections, and dropped messages by reason. */
export interface TransportCounters {
  readonly sent: number;
  readonly received: number;
  readonly sentBytes: number;
  readonly receivedBytes: number;
  readonly refusedConnections: number;
  readonly dropped: Readonly<Record<DropReason, number>>;
}

export class Counters implements TransportCounters {
  sent = 0;
  received = 0;
  sentBytes = 0;
  receivedBytes = 0;
  refusedConnections = 0;
  readonly dropped: Record<DropReason, number> = { 'queue-full': 0, 'too-large': 0, 'too-old': 0, 'unknown-peer': 0 };
}
