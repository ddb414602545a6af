import { messages, t, type MessageOf } from '../../runtime/schema/schema.js';
import { configurationType } from './configuration/configuration.js';
import { sessionOperationType } from './sessions/sessions.js';
import { snapshotHeadType } from './snapshots/types.js';

const entryType = t.object({
  term: t.int,
  requestId: t.string,
  command: t.plain,
  configuration: t.optional(configurationType),
  session: t.optional(sessionOperationType),
  hashesWords: t.optional(t.bool),
});

const watermarkType = t.object({ disk: t.string, incarnation: t.string, term: t.int, index: t.int });

/**
 * A member responds with this `round` value to a message from an earlier term. Echoing the original round would be
 * unsafe. The sender may be leader again and have restarted its heartbeat numbers. It would then mistake the response
 * for an acknowledgement of a current heartbeat.
 */
export const NO_ROUND = -1;

/**
 * Messages between Raft actors: the RPCs of Figure 2 of the Raft paper, as one-way messages. The sender is identified
 * by its node, and must be a Raft actor at the same path. The sender need not be in the receiver's configuration,
 * because the entry that adds the sender may not have arrived yet.
 */
const peerMessages = {
  /**
   * RequestVote (§5.2). The candidate's log ends at (`lastIndex`, `lastTerm`). `transfer` marks a leadership transfer
   * (thesis, §3.10).
   */
  'request-vote': { term: t.int, lastIndex: t.int, lastTerm: t.int, transfer: t.bool },
  vote: { term: t.int, granted: t.bool },
  /**
   * Pre-Vote (thesis, §9.6). Asks whether the receiver would vote for the sender in `term`, which has not started yet.
   */
  'request-pre-vote': { term: t.int, lastIndex: t.int, lastTerm: t.int },
  /** If the pre-vote is granted, `term` is the requested term. Otherwise it is the responder's current term. */
  'pre-vote': { term: t.int, granted: t.bool },
  /**
   * AppendEntries (§5.3). `entries` follow (`prevIndex`, `prevTerm`) and are empty in a heartbeat. `commit` is the
   * leader's commit index. `round` numbers the leader's heartbeats and is echoed in the response. The echo lets the
   * leader confirm reads (§8) and shows that the follower is alive.
   */
  'append-entries': {
    term: t.int,
    prevIndex: t.int,
    prevTerm: t.int,
    entries: t.array(entryType),
    commit: t.int,
    round: t.int,
  },
  /**
   * The sender's log matches the leader's up to `index` and is durable. In this and the following responses, `unknown`
   * means that the peers have not yet recorded the sender's disk id, so the sender must not count towards a quorum.
   */
  'append-accepted': { term: t.int, index: t.int, round: t.int, unknown: t.optional(t.bool) },
  /**
   * The sender has no matching entry at `prevIndex`, or has a higher `term` than the leader. For fast backtracking
   * (§5.3), (`hintIndex`, `hintTerm`) is the last position at which the logs can match.
   */
  'append-rejected': {
    term: t.int,
    prevIndex: t.int,
    hintIndex: t.int,
    hintTerm: t.int,
    round: t.int,
    unknown: t.optional(t.bool),
  },
  /**
   * InstallSnapshot (§7). A chunk starting at `offset`, for a follower that needs entries the leader has compacted.
   * `round` is as in `append-entries`.
   */
  'install-snapshot': { term: t.int, head: snapshotHeadType, offset: t.int, data: t.bytes, round: t.int },
  /**
   * The sender has received the snapshot identified by `session` up to byte `offset`. The last chunk is acknowledged
   * with `append-accepted` instead.
   */
  'snapshot-received': { term: t.int, session: t.string, offset: t.int, round: t.int, unknown: t.optional(t.bool) },
  /** TimeoutNow (thesis, §3.10). The leader of `term` asks the receiver to start an election immediately. */
  'timeout-now': { term: t.int },
  /**
   * Asks the leader for its read index (§8). The member serves the read once it has applied the log up to that index.
   */
  'read-index': {},
  'read-index-confirmed': { index: t.int },
  /**
   * Announces the sender's disk id, a random id that a member generates when it starts with an empty disk. Peers use
   * the id to detect that a member has lost its data. See `identity/`.
   */
  introduce: { disk: t.string },
  /** The reply to `introduce`: the disk id that the sender has durably recorded for the receiver. */
  introduced: { disk: t.string },
  /** From a sole founder with an empty disk. A member of its group that has seen a term replies `group-exists`. */
  'orrery-probe': {},
  'group-exists': {},
  /** Asks the sender of `introduce` for its `members`. */
  'get-founders': {},
  founders: { members: t.array(t.string), disk: t.string },
  /**
   * The receiver has acknowledged entry `index` to the leader of `term`. It halts if its log lacks that entry.
   * `entryTerm` is the entry's term, unless the leader has compacted it.
   */
  'you-accepted': { term: t.int, index: t.int, entryTerm: t.optional(t.int) },
  /** The receiver has been the leader of `term`. It halts if its disk is older than that. */
  'you-led': { term: t.int },
  /** How far the sender has got, and what the receiver has reported to it. See `identity/watermarks.ts`. */
  watermarks: { own: watermarkType, yours: t.array(watermarkType), hasSeenOldMember: t.optional(t.bool) },
};

