/** A watch event in an observation. The value is replaced by its fingerprint. */
export type ObservedEvent = {
  readonly kind: 'put' | 'delete';
  readonly key: string;
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly leaseId: string;
};

/**
 * Observations of the store. Each is emitted once the change that it describes is durable. `recovered` marks an
 * observation of an entry that was replayed from the log at startup. It may be a duplicate, or the original observation
 * may have been lost in a crash. `atMs` is the store's monotonic clock, which is used for lease deadlines and resets on
 * restart.
 */
export type StoreObservation =
  /** The store has started. Observations of the log entries after the snapshot follow, marked `recovered`. */
  | {
      readonly type: 'store-opened';
      readonly revision: number;
      readonly leases: readonly string[];
      readonly replayed: number;
      /** The maximum time by which a restart can extend a lease. */
      readonly checkpointEveryMs: number;
      readonly atMs: number;
    }
  /** The remaining TTLs of leases were written to the log. */
  | {
      readonly type: 'leases-checkpointed';
      readonly leases: readonly { readonly leaseId: string; readonly remainingMs: number }[];
      readonly recovered: boolean;
      readonly atMs: number;
      /** The index in the replicated log. */
      readonly logIndex?: number;
    }
  /**
   * Reports the remaining TTL of each lease after a restart. It is emitted after `store-opened` and the observations of
   * replayed log entries.
   */
  | {
      readonly type: 'lease-times-restored';
      readonly leases: readonly { readonly leaseId: string; readonly remainingMs: number }[];
      readonly atMs: number;
    }
  | {
      readonly type: 'lease-granted';
      readonly leaseId: string;
      readonly ttlMs: number;
      readonly requestId: string;
      readonly recovered: boolean;
      readonly atMs: number;
    }
  /** A keep-alive was accepted. The lease is valid for `ttlMs` from now. */
  | { readonly type: 'lease-kept'; readonly leaseId: string; readonly ttlMs: number; readonly atMs: number }
  | {
      readonly type: 'lease-expired';
      readonly leaseId: string;
      readonly recovered: boolean;
      readonly atMs: number;
    }
  | {
      readonly type: 'lease-revoked';
      readonly leaseId: string;
      readonly requestId: string;
      readonly recovered: boolean;
      readonly atMs: number;
    }
  /** A transaction was applied for the first time, possibly without changes. `error` is '' unless it failed. */
  | {
      readonly type: 'txn-applied';
      readonly requestId: string;
      readonly revision: number;
      readonly succeeded: boolean;
      readonly error: string;
      readonly recovered: boolean;
      /** The index in the replicated log. */
      readonly logIndex?: number;
    }
  /** A duplicate request got the original result and had no effect. */
  | { readonly type: 'request-repeated'; readonly requestId: string }
  /**
   * The store created a revision. `cause` is the id of the request that made the change. If a lease ended and its keys
   * were deleted, `cause` is the lease id.
   */
  | {
      readonly type: 'revision-made';
      readonly revision: number;
      readonly cause: string;
      readonly events: readonly ObservedEvent[];
      readonly recovered: boolean;
    }
  | { readonly type: 'history-compacted'; readonly revision: number }
  | { readonly type: 'store-snapshot'; readonly revision: number; readonly logIndex: number }
  /** Emitted with a snapshot if the store's `size` in bytes is approaching `maxStateBytes`. */
  | { readonly type: 'store-state-large'; readonly size: number; readonly maxStateBytes: number }
  /**
   * The store created or repositioned a watch at the revision that the member asked for. This happens for a new watch,
   * after a lost batch of events, and after a store restart.
   */
  | {
      readonly type: 'watch-resumed';
      readonly session: string;
      readonly watchId: string;
      readonly prefix: string;
      readonly fromRevision: number;
    };

/** Observations of a member's interaction with the store. */
export type MemberObservation =
  | { readonly type: 'session-started'; readonly leaseId: string; readonly remainingMs: number }
  /** By its own clock, the member can rely on its session for another `remainingMs`. */
  | { readonly type: 'session-extended'; readonly leaseId: string; readonly remainingMs: number }
  | { readonly type: 'session-lost'; readonly leaseId: string; readonly reason: 'deadline' | 'gone' }
  /**
   * A candidate became leader. The member confirmed at `checkedRevision` that the candidate's key exists and is the
   * oldest in the election.
   */
  | {
      readonly type: 'elected';
      readonly election: string;
      readonly token: number;
      readonly candidate: string;
      readonly key: string;
      readonly leaseId: string;
      readonly checkedRevision: number;
    }
  /**
   * The member notified an election observer of a new leader or a new leader value. The leader's key was written at
   * `revision`. At `seenRevision`, the member saw that this key was the oldest.
   */
  | {
      readonly type: 'leader-observed';
      /** An id for the observer that is unique across all members and restarts. */
      readonly observer: string;
      readonly election: string;
      readonly token: number;
      readonly candidate: string;
      readonly key: string;
      readonly revision: number;
      readonly seenRevision: number;
    }
  | { readonly type: 'deposed'; readonly election: string; readonly token: number; readonly reason: string }
  | { readonly type: 'resigned'; readonly election: string; readonly token: number }
  /** The member learned the outcome of a request and replied to its client. */
  | {
      readonly type: 'txn-acknowledged';
      readonly requestId: string;
      readonly revision: number;
      readonly succeeded: boolean;
    }
  | { readonly type: 'request-given-up'; readonly requestId: string; readonly attempts: number }
  | {
      readonly type: 'watch-started';
      readonly watch: string;
      readonly prefix: string;
      /** The watch covers the keys with `from` <= key < `end` and omits the event kinds in `without`. */
      readonly from?: string;
      readonly end?: string;
      readonly without?: readonly ObservedEvent['kind'][];
      readonly fromRevision: number;
    }
  /** One revision's events were sent to the watch's owner. */
  | {
      readonly type: 'watch-delivered';
      readonly watch: string;
      readonly revision: number;
      /** The revision arrived in more than one batch. */
      readonly fragments?: true;
      readonly events: readonly ObservedEvent[];
    }
  /** The watch has received all events below `nextRevision`. */
  | { readonly type: 'watch-caught-up'; readonly watch: string; readonly nextRevision: number }
  | { readonly type: 'watch-ended'; readonly watch: string; readonly error: string };

export type LeaseObservation = StoreObservation | MemberObservation;
