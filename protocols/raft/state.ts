import {
  actorPathOf,
  addressOf,
  nodeOf,
  type Address,
  type AnyAddress,
  type NodeId,
} from '../../runtime/actor/address.js';
import type { Context, ReplyTo } from '../../runtime/actor/context.js';
import type { Plain } from '../../runtime/schema/data.js';
import { configurationOf, membersOf, type Configuration } from './configuration/configuration.js';
import { newIdentity, type Identity } from './identity/identity-state.js';
import { emptyLog, type RaftLog } from './log/log.js';
import type { AnyStateMachine } from './machine.js';
import type { RaftAnswer, RaftMessage } from './messages.js';
import type { Narration } from './narration/steps.js';
import type { RaftParameters } from './parameters.js';
import type { Progress } from './replication/progress.js';
import { noSessions, type Applied, type SessionTable } from './sessions/sessions.js';
import type { IncomingSnapshot, Snapshot, BackgroundSnapshot } from './snapshots/types.js';

/** A member's role. A pre-candidate is running Pre-Vote and has not increased its term yet. */
export type Role = 'follower' | 'pre-candidate' | 'candidate' | 'leader';

/** A pending read. `query` is undefined if another member requested only the read index. */
export interface WaitingRead {
  readonly replyTo: ReplyTo;
  readonly query?: Plain;
}

export interface Reads {
  /** Leader: reads waiting for the next heartbeat round. */
  queued: WaitingRead[];
  /**
   * Leader: reads that are in progress. They wait until a quorum acknowledges heartbeat round `confirmingRound`. Their
   * read index is `confirmingIndex`.
   */
  confirming: WaitingRead[];
  confirmingIndex: number;
  confirmingRound: number;
  /** The number of heartbeat rounds started in this term. */
  round: number;
  /** Leader with lease reads: the send times of recent rounds, oldest first. */
  readonly roundsSent: { readonly round: number; readonly sentMs: number }[];
  /** The local time at which the leader lease ends. No other member can become leader before then. */
  leaseUntilMs: number;
  /** True once the leader has sent TimeoutNow in this term, which invalidates the leader lease. */
  isLeaseBarred: boolean;
  /** Confirmed reads waiting for the log to be applied up to `index`. */
  readonly awaitingApply: { readonly index: number; readonly read: WaitingRead }[];
}

/**
 * A leadership transfer to the member `to`, which times out at `dueMs`. `replyTo` is the caller, or undefined if the
 * leader started the transfer itself because of `priorities`.
 */
export interface Transfer {
  readonly to: NodeId;
  readonly replyTo: ReplyTo | undefined;
  readonly dueMs: number;
}

/**
 * The replicated state: the state machine and the deduplication tables. It is the same on all replicas at the same
 * applied index.
 */
export interface Replica {
  machine: unknown;
  /** The result of each request applied outside a session, oldest first. See `applyEntry`. */
  readonly requests: Map<string, Applied>;
  /**
   * The keys of `requests` in insertion order, as a ring buffer, to find the oldest request quickly. Created when
   * `requests` first becomes full, and not included in snapshots.
   */
  requestRing?: { readonly ids: string[]; oldest: number } | undefined;
  sessions: SessionTable;
  /**
   * A running hash of every applied request, its result, the size of the deduplication table, and every session
   * outcome.
   */
  stateHash: number;
}

/**
 * The state of a Raft actor (Figure 2). `term`, `votedFor` and the log are durable; volatile state is rebuilt after a
 * crash.
 */
export interface RaftState {
  readonly parameters: RaftParameters;
  /** This member's node and actor path, set when the actor starts. */
  self: NodeId;
  actorPath: string;
  /** Cached mappings between peer nodes and the addresses of their Raft actors. */
  readonly addresses: Map<NodeId, Address<RaftMessage>>;
  readonly senders: Map<AnyAddress, NodeId>;
  /** The active configuration. */
  configuration: Configuration;
  /**
   * The configurations in the log, by increasing index. The first applies at the start of the log, and the last is the
   * active one. A configuration takes effect when its entry is appended, and is reverted if the entry is truncated
   * (thesis, §4.1).
   */
  readonly configurations: { readonly index: number; readonly configuration: Configuration }[];
  /** The other members of `configuration`. */
  peers: readonly NodeId[];
  wasRecovered: boolean;
  /** Whether `parameters.members` is in storage. */
  areFoundersStored?: boolean;
  readonly identity: Identity;

