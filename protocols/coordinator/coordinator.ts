import type { ActorSpec } from '../../runtime/actor/actor.js';
import { nodeOf, type AnyAddress, type NodeId } from '../../runtime/actor/address.js';
import type { Context } from '../../runtime/actor/context.js';
import type { Message, Plain } from '../../runtime/schema/data.js';

/**
 * A coordinator's guarantees, as data. The scheduler's guarantees, documentation and properties are derived from them.
 */
export interface Guarantees {
  /** The consistency of transactions and reads. */
  readonly consistency: 'linearizable' | 'eventual';
  /** True if guarded transactions succeed for at most one leader at a time. */
  readonly exclusiveLeader: boolean;
  /** True if each election's fencing token is greater than all earlier ones. */
  readonly tokensGrow: boolean;
  /** True if transactions with the same `requestId` take effect at most once. */
  readonly transactionsOnce: boolean;
  /** The assumptions that leader and lease safety depend on. */
  readonly safetyRestsOn: string;
  /** Where the state is stored. */
  readonly state: string;
  /**
   * Describes side effects that a transaction guards. With `always`, such an effect happens at most once. With
   * `while-connected`, this is true only while all nodes agree on which nodes are alive.
   */
  readonly effectOnce: 'always' | 'while-connected';
}

/** The cluster that a coordinator serves. */
export interface CoordinatorCluster {
  /** The nodes that run the scheduler. */
  readonly members: readonly NodeId[];
  /** The nodes that hold the store, if it is separate from the members (the `lease` coordinator). */
  readonly stores: readonly NodeId[];
}

/**
 * Before a node shuts down, it sends this request to a local actor. The actor notifies the peers, so they need not wait
 * for a timeout. Any reply means that the peers have been notified or cannot be reached.
 */
export interface Farewell {
  readonly actor: string;
  readonly message: Message;
}

/** A coordination backend. It defines the actors for members and for store nodes, and declares its guarantees. */
export interface Coordinator {
  readonly name: 'raft' | 'lease' | 'etcd' | 'gossip';
  readonly guarantees: Guarantees;
  /** The request to send before shutdown, on a member and on a store node. null if stopping the actors is enough. */
  readonly farewell: { readonly member: Farewell | null; readonly store: Farewell | null };
  /** Returns the actors of a member. The one named `coordinator` handles `coordinatorRequests`. */
  memberActors(node: NodeId, cluster: CoordinatorCluster, options: Plain): readonly ActorSpec[];
  /** Returns the actors of a node in `cluster.stores`. */
  storeActors(node: NodeId, cluster: CoordinatorCluster, options: Plain): readonly ActorSpec[];
}

/** The path of the coordinator actor on every member. */
export const COORDINATOR_ACTOR = 'coordinator';

/**
 * Asks for `signals.terminated` when a client terminates, if the client is an actor on this node. The runtime cannot
 * watch any other client, such as one from `node.connect`, which must therefore unsubscribe itself.
 */
export function watchClient(context: Pick<Context<never>, 'node' | 'watch'>, client: AnyAddress): void {
  if (nodeOf(client) === context.node) context.watch(client);
}

/**
 * The store key that holds the cluster version, as `{ version }`. The cluster version is the version of the data,
 * message and command formats that all nodes support. If the key is absent, the version is 1.
 */
export const CLUSTER_VERSION_KEY = 'cluster/version';

/** Parses the value stored under `CLUSTER_VERSION_KEY`. Returns 1 if it has no numeric `version`. */
export function clusterVersionOf(value: Plain): number {
  const { version } = (value ?? {}) as { readonly version?: unknown };
  return typeof version === 'number' ? version : 1;
}

/**
 * A transaction that starts by putting `{ revision }` under this key gets that revision, if it is higher than the next
 * one. Only Orrery's own store does this, from cluster version 15.
 */
export const FIRST_REVISION_KEY = 'cluster/first-revision';
