import type { ActorSpec } from '../actor/actor.js';
import type { NodeId } from '../actor/address.js';
import type { ObservedRecord } from '../actor/observation.js';
import type { WorkPort, WorkResult } from '../ports.js';
import type { DeadLetterEvent } from './dead-letter-notices.js';
import type { RecordingEnded, RecordingOptions } from './recording/recorder.js';
import type { TransportEvent } from './transport/events.js';
import type { TransportLimits } from './transport/limits.js';
import type { Endpoint } from './transport/peer-table.js';
import type { TlsOptions } from './transport/security.js';

/** Options for `startNode`. */
export interface NodeOptions {
  /** The node's id, unique in the cluster. It has up to 58 letters, digits, `.`, `_` or `-`. */
  readonly node: NodeId;
  /** The cluster's name. Nodes refuse connections from other clusters. */
  readonly cluster: string;
  /** The root actors, started in this order at every start. */
  readonly actors: readonly ActorSpec[];
  /** The host and port to listen on. Use port 0 to get a free port. */
  readonly listen: Endpoint;
  /**
   * The addresses of the other nodes, by node id. A Raft group adds those that were passed to `addMember`. Connections
   * from any other node are refused.
   */
  readonly peers: Readonly<Record<NodeId, Endpoint>>;
  /**
   * The directory for the write-ahead log, the observation journal and the lock. It is created if needed. Each node
   * needs its own.
   */
  readonly dataDirectory: string;
  /**
   * The durability of the journal, the file in which the node records its actors' observations. Default `synced`.
   *
   * With `synced`, outgoing messages and external operations wait until earlier observations are on disk, so the
   * journal contains everything that another process has seen. With `written`, nothing waits for a sync, and a machine
   * crash can lose the last few seconds. A process crash loses nothing in either mode.
   */
  readonly journal?: 'synced' | 'written';
  /** Observation types to omit from the journal. They are still passed to `observed`. */
  readonly notJournaled?: ReadonlySet<string>;
  /**
   * Whether messages between actors on this node are copied or shared. Default `copy`.
   *
   * `share` is faster. It is safe only if neither actors nor work handlers mutate values that they have sent, stored or
   * received. Use the simulator's `freezeMessages` option to check that.
   */
  readonly isolation?: 'copy' | 'share';
  /**
   * Records all the node's inputs, so that its behaviour can be replayed. Off by default.
   *
   * The files are in the `recording` folder of the data directory, and only their owner can read them. They contain
   * every message and all stored data, including secrets.
   */
  readonly recording?: RecordingOptions;
  /** Mutual TLS. Required if any address is not a loopback address, unless `allowPlaintext` is true. */
  readonly tls?: TlsOptions;
  /**
   * Allows connections between machines without TLS. Anyone on the network path can then read and forge messages.
   * Default false.
   */
  readonly allowPlaintext?: boolean;
  /** The oldest cluster version that the actors understand. Peers that use an older one are refused. Default 1. */
  readonly oldestVersion?: number;
  /**
   * The newest cluster version that the actors understand. Default: `oldestVersion`. A node starts at `oldestVersion`,
   * and `RunningNode.raiseVersion` raises it.
   */
  readonly newestVersion?: number;
  /** Network limits and timeouts. Omitted fields come from `DEFAULT_LIMITS`. */
  readonly limits?: Partial<TransportLimits>;
  /**
   * Creates the executor that runs external operations (see `Context.startWork`). Without an executor, every such
   * operation fails immediately.
   */
  work?(host: WorkHost): WorkPort;
  /** Called with each observation after it has been written to the journal. */
  observed?(record: ObservedRecord): void;
  /**
   * Lets this node report a problem to a peer. Return a code of up to 64 lower-case letters and dashes, or '' if
   * there is no problem. The code is sent with every keep-alive. Peers get a `peer-condition` event when it changes.
   */
  condition?(peer: NodeId): string;
  /**
   * Called when the wall clock has moved by more than 100 ms against the monotonic clock, as it does when the machine
   * wakes from sleep. The node checks once a second, and before each timer, work result and local client's message.
   */
  clockJumped?(): void;
  /**
   * Called with connection changes, actor failures and other events, for logging. By default, errors and warnings are
   * printed to standard error.
   */
  event?(event: NodeEvent): void;
  /**
   * Called when the node cannot continue, such as after a disk failure, a damaged log or an escalated actor failure.
   * The node has stopped sending, and the process should exit. By default, the reason is printed to standard error,
   * and `process.exitCode` is set to 1.
   */
  halted?(reason: string): void;
}

/** The argument of `startNode`: `NodeOptions`, in which `work` may also be async functions. */
export interface StartOptions extends Omit<NodeOptions, 'work'> {
  /** Performs the external work that actors request with `Context.startWork`. */
  readonly work?: WorkFunctions | ((host: WorkHost) => WorkPort);
}

/**
 * The functions that perform external work, by the `kind` that an actor passes to `Context.startWork`. The actor gets
 * the result, which must be plain data; undefined becomes null. If a function throws, the actor gets the error's
 * message, and `mayHaveHappened` is true unless the error has a field of that name that is false.
 *
 * `signal` aborts when the actor cancels or aborts the work, when the actor restarts, and when the node stops or halts.
 */
export interface WorkFunctions {
  // oxlint-disable-next-line typescript/no-explicit-any -- each function declares the type of its own input
  readonly [kind: string]: (input: any, options: { readonly signal: AbortSignal }) => unknown;
}

/**
 * The argument of `NodeOptions.work`. Call `done` to report the result of an external operation (see
 * `Context.startWork`).
 */
export interface WorkHost {
  done(workId: number, result: WorkResult): void;
  /**
   * Returns the node's Lamport clock. Pass the value to the external operation, so that the operation's effects are
   * ordered after its start.
   */
  lamport(): number;
}

/** An event for the node's log, discriminated by `type`. */
export type NodeEvent =
  | TransportEvent
  | { readonly type: 'actor-failed'; readonly actor: string; readonly step: number; readonly error: unknown }
  /** An actor met a problem that it can continue with. Reported once for each kind of problem. */
  | { readonly type: 'actor-warning'; readonly actor: string; readonly warning: string }
  | { readonly type: 'work-not-cancelled'; readonly workId: number; readonly error: unknown }
  | DeadLetterEvent
  | RecordingEnded
  | { readonly type: 'journal-repaired'; readonly tornBytes: number }
  /** The cluster version was raised. Peers with an older version are now rejected. */
  | { readonly type: 'version-raised'; readonly version: number };