  term: number;
  /** '' if this member has not voted in `term`. */
  votedFor: NodeId;
  readonly log: RaftLog;

  role: Role;
  /** The leader of `term`, '' while unknown. */
  leader: NodeId;
  /** The commit index. Invariant: `applied = commit <= lastIndex` after each message has been handled. */
  commit: number;
  applied: number;
  /** The estimated size of the entries applied since the last snapshot started. */
  appliedBytes: number;
  /**
   * When the state reached `maxStateBytes`, on the monotonic clock, or null if it is below that limit. Each snapshot
   * resets this time.
   */
  fullSinceMs: number | null;
  readonly replica: Replica;
  /** The latest snapshot taken or installed, as stored on disk. */
  snapshot: Snapshot | undefined;
  /** The snapshot that is being built in the background, if any. Only large snapshots are built this way. */
  taking: BackgroundSnapshot | undefined;
  /** After a failed snapshot, the applied index at which to try again. */
  nextSnapshotIndex: number;
  /** A snapshot keeps no entries up to this index for lagging followers. */
  obsoleteIndex?: number;
  /** The snapshot being received from the leader. */
  incoming: IncomingSnapshot | undefined;

  /** When the election timeout expires. */
  electionDueMs: number;
  /** Until this time, a slow command may still block the other members, so their silence causes no election. */
  graceUntilMs?: number;
  /** The commands that have been slow at least once. */
  slowCommands?: Set<string>;
  /** How much longer than usual this member waits for others and its disk, because a large state makes members pause. */
  slackMs?: number;
  /** Leader: the index of the last long command that it interrupted, in order to send the commit index first. */
  announcedIndex?: number;
  /** The last term in which this member, as the leader, appended the machine's `openingCommand`. */
  openedTerm?: number;
  /** The monotonic time of the last message from a leader. Initially -Infinity. */
  leaderHeardMs: number;
  /** The highest heartbeat round received from the leader of `term`, or -1. */
  heardRound: number;
  /** True if no other member has a higher priority than this one. */
  hasTopPriority: boolean;
  /** Leader: do not transfer leadership to a higher-priority member before this time. */
  nextYieldMs: number;
  /**
   * The leadership transfer in progress. The field stays set after this member steps down, until the next leader is
   * known.
   */
  transfer: Transfer | undefined;
  /** Candidate: whether this election is part of a leadership transfer. */
  isTransferElection: boolean;
  /** Candidate or pre-candidate: the votes received, including its own, and whether each was granted. */
  readonly votes: Map<NodeId, boolean>;

  /** Leader: the replication progress of each follower. */
  readonly progress: Map<NodeId, Progress>;
  /** The last durable index of the local log. The leader counts itself in a quorum only up to this index. */
  durableIndex: number;
  /**
   * The writes that are not yet durable, in order. Each has its LSN, the last log index after the write, and the time
   * at which it was issued.
   */
  readonly pendingWrites: { readonly lsn: number; readonly index: number; readonly sinceMs: number }[];

  /** Leader: the callers waiting for each uncommitted request. Cleared on stepping down. */
  readonly proposals: Map<string, ReplyTo[]>;
  /** Leader: the unapplied commands that this member packed, as they were proposed, by log index. */
  readonly originals: Map<number, Plain>;
  /** Leader: for each client session with unapplied proposals, the log index of its latest proposal. */
  readonly sessionEntries: Map<number, number>;
  /** Leader: the estimated size of the uncommitted requests. */
  uncommittedBytes: number;
  /** The number of forwarded requests in flight, and the size of the proposals among them. */
  forwardedCount: number;
  forwardedBytes: number;
  readonly reads: Reads;

