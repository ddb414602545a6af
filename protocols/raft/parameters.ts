import type { DeployedHost } from '../../runtime/actor/actor.js';
import { isNodeId, type NodeId } from '../../runtime/actor/address.js';
import { validateOptionNames } from '../../runtime/parsing/did-you-mean.js';
import type { PlainObject } from '../../runtime/schema/data.js';

/** The parameters of a Raft member. All times are in milliseconds on the node's monotonic clock. */
export interface RaftParameters extends PlainObject {
  /**
   * The initial voters: 1 to 15 node ids, each running a Raft actor at the same path. This list never changes and must
   * be the same on all nodes, including those added later, because later configurations are in the log. A node that is
   * not listed waits to be added. A member stores the list, and ignores a later change with a warning.
   */
  readonly members: readonly NodeId[];
  /** The range of the randomised election timeout. */
  readonly electionTimeoutMs: { readonly min: number; readonly max: number };
  readonly heartbeatMs: number;
  /**
   * Enables Pre-Vote (thesis, §9.6): a member increases its term only if a quorum would vote for it. Members can differ
   * in this setting.
   */
  readonly preVote: boolean;
  /**
   * If true, a member rejects vote requests after it hears from a leader, for the minimum election timeout (thesis,
   * §4.2.3). Required for lease reads.
   */
  readonly leaderStickiness: boolean;
  /** A leader steps down if it has not heard from a quorum for the maximum election timeout (thesis, §6.2). */
  readonly checkQuorum: boolean;
  /**
   * If true, a leader steps down when its disk stalls. The disk counts as stalled if no pending write completes within
   * the maximum election timeout.
   */
  readonly checkDisk: boolean;
  /**
   * If true, a leader that has committed its whole log notifies followers immediately instead of with the next
   * heartbeat. Enable this if followers act on applied entries. It costs an extra round of messages when proposals
   * arrive one at a time.
   */
  readonly announceCommit: boolean;
  /**
   * Leadership preference: an integer per member, default 0. Members with higher values are preferred. The setting
   * should be the same on all members, but safety does not depend on that.
   */
  readonly priorities: { readonly [member: NodeId]: number };
  /**
   * Enables lease reads (thesis, §6.4.1): the leader serves reads locally while its lease is valid. This assumes that
   * no clock drifts from real time by more than `maxDriftPpm` parts per million. With null (the default), a quorum
   * confirms every read and safety does not depend on clocks. This and `electionTimeoutMs.min` must be the same on all
   * members.
   */
  readonly leaseReads: { readonly maxDriftPpm: number } | null;
  /** How long a forwarded proposal or read waits for the leader's response. */
  readonly forwardTimeoutMs: number;
  /** The maximum number of entries per append. */
  readonly maxEntriesPerAppend: number;
  /** The maximum estimated size of the entries in an append. A single larger entry is still sent. */
  readonly maxBytesPerAppend: number;
  /** The maximum number of appends in flight to one follower. */
  readonly maxAppendsInFlight: number;
  /**
   * Enables batching (thesis, §10.2.2) for followers whose round-trip time is below this many milliseconds. While an
   * append to such a follower is in flight, new entries wait for its acknowledgement unless they fill a whole append.
   * This saves messages and disk syncs on the follower. If the acknowledgement is lost, the entries are sent with a
   * later proposal or heartbeat. Slower followers get every entry immediately. Default 0: no batching.
   */
  readonly batchWithinMs: number;
  /** The maximum estimated size of the entries in flight to one follower. */
  readonly maxBytesInFlight: number;
  /** The number of applied entries that triggers a snapshot (§7). */
  readonly compactAfterEntries: number;
  /**
   * After a snapshot, the log keeps this many older entries for followers that lag slightly. At most 32 MiB are kept. 0
   * keeps none.
   */
  readonly keepEntries: number;
  /**
   * A member encodes this many bytes of a snapshot at a time, and handles other messages in between. A larger snapshot
   * is built and written in the background. The state machine should implement `inParts` to support that.
   */
  readonly snapshotStepBytes: number;
  /** The size of a snapshot chunk in one message. */
  readonly snapshotChunkBytes: number;
  /**
   * The maximum size of a snapshot accepted from another member. This also limits how much of the log is kept for
   * followers that are receiving a snapshot.
   */
  readonly maxSnapshotBytes: number;
  /**
   * A soft limit on the encoded size of the replicated state. Above the limit, subscribers get `isFull` and should stop
   * accepting new work, but no proposal is rejected. In memory, the state uses several times its encoded size.
   */
  readonly maxStateBytes: number;
  /**
   * The maximum number of pending proposals. The same limit applies separately to pending reads. Further requests fail
   * with `unavailable`.
   */
  readonly maxWaiting: number;
  /**
   * Limits the estimated total size of pending requests. A leader counts its uncommitted requests, and a follower
   * counts those that it has forwarded. Requests above the limit are rejected. If no other request is pending, a
   * request of any size is accepted.
   */
  readonly maxUncommittedBytes: number;
  /** The maximum estimated size of one command. */
  readonly maxCommandBytes: number;
}

