import type { ObservedEvent } from './lease.js';

type TimesLeft = readonly { readonly leaseId: string; readonly remainingMs: number }[];

/** Observations of the lessor. `atMs` is the node's monotonic clock, which resets on restart. */
export type LessorObservation =
  /** This node became the primary, which tracks lease deadlines. The remaining lease times include `extendedMs`. */
  | {
      readonly type: 'primary-promoted';
      readonly term: number;
      /** The applied log index when this node became primary. */
      readonly logIndex: number;
      readonly leases: TimesLeft;
      readonly extendedMs: number;
      readonly checkpointEveryMs: number;
      readonly atMs: number;
    }
  | { readonly type: 'primary-demoted'; readonly term: number }
  /** The primary proposed a checkpoint of remaining TTLs. */
  | { readonly type: 'leases-noted'; readonly term: number; readonly leases: TimesLeft; readonly atMs: number }
  /** The primary acknowledged a keep-alive. The lease has its full TTL from now. */
  | {
      readonly type: 'lease-kept-alive';
      readonly term: number;
      /** The primary's applied index. */
      readonly logIndex: number;
      readonly leaseId: string;
      readonly ttlMs: number;
      /** The lease's remaining time just before the keep-alive was acknowledged. */
      readonly leftMs: number;
      /** When the keep-alive arrived. */
      readonly sinceMs: number;
      readonly atMs: number;
    }
  /** The primary proposed the expiry of an overdue lease. */
  | { readonly type: 'lease-due'; readonly term: number; readonly leaseId: string; readonly atMs: number };

/**
 * Observations of a replicated store server, in addition to those in `lease.ts`. Observations of
 * log entries are marked `recovered` to show that they may be duplicates, because every replica applies and reports
 * every entry. `atMs` is the server's monotonic clock, which resets on restart.
 */
export type ReplicaObservation =
  | LessorObservation
  /** The replica was restored from a snapshot: its own at startup, or the leader's. */
  | {
      readonly type: 'replica-restored';
      readonly logIndex: number;
      readonly revision: number;
      readonly leases: readonly { readonly leaseId: string; readonly ttlMs: number; readonly remainingMs: number }[];
      /** All revisions in the retained history. */
      readonly changes: readonly { readonly revision: number; readonly events: readonly ObservedEvent[] }[];
    };