  /** The state of the step-by-step trace, if tracing (narration) is enabled. */
  narration: Narration | undefined;

  /** Local actors that are notified of applied entries and role changes. */
  readonly subscribers: Set<Address<RaftAnswer>>;
  /** The members in contact with the leader, as last reported to subscribers. */
  inContact: readonly NodeId[];
}

export function initialState(parameters: RaftParameters, machine: AnyStateMachine): RaftState {
  const configuration = configurationOf(parameters.members);
  return {
    parameters,
    self: '',
    actorPath: '',
    addresses: new Map(),
    senders: new Map(),
    configuration,
    configurations: [{ index: 0, configuration }],
    peers: [],
    wasRecovered: false,
    identity: newIdentity(),
    term: 0,
    votedFor: '',
    log: emptyLog(),
    role: 'follower',
    leader: '',
    commit: 0,
    applied: 0,
    appliedBytes: 0,
    fullSinceMs: null,
    replica: { machine: machine.init(), requests: new Map(), sessions: noSessions(), stateHash: 0 },
    snapshot: undefined,
    taking: undefined,
    nextSnapshotIndex: 0,
    incoming: undefined,
    electionDueMs: 0,
    leaderHeardMs: -Infinity,
    heardRound: -1,
    hasTopPriority: true,
    nextYieldMs: -Infinity,
    transfer: undefined,
    isTransferElection: false,
    votes: new Map(),
    progress: new Map(),
    durableIndex: 0,
    pendingWrites: [],
    proposals: new Map(),
    originals: new Map(),
    sessionEntries: new Map(),
    uncommittedBytes: 0,
    forwardedCount: 0,
    forwardedBytes: 0,
    reads: noReads(),
    narration: undefined,
    subscribers: new Set(),
    inContact: [],
  };
}

function noReads(): Reads {
  return {
    queued: [],
    confirming: [],
    confirmingIndex: 0,
    confirmingRound: 0,
    round: 0,
    roundsSent: [],
    leaseUntilMs: -Infinity,
    isLeaseBarred: false,
    awaitingApply: [],
  };
}

/** The arguments of every handler: the actor context, the state and the state machine. */
export interface RaftTurn {
  readonly context: Context<RaftMessage>;
  readonly state: RaftState;
  readonly machine: AnyStateMachine;
}

/** Records this member's node and actor path. Called each time the actor starts. */
export function identify(context: Context<RaftMessage>, state: RaftState): void {
  state.self = context.node;
  state.actorPath = actorPathOf(context.self);
  state.peers = membersOf(state.configuration).filter((member) => member !== context.node);
}

export function memberAddress(state: RaftState, member: NodeId): Address<RaftMessage> {
  let address = state.addresses.get(member);
  if (address === undefined) {
    address = addressOf<RaftMessage>(member, state.actorPath);
    state.addresses.set(member, address);
  }
  return address;
}

/** The maximum size of the cache of sender addresses. No real Raft group is this large. */
const SENDERS_MAX = 1000;

/**
 * Returns the node of the Raft actor that sent the current message, or '' for any other sender. The node need not be in
 * the local configuration, because the entry that adds the node may not have arrived yet.
 */
export function sendingMember({ sender }: Context<RaftMessage>, state: RaftState): NodeId {
  const known = state.senders.get(sender);
  if (known !== undefined) return known;
  const node = nodeOf(sender);
  if (sender !== addressOf(node, state.actorPath) || node === state.self) return '';
  if (state.senders.size < SENDERS_MAX) state.senders.set(sender, node);
  return node;
}

/**
 * Like `sendingMember`, but accepts only current members. Use it for responses: a late response from a removed member
 * must not depose the leader with its higher term.
 */
export function answeringPeer(context: Context<RaftMessage>, state: RaftState): NodeId {
  const peer = sendingMember(context, state);
  return state.peers.includes(peer) ? peer : '';
}
