import type { NodeId } from '../../runtime/actor/address.js';
import type { Plain } from '../../runtime/schema/data.js';

/**
 * One fault in a plan. Its random choices are seeded by its name and not by its position, so removing a fault does not
 * affect the others.
 */
export interface PlannedFault {
  /** A stable name that is unique in the plan, such as `crash-2`. */
  readonly name: string;
  /** The kind of fault, such as `crash`, `partition` or `drop`. */
  readonly fault: string;
  /**
   * When the fault starts: at a virtual time, or when the nth observation or message of a type occurs. A triggered
   * fault starts at the next multiple of the minimum link latency. Only a process's activity can start a fault
   * after `faultMs`, and only if the scenario omits `faultMs`.
   */
  readonly at: { readonly ms: number } | OnObservation | OnMessage;
  /**
   * The nodes or links to affect. `{ kind: 'observer' }` means the node where the triggering event happened. If a crash
   * or similar fault has that target, events on `client` and `sink` nodes do not trigger it. To override this, name the
   * node in `at`.
   */
  readonly target: FaultTarget;
  /** The duration in milliseconds. By default the fault lasts until the end of the fault phase. */
  readonly forMs?: number;
  /**
   * Makes the fault permanent, so that its nodes do not recover when the fault phase ends. The target must be one named
   * node or all nodes, and `forMs` must be omitted.
   */
  readonly outlastsHealing?: boolean;
  readonly params: Readonly<Record<string, Plain>>;
}

export interface OnObservation {
  /** The type of an observation, or of a process's activity such as `socket:response`. */
  readonly on: string;
  /** Counts only the activities with this subject, such as `buyer (POST /orders)`. */
  readonly subject?: string;
  readonly occurrence: number;
  readonly node?: NodeId;
}

/**
 * Starts a fault on the nth message of a type. `from` and `to` restrict the sender and receiver. Messages are counted
 * per sender, so one node's traffic does not affect another's count. Without `from`, the first sender to reach the
 * count triggers the fault. `when` selects whether messages are counted when they are sent (the default) or when they
 * are delivered. The `'observer'` target is the sender if sends are counted, and the receiver if deliveries are
 * counted.
 */
export interface OnMessage {
  readonly onMessage: string;
  readonly occurrence: number;
  readonly from?: NodeId;
  readonly to?: NodeId;
  readonly when?: 'sent' | 'delivered';
}

export type FaultTarget =
  | { readonly kind: 'node'; readonly node: NodeId }
  /**
   * With `others: 'servers'`, a link fault only affects links to other servers, so clients can still reach the node.
   */
  | { readonly kind: 'observer'; readonly others?: 'servers' }
  /** The directed links from any node in `from` to any node in `to`. */
  | { readonly kind: 'links'; readonly from: readonly NodeId[]; readonly to: readonly NodeId[] }
  | { readonly kind: 'all' };

export interface FaultPlan {
  readonly faults: readonly PlannedFault[];
  /**
   * The maximum number of servers that can be down or paused at the same time. A fault that would exceed this limit is
   * skipped. Generated plans set the limit because event-triggered faults can fire at any time. Default: no limit.
   */
  readonly maxDown?: number;
  /** Like `maxDown`, but for servers that have lost durable data, counted over the whole run. Default: `maxDown`. */
  readonly maxDiskLost?: number;
  /** The timing of Node.js processes. A scenario with processes adds this field to a plan that lacks it. */
  readonly processes?: {
    /** The kinds of work that sometimes take much longer than usual. Default: none. */
    readonly slow?: readonly ('thread-pool' | 'imports' | 'files' | 'sockets' | 'callbacks')[];
    /** Generates more faults during the run, at what the processes do. The result's plan lists those faults instead. */
    readonly aimsFaults?: boolean;
    /** Lets the search for races replace the whole plan when the run starts. The result has the plan that was used. */
    readonly searches?: boolean;
    /**
     * Makes the HTTP requests of `client` nodes take turns. Requests that are sent together run in the order of their calls
     * with 0, and in reverse with 1. Each further 2 moves the first one to the end. Default: they run concurrently.
     */
    readonly order?: number;
    /** Sends all connections to a host's first replica, or to each replica in turn. Default: to a random one. */
    readonly replicas?: 'first' | 'rotate';
    /** Lets `hold-message` hold the asynchronous file operations of servers. Each then takes a little longer. */
    readonly holdsFiles?: boolean;
    /** The run takes its workload and random choices from its seed plus this number. Default 0. */
    readonly seedOffset?: number;
    /** Has no effect. */
    readonly version?: 2;
  };
}

export type ProcessPlan = NonNullable<FaultPlan['processes']>;
export type SlowKind = NonNullable<ProcessPlan['slow']>[number];
