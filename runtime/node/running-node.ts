import type { Address, NodeId, UntypedAddress } from '../actor/address.js';
import type { DeadLetterReason } from '../actor/dead-letter.js';
import type { Message, PlainOf } from '../schema/data.js';
import type { Answered, ClientMessage, LocalClient } from './local-clients.js';
import type { NodeOptions } from './node-options.js';
import type { RequestOptions } from './request-error.js';
import type { TransportCounters } from './transport/events.js';
import type { TlsOptions } from './transport/security.js';

/** A stopping node waits this long for the writes that its last messages depend on. */
export const STOP_GRACE_MS = 2000;

/** A handle to a node that runs in this process, returned by `startNode`. */
export interface RunningNode {
  readonly node: NodeId;
  readonly incarnation: number;
  /** The port that the node listens on. */
  readonly port: number;
  /** The version that the whole cluster has reached, as far as this node knows. */
  readonly version: number;
  /** Counts of messages and bytes sent, received and dropped since the node started. */
  readonly transport: TransportCounters;
  /** The current peers, including those whose addresses a Raft group has learned from `addMember`. */
  readonly peers: NodeOptions['peers'];
  /**
   * Replaces the option `peers` of the running node. The addresses from `addMember` stay. Throws NodeSetupError, and
   * changes nothing, if an address requires TLS but TLS is not configured.
   */
  setPeers(peers: NodeOptions['peers']): void;
  /** Whether the connection to a peer is established. While there is no connection, messages to the peer are queued. */
  isConnectedTo(peer: NodeId): boolean;
  /** A peer's release of Orrery. Null if it has named no valid one, and undefined until the peer is connected and has sent a keep-alive. */
  releaseOf?(peer: NodeId): string | null | undefined;
  /** Returns a copy of an actor's state, or undefined if the actor does not exist. */
  stateOf(actorPath: string): unknown;
  /**
   * Returns a copy of the part of an actor's state that `pick` selects. Use it if the state is too large to copy.
   * `pick` must not modify the state.
   */
  stateOf<State, Part>(actorPath: string, pick: (state: State) => Part): Part | undefined;
  /** The number of undeliverable messages since the node started. */
  readonly deadLetters: number;
  /** The number of undeliverable messages by reason. Reasons that never occurred are omitted. */
  readonly deadLetterCounts: ReadonlyMap<DeadLetterReason, number>;
  /** Aborts when the node starts to stop, or halts. Its reason is a `RequestError` that says why. */
  readonly signal: AbortSignal;
  /**
   * Sends a message to an actor on this node or on a peer, and resolves with the actor's reply. The message is sent
   * once. Rejects with a `RequestError` if the message cannot be delivered or no reply arrives in time.
   */
  ask<T extends Message>(to: Address<T>, message: NoInfer<T>, options?: RequestOptions): Promise<ClientMessage>;
  /** Sends any message to an untyped address. A name without a slash is a root actor on this node. */
  ask<T extends Message>(
    to: UntypedAddress,
    message: ClientMessage | (T & PlainOf<T>),
    options?: RequestOptions,
  ): Promise<ClientMessage>;
  /**
   * Creates a client for talking to this node's actors. If you pass a `name`, actors can send messages to
   * `NODE.local/name` without being asked first. Messages sent before the client connects are lost.
   */
  connect(answered: Answered, name?: string): LocalClient;
  /**
   * Raises the cluster version. Call this once all nodes understand `version`.
   *
   * The change is permanent: this node, and every node that learns of the change, rejects peers that do not understand
   * the version. Does nothing if the version was already reached. Throws RangeError if `version` is greater than
   * `newestVersion`.
   */
  raiseVersion(version: number): void;
  /**
   * Replaces the certificates of the running node. If `ca` changes, all connections are re-established. Throws
   * NodeSetupError, and changes nothing, if the certificates are invalid or the node was started without TLS.
   */
  renewTls(tls: TlsOptions): void;
  /** Stops the actors, sends their final messages, and closes all files and connections. */
  stop(): Promise<void>;
}