export const RAFT_DEFAULTS: Omit<RaftParameters, 'members'> = Object.freeze({
  electionTimeoutMs: Object.freeze({ min: 1000, max: 2000 }),
  heartbeatMs: 100,
  preVote: true,
  leaderStickiness: true,
  checkQuorum: true,
  checkDisk: true,
  announceCommit: false,
  leaseReads: null,
  priorities: Object.freeze({}),
  forwardTimeoutMs: 3000,
  maxEntriesPerAppend: 64,
  maxBytesPerAppend: 256 * 1024,
  maxAppendsInFlight: 8,
  batchWithinMs: 0,
  maxBytesInFlight: 1024 * 1024,
  compactAfterEntries: 10_000,
  keepEntries: 2000,
  snapshotStepBytes: 256 * 1024,
  snapshotChunkBytes: 64 * 1024,
  maxSnapshotBytes: 2047 * 1024 * 1024,
  maxStateBytes: 1024 * 1024 * 1024,
  maxWaiting: 10_000,
  maxUncommittedBytes: 64 * 1024 * 1024,
  maxCommandBytes: 1024 * 1024,
});

/**
 * The optional parameter `sleepsWhenIdle`. If true, a leader without peers stops its heartbeat timer while no write is
 * pending. Default false.
 */
export function sleepsWhenIdle(parameters: RaftParameters): boolean {
  return parameters['sleepsWhenIdle'] === true;
}

/**
 * The optional parameter `witnesses`: the nodes that an initial member knows of, other than the initial members. On
 * empty disks, those members found a group only after each witness has confirmed that it has no data of an earlier group. Default: none.
 */
export function witnessesOf(parameters: RaftParameters): readonly NodeId[] {
  return (parameters['witnesses'] ?? []) as readonly NodeId[];
}

/** `startNode` sets the parameter `isDeployed`. The member then guards against a data directory that was replaced. */
export function isDeployed(parameters: RaftParameters): boolean {
  return parameters['isDeployed'] === true;
}

/** The optional parameter `allMembersUpgraded`: the operator states that no member will run release 0.5.0 again. */
export function areAllMembersUpgraded(parameters: RaftParameters): boolean {
  return parameters['allMembersUpgraded'] === true;
}

/** See `identity/first-start.ts`. */
type FirstStart = { readonly peers: readonly NodeId[]; readonly listenMs: number };

export function firstStartOf(parameters: RaftParameters): FirstStart | undefined {
  return parameters['firstStart'] as FirstStart | undefined;
}

/** The time for a connection and its first message. */
const CONNECT_MS = 500;
/** Leaves a client's first call enough of its timeout. */
const REDIAL_MAX_MS = 5000;

/** Returns the parameter `firstStart` for a sole founder without witnesses that another node could reach. */
export function firstStartFor(parameters: RaftParameters, host: DeployedHost): { firstStart?: FirstStart } {
  const { members, electionTimeoutMs } = parameters;
  const { node, peers, hasFixedPort, redialMs } = host;
  const isAlone = members.length === 1 && members[0] === node && witnessesOf(parameters).length === 0;
  if (!isAlone || (peers.length === 0 && !hasFixedPort)) return {};
  // A follower is silent until its election timeout.
  const listenMs = Math.max(Math.min(redialMs, REDIAL_MAX_MS), electionTimeoutMs.max) + CONNECT_MS;
  return { firstStart: { peers, listenMs } };
}