/** Requests from clients and local actors. Send them to any member with `ask`. */
const clientMessages = {
  /**
   * Proposes a command. Reply: `proposed` or `propose-failed`.
   *
   * `requestId` must never be reused. A duplicate takes effect once and gets the original result. Another command with
   * the same id fails with `invalid`. A follower forwards the proposal once to the leader it knows. If `direct` is
   * set, the follower rejects the proposal instead.
   *
   * `session` places the proposal in a client session: `id` is the session, `number` is the proposal's sequence number,
   * and the client has received all results up to `acknowledged`. `requestId` must then come from `sessionRequestId`,
   * and duplicates are detected however late they arrive (thesis, §6.3). See `client-session.ts`.
   *
   * `after` is a log index that was applied before the proposal was first sent. If the group may have forgotten a copy
   * since then, this one fails with `unavailable`. Release 0.5.0 drops a message with this field.
   */
  propose: {
    requestId: t.string,
    command: t.plain,
    after: t.optional(t.int),
    session: t.optional(t.object({ id: t.int, number: t.int, acknowledged: t.int })),
    direct: t.optional(t.bool),
  },
  /**
   * Opens a client session. The reply is as for `propose`, with the session id as the result. The session expires:
   * - after `idleEntries` entries (1 to 1,000,000, default 10,000) from other clients without one of its own;
   * - when it is the least recently used of 10,000 sessions and another is opened; or
   * - when its client leaves more than 1,000 results unacknowledged.
   */
  'register-session': { requestId: t.string, idleEntries: t.optional(t.int), direct: t.optional(t.bool) },
  /**
   * Changes the configuration. The reply is as for `propose`, with the committed configuration as the result. Fails
   * with `unavailable` while another change is in progress. The transitions are:
   * - `simple`: adds or removes at most one voter;
   * - `joint`: any change, using joint consensus until `leave`;
   * - `joint-auto`: like `joint`, but leaves automatically;
   * - `auto`: `simple` if possible, otherwise `joint-auto`.
   */
  'change-configuration': {
    requestId: t.string,
    changes: t.array(t.object({ change: t.oneOf('add-voter', 'add-learner', 'remove'), node: t.string })),
    transition: t.oneOf('auto', 'simple', 'joint', 'joint-auto', 'leave'),
    direct: t.optional(t.bool),
  },
  /** A linearizable query of the state machine. Reply: `read-done` or `read-failed`. */
  read: { query: t.plain },
  /**
   * Transfers leadership to the voter `to` (thesis, §3.10), or to the most up-to-date voter if `to` is ''. This request
   * must be sent to the leader and is not forwarded. Reply: `leadership-transferred` or `transfer-failed`.
   */
  'transfer-leadership': { to: t.string },
  /** Subscribes a local actor or client to `raft-status` and `raft-applied`. */
  subscribe: {},
};

