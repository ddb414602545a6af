import type { NodeId } from '../../runtime/actor/address.js';
import type { Context, ReplyTo } from '../../runtime/actor/context.js';
import type { Role } from '../raft/index.js';
import {
  DEFAULT_MAX_STATE_BYTES,
  defaultStoreLimits,
  type ChangeHistory,
  type LeaseTimes,
  type StoreLimits,
} from '../store/index.js';
import type { StoreUsage } from '../coordinator/index.js';

/** The lessor's view of a lease, built from applied entries. */
export interface KnownLease {
  readonly ttlMs: number;
  /** The remaining TTL according to the log. */
  remainingMs: number;
  /** On the primary: the number of uncommitted checkpoints that give this lease less than its full TTL. */
  notesUnderWay: number;
}

/** The lessor's view of the store: its leases, and its history for watches. Keys and requests stay in the replica. */
export interface KnownStore extends ChangeHistory {
  readonly leases: Map<string, KnownLease>;
}

/**
 * The role of a node's lessor (lease manager). Only the `primary` expires leases. On a new Raft leader, the role is
 * `awaiting` until a read confirms that all entries of earlier terms are applied.
 */
export type LessorRole = 'none' | 'awaiting' | 'primary';

export interface LessorOptions {
  /**
   * The leader writes remaining lease TTLs to the log, and a new leader resumes from them. The logged values are at
   * most this many milliseconds out of date. A leader change therefore loses at most this much of a lease's countdown.
   */
  readonly checkpointEveryMs: number;
  /** The extra time that a new primary gives every lease, since leases cannot be renewed during an election. */
  readonly extendMs: number;
  /**
   * The timeout for requests to Raft. It should exceed Raft's own timeouts, so that Raft's more precise error arrives
   * first.
   */
  readonly raftTimeoutMs: number;
}

/**
 * The state of the lessor, which renews and expires leases and runs on the same node as a replica. None of this state
 * is durable.
 */
export interface Lessor extends LeaseTimes {
  readonly options: LessorOptions;
  readonly store: KnownStore;
  /** The replica's applied index. */
  applied: number;
  role: Role;
  term: number;
  /** '' if no leader is known. */
  leader: NodeId;
  office: LessorRole;
  /** Primary: the proposal id of each lease whose expiry is in flight. These leases cannot be renewed. */
  readonly ending: Map<string, string>;
  /** The size of the replica's store, as of the last applied entry. */
  usage: StoreUsage;
  /** Leader: a compaction is in flight, and counts as lost at this monotonic time. */
  compactingUntilMs: number;
}

export function newLessor<Options extends LessorOptions>(
  options: Options,
  limits: Partial<StoreLimits>,
): Lessor & { readonly options: Options } {
  return {
    options,
    store: {
      limits: { ...defaultStoreLimits, ...limits },
      revision: 0,
      compactedRevision: 0,
      history: [],
      historyEvents: 0,
      leases: new Map(),
    },
    deadlines: new Map(),
    ringsAtMs: undefined,
    checkpointAtMs: undefined,
    applied: 0,
    role: 'follower',
    term: 0,
    leader: '',
    office: 'none',
    ending: new Map(),
    usage: { bytes: 0, maxBytes: DEFAULT_MAX_STATE_BYTES },
    compactingUntilMs: 0,
  };
}

/**
 * Describes what the lessor does when Raft responds to a request. It is stored in actor state, so it must be plain
 * data.
 */
export type LessorContinuation =
  | KeepAlive
  | { readonly for: 'compaction' }
  | { readonly for: 'promotion'; readonly term: number }
  | { readonly for: 'expiry'; readonly leaseId: string; readonly proposalId: string; readonly term: number }
  | { readonly for: 'note'; readonly leaseIds: readonly string[]; readonly term: number };

export type KeepAlive = {
  readonly for: 'keep-alive';
  readonly replyTo: ReplyTo;
  readonly leaseId: string;
  /** The lease holder's attempt number for this keep-alive, if the holder numbers its attempts. */
  readonly attempt: number;
  readonly term: number;
  /** When the request arrived, on the local monotonic clock. */
  readonly sinceMs: number;
};

export type LessorTimer =
  | { readonly type: 'leases-due' }
  | { readonly type: 'checkpoint-due' }
  | { readonly type: 'promotion-due' }
  | { readonly type: 'expiry-again' };

export type LessorContext = Pick<
  Context<LessorTimer>,
  | 'node'
  | 'nowMs'
  | 'wallMs'
  | 'uniqueId'
  | 'setTimer'
  | 'cancelTimer'
  | 'hasTimer'
  | 'ask'
  | 'answer'
  | 'answerTag'
  | 'observe'
>;
