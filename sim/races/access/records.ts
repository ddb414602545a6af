// The narration records from which accesses are built. `sim/process/tracing` emits them while a run goes on. All ids of a node
// come from one counter that starts at 1, so they also give an order.

/**
 * With the option `omitOwners`, a run assigns no ids, and all replies get this one. Each statement then seems to have awaited
 * its node's previous one.
 */
export const UNTRACKED_REPLY = 0;

/** On whose behalf some code runs. */
export type Origin = {
  /** The id of a `RequestRecord`. */
  readonly request?: number;
  /** The latest reply that the code has awaited, as the id of a read or of a `SettledRecord`. */
  readonly after?: number;
  /** A later reply that other code awaited before it woke this code, as through a pool or a queue. */
  readonly wokenBy?: number;
  /**
   * For each place in the code that creates promises: the last time that this code settled such a promise for a caller, and
   * went on running.
   */
  readonly delivered?: Readonly<Record<number, Delivery>>;
  /** Only in a narrated run. */
  readonly stack?: Stack;
};

/**
 * A *delivery* happens when a queue in memory settles a caller's promise with the result of a task. A number is the id of one.
 * `others-only` marks code that has settled only other requests' promises, as the release of a mutex does. See
 * `sim/process/tracing/memory-queues.ts`.
 */
export type Delivery = number | 'others-only';

/** The application's lines that led to a call, innermost first. */
export type Stack = {
  readonly step: number;
  readonly frames: readonly { readonly place: string; readonly source: string }[];
};

/** What a process adds to the record of a read or write on a connection to a database, or of a response. */
export type Attribution = {
  readonly id?: number;
  readonly origin?: Origin;
  /** Set if the write is known to be for this origin, and not for a caller that the driver had queued. */
  readonly isExact?: true;
};

/** A request has started, or a job if there is no connection. A message that is not HTTP has no label. */
export type RequestRecord = {
  readonly type: 'process-request';
  readonly id: number;
  readonly connection?: string;
  readonly label?: string;
  /** Whether it shares its connection with other requests. A `process-response` record then marks its end. */
  readonly isStream?: boolean;
};

/** A driver settled a promise while it handled a read. `origin` created that promise. */
export type SettledRecord = {
  readonly type: 'process-settled';
  readonly id: number;
  readonly connection: string;
  readonly promise: number;
  readonly origin: Origin;
};

/** With an `origin`, some code has started to wait for a connection of a pool. Without one, that wait has succeeded. */
export type PoolRecord = { readonly type: 'process-pool'; readonly id: number; readonly origin?: Origin };

/** What a queue in memory has revealed about earlier statements. */
export type QueueRecord =
  /** Code with this id in `Origin.delivered` was running a task of this request. */
  | { readonly type: 'process-queued'; readonly delivered: number; readonly request: number }
  /** Replaces the origin of a write, or of a wait for a pool. */
  | { readonly type: 'process-origin'; readonly id: number; readonly origin: Origin }
  /** A queue served several requests together. The owners of its replies from id `since` to `after` are unknown. */
  | { readonly type: 'process-batch'; readonly after: number; readonly since: number };

/** MariaDB has opened a table for a statement. It opens a table for writing even if the statement only locks rows. */
export type TableUse = {
  /** It starts with the table's database, unless that is the node's own. */
  readonly name: string;
  readonly mode: 'read' | 'write' | 'define';
  /** The transaction's level, from 0 for READ UNCOMMITTED to 3 for SERIALIZABLE. */
  readonly isolation: number;
};

export type AccessRecord =
  | QueueRecord
  | RequestRecord
  | { readonly type: 'process-response'; readonly id: number }
  | SettledRecord
  | PoolRecord
  | { readonly type: 'database-wait' | 'database-wait-end'; readonly connection: string; readonly holder?: string }
  | { readonly type: 'database-tables'; readonly connection: string; readonly tables: readonly TableUse[] }
  | SocketEvent;

export type SocketEvent = Attribution & {
  readonly type: 'process-socket';
  readonly event: string;
  readonly connection: string;
  readonly side: 'client' | 'server';
  readonly bytes?: Uint8Array;
  /** For a write of a request to another process: the `RequestRecord` on whose behalf it is sent. */
  readonly forRequest?: number;
};

/** Identifies a record among those of all nodes. Without an id, the key matches no record. */
export function recordKey(node: string, id: number | undefined): string {
  return `${node} ${id}`;
}
