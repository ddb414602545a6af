import type { AnyAddress, NodeId } from '../runtime/actor/address.js';
import type { Message, Plain } from '../runtime/schema/data.js';
import type { WriteAheadLogOptions } from '../runtime/storage/index.js';

/** A node of the simulated cluster, with its program and parameters. Plain data. */
export interface NodePlan {
  /** Unique in the cluster. */
  readonly id: NodeId;
  /** A key of the scenario's `programs`. Nodes can run different programs, so a cluster can mix two versions. */
  readonly program: string;
  readonly params: Plain;
  /**
   * Determines which faults can hit the node. A `server` can crash and be partitioned. A `client` is affected only by
   * network faults.
   */
  readonly role: 'server' | 'client' | 'store' | 'sink';
  /** A second host name, which several nodes can share as replicas do. Each lookup by a process picks one of them. */
  readonly hostName?: string;
}

/** One external request to the cluster. It is plain data, so that a workload can be saved and shrunk. */
export interface WorkItem {
  /** Milliseconds since the start of the run. Must not be negative. */
  readonly atMs: number;
  /** The receiving actor, such as `n1/counter`. The scenario is invalid if there is no such actor. */
  readonly to: AnyAddress;
  /** The message. The scenario is invalid if the actor does not declare it. */
  readonly message: Message & { readonly [field: string]: Plain };
}

/** The cluster and workload of one run. */
export interface Setup {
  readonly nodes: readonly NodePlan[];
  readonly workload: readonly WorkItem[];
  /**
   * Write-ahead log sizes for every node: when to start a new segment and when to write a checkpoint. If omitted, each
   * seed picks either small sizes or the production sizes. `{}` selects the production sizes.
   */
  readonly storage?: WriteAheadLogOptions;
  /**
   * The wall-clock time at the start of the run, in integer milliseconds since 1970. If omitted, it is derived from the
   * seed.
   */
  readonly epochMs?: number;
}