const NAMES = Object.freeze([
  'members',
  ...Object.keys(RAFT_DEFAULTS),
  'sleepsWhenIdle',
  'witnesses',
  'allMembersUpgraded',
  'isDeployed',
  'firstStart',
]);

export const MEMBERS_MAX = 15;

/** Fills in the defaults. Throws a RangeError that names an invalid parameter and its allowed values. */
export function raftParameters(
  given: Partial<RaftParameters> & { readonly members: readonly NodeId[] },
): RaftParameters {
  const parameters: RaftParameters = { ...RAFT_DEFAULTS, ...given } as RaftParameters;
  const problem = validateOptionNames(given, NAMES) ?? findValidationError(parameters);
  if (problem !== undefined) throw new RangeError(`raft parameters: ${problem}`);
  return parameters;
}

function findValidationError(parameters: RaftParameters): string | undefined {
  const { members, electionTimeoutMs, heartbeatMs } = parameters;
  if (members.length < 1 || members.length > MEMBERS_MAX) {
    return `members: ${members.length} given; name 1 to ${MEMBERS_MAX} nodes, usually 3 or 5`;
  }
  if (new Set(members).size !== members.length) return 'members: a node is named twice; name each once';
  const badId = members.find((member) => !isNodeId(member));
  if (badId !== undefined)
    return `members: ${JSON.stringify(badId)} is not a valid node id; use letters, digits, . _ -`;
  if (!(heartbeatMs >= 1)) return `heartbeatMs: ${heartbeatMs}; it must be at least 1`;
  if (typeof electionTimeoutMs !== 'object') return `electionTimeoutMs: ${electionTimeoutMs}; it must be { min, max }`;
  const { min, max } = electionTimeoutMs;
  if (!(min >= 2 * heartbeatMs)) return `electionTimeoutMs.min: ${min}; it must be at least twice heartbeatMs`;
  if (!(max > min)) return `electionTimeoutMs.max: ${max}; it must exceed min, or split votes can repeat forever`;
  const { keepEntries, batchWithinMs, leaseReads, leaderStickiness } = parameters;
  if (leaseReads !== null) {
    const { maxDriftPpm } = leaseReads;
    const isDrift = Number.isSafeInteger(maxDriftPpm) && maxDriftPpm >= 0 && maxDriftPpm <= DRIFT_MAX_PPM;
    if (!isDrift) return `leaseReads.maxDriftPpm: ${maxDriftPpm}; it must be an integer from 0 to ${DRIFT_MAX_PPM}`;
    if (!leaderStickiness) return 'leaseReads: requires leaderStickiness; set it to true';
  }
  if (!Number.isSafeInteger(keepEntries) || keepEntries < 0) return `keepEntries: ${keepEntries}; it must be 0 or more`;
  if (!(batchWithinMs >= 0)) return `batchWithinMs: ${batchWithinMs}; it must be 0 or more`;
  for (const [member, priority] of Object.entries(parameters.priorities)) {
    if (!Number.isSafeInteger(priority)) return `priorities: ${member} has ${priority}; use an integer`;
  }
  for (const limit of LIMITS) {
    const value = parameters[limit];
    if (!Number.isSafeInteger(value) || value < 1) return `${limit}: ${value}; it must be a positive integer`;
  }
  return undefined;
}

const DRIFT_MAX_PPM = 100_000;

const LIMITS = Object.freeze([
  'forwardTimeoutMs',
  'maxEntriesPerAppend',
  'maxBytesPerAppend',
  'maxAppendsInFlight',
  'maxBytesInFlight',
  'compactAfterEntries',
  'snapshotStepBytes',
  'snapshotChunkBytes',
  'maxSnapshotBytes',
  'maxStateBytes',
  'maxWaiting',
  'maxUncommittedBytes',
  'maxCommandBytes',
] as const);