const answers = {
  proposed: { requestId: t.string, index: t.int, result: t.plain },
  /**
   * With `unavailable` or `invalid`, this attempt did not take effect. With `unknown`, it may have or still may.
   * `reason` gives details:
   * - `session-expired`: the session has ended. With `invalid`, no attempt of this proposal took effect or will; with
   *   `unknown`, one may have.
   * - `answer-dropped`: the client has acknowledged this proposal's result, so it is no longer stored.
   * - `result-unsendable`: the command was applied, but its result is not plain data. A retry fails in the same way.
   * - `over-quota`: the uncommitted or forwarded bytes exceed `maxUncommittedBytes`.
   * - `request-ids-full`: a `stateMachine` has no room for another id that a caller has chosen.
   * - `learner-lags`: the learner to promote is behind, is unreachable, or has an unrecognised disk.
   * - `disk-unknown`: the other members do not recognise this member's disk, and may never do so. Try another member.
   */
  'propose-failed': {
    requestId: t.string,
    error: t.oneOf('unavailable', 'unknown', 'invalid'),
    reason: t.optional(
      t.oneOf(
        'session-expired',
        'answer-dropped',
        'result-unsendable',
        'over-quota',
        'request-ids-full',
        'learner-lags',
        'disk-unknown',
      ),
    ),
    detail: t.string,
  },
  /** The result reflects the log up to `index`, which includes everything acknowledged before the read was sent. */
  'read-done': { index: t.int, result: t.plain },
  /**
   * With `invalid`, the query threw or its result is not plain data. `reason` has the same meaning as in
   * `propose-failed`.
   */
  'read-failed': {
    error: t.oneOf('unavailable', 'invalid'),
    reason: t.optional(t.oneOf('disk-unknown')),
    detail: t.string,
  },
  'leadership-transferred': { to: t.string },
  /** With `unavailable` or `invalid`, nothing happened. With `unknown`, the target may still be elected. */
  'transfer-failed': { error: t.oneOf('unavailable', 'unknown', 'invalid'), detail: t.string },
};

const timers = {
  'election-due': {},
  'votes-due': {},
  'heartbeat-due': {},
  'introductions-due': {},
  'listening-due': {},
  'snapshot-due': {},
  'apply-due': {},
};

/** All messages that a Raft actor accepts. */
export const raftMessages = messages('raft', { ...peerMessages, ...clientMessages, ...answers, ...timers });
export type RaftMessage = MessageOf<typeof raftMessages>;
export type RaftMessageOf<T extends RaftMessage['type']> = Extract<RaftMessage, { type: T }>;

/** The fields of a Raft actor's replies and notifications, for use in client actors' message schemas. */
export const raftAnswerFields = Object.freeze({
  ...answers,
  /**
   * The log has been applied up to `index`. `notices` lists the new notifications from the state machine's `apply`, in
   * log order. `isFull` means that the state has reached `maxStateBytes`.
   */
  'raft-applied': { index: t.int, notices: t.array(t.plain), isFull: t.optional(t.bool) },
  /**
   * The state machine was restored to `index` from a snapshot, or the notice of that entry is not plain data.
   * `summary` is the result of `machine.summary`, or null.
   */
  'raft-restored': { index: t.int, summary: t.plain },
  /**
   * `leader` is '' if unknown. On the leader, `inContact` lists the members that have responded recently. On other
   * members the list is empty.
   */
  'raft-status': {
    role: t.oneOf('follower', 'pre-candidate', 'candidate', 'leader'),
    term: t.int,
    leader: t.string,
    inContact: t.array(t.string),
    /** True if the member runs with `sleepsWhenIdle`, is the leader, and has no peers. */
    maySleep: t.optional(t.bool),
  },
});
export const raftAnswers = messages('raft-answer', raftAnswerFields);
export type RaftAnswer = MessageOf<typeof raftAnswers>;
