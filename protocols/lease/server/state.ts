import type { AnyAddress } from '../../../runtime/actor/address.js';
import { assert } from '../../../runtime/assert.js';
import type { Lsn } from '../../../runtime/actor/envelope.js';
import {
  CHECKPOINT_EVERY_MS,
  emptyHub,
  emptyStore,
  plainSizeBytes,
  type Applied,
  type ChangeHistory,
  type LeaseCheckpoint,
  type LeaseTimes,
  type Store,
  type StoreCommand,
  type StoreLimits,
  type WatchHub,
} from '../../store/index.js';
import type { ServerSnapshot } from './stored.js';

/** Limits on the watches of a store node. */
export interface WatchOptions {
  /** The approximate maximum number of events in a batch. */
  readonly maxEventsPerBatch: number;
  /** The approximate maximum size of a batch. A larger revision is sent in fragments. */
  readonly fragmentBytes: number;
  /** The maximum number of batches sent per request. The member then requests more. */
  readonly batchesPerRequest: number;
  readonly maxSessions: number;
  readonly maxWatchesPerSession: number;
  /**
   * A session is removed after this long without a `store-watch` message. The member's next such message recreates it.
   */
  readonly sessionIdleMs: number;
}

/** Options of a single-node lease store. All have defaults. */
export interface LeaseServerOptions extends WatchOptions {
  readonly limits: Partial<StoreLimits>;
  /** The number of log entries that triggers a snapshot. A large store waits longer. */
  readonly snapshotEvery: number;
  /**
   * When its encoded size reaches about this many bytes, the store reports to members that it is full. Default 1 GiB.
   */
  readonly maxStateBytes?: number;
  /**
   * A restart extends a lease by at most this long. To ensure this, the store periodically writes the remaining TTLs to
   * the log. A lease that is renewed more than twice per interval needs no such checkpoints.
   */
  readonly checkpointEveryMs: number;
  /** Set by `startNode`. The store then takes its revisions from the clock. */
  readonly isDeployed?: boolean;
}

export const defaultServerOptions: LeaseServerOptions = Object.freeze({
  limits: Object.freeze({}),
  snapshotEvery: 1000,
  maxEventsPerBatch: 256,
  fragmentBytes: 1024 * 1024,
  batchesPerRequest: 4,
  checkpointEveryMs: CHECKPOINT_EVERY_MS,
  maxSessions: 1024,
  maxWatchesPerSession: 256,
  sessionIdleMs: 30_000,
});

/**
 * The state needed to serve watches. `store` is the full store on a single-node server. On a replicated server it is
 * only the event history, in which each event includes the key's previous entry.
 */
export interface WatchServer {
  readonly options: WatchOptions;
  readonly store: ChangeHistory | Store;
  readonly hub: WatchHub;
  readonly sessions: Map<string, Session>;
}

/** The state of the store actor. Only `store` and `logged` are recovered from the log. */
export interface LeaseServer extends WatchServer, LeaseTimes {
  readonly options: LeaseServerOptions;
  readonly store: Store;
  /** Entries in the log since the last snapshot. */
  logged: number;
  /** The approximate size of the entries logged since the last snapshot. */
  loggedBytes: number;
  /** The background snapshot in progress, and the LSN of its last entry. */
  taking: { readonly snapshot: Required<ServerSnapshot>; readonly lastLsn: Lsn } | undefined;
  /**
   * The log sequence number (LSN) of the last entry written since startup. A snapshot waits until that entry is
   * durable.
   */
  lastLsn: Lsn;
  /** The entries replayed at startup, kept until their observations have been emitted. */
  replayed: Replayed[];
}

export type Replayed =
  | { readonly command: StoreCommand; readonly applied: Applied }
  | { readonly command: LeaseCheckpoint };

/** A member's watches. A member that restarts gets a new session. */
export interface Session {
  readonly id: string;
  /** The address to which the session's watch batches are sent. */
  readonly address: AnyAddress;
  round: number;
  heardMs: number;
  readonly watchIds: Set<string>;
}

export function newServer(options: LeaseServerOptions): LeaseServer {
  return serverOf(options, emptyStore(options.limits), []);
}

export function serverOf(options: LeaseServerOptions, store: Store, replayed: Replayed[]): LeaseServer {
  const { snapshotEvery, maxEventsPerBatch, checkpointEveryMs } = options;
  const isPositive = snapshotEvery > 0 && maxEventsPerBatch > 0 && checkpointEveryMs > 0;
  assert(isPositive, 'snapshotEvery, maxEventsPerBatch and checkpointEveryMs must be positive');
  return {
    options,
    store,
    deadlines: new Map(),
    hub: emptyHub(),
    sessions: new Map(),
    logged: replayed.length,
    loggedBytes: replayed.reduce((sum, { command }) => sum + plainSizeBytes(command), 0),
    taking: undefined,
    lastLsn: 0,
    replayed,
    ringsAtMs: undefined,
    checkpointAtMs: undefined,
  };
}
