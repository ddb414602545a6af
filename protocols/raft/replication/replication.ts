import type { NodeId } from '../../../runtime/actor/address.js';
import { assert } from '../../../runtime/assert.js';
import { commitUpTo } from './commit.js';
import { appendEntries, truncateEntries } from '../log/durability.js';
import { lastIndex, lastIndexOfTermAtMost, termAt } from '../log/log.js';
import { NO_ROUND, type RaftMessageOf } from '../messages.js';
import { isQuorum } from '../configuration/configuration.js';
import { recordRoundSent } from '../reads/lease.js';
import { answerAppliedReads, confirmRound } from '../reads/reads.js';
import { remindOfLostData, unknownDiskFlag } from '../identity/identity.js';
import { noteIfOld, reportWatermarksIfDue } from '../identity/watermarks.js';
import { HEARTBEAT_TIMER, isInGracePeriod, leaderTimeoutMs } from '../election/election-timer.js';
import { continueTransfer, yieldToPriority } from '../election/transfer.js';
import { becomeFollower, follow, isStaleRound, observeTerm, openIfDue } from '../election/roles.js';
import { afterProgress } from './after-progress.js';
import { recordAccepted, recordRejected, type Progress } from './progress.js';
import { heartbeatToAll, progressOf, replicateTo } from './sending.js';
import { recordChunkReceived, recordSnapshotAccepted } from '../snapshots/sending.js';
import { answeringPeer, memberAddress, sendingMember, type RaftState, type RaftTurn } from '../state.js';
import { maySleep, refreshContacts } from '../status.js';

/** Leader: sends a round of heartbeats, which also retransmits lost appends. */
export function onHeartbeatDue(turn: RaftTurn): void {
  const { context, state } = turn;
  if (context.sender !== context.self || state.role !== 'leader') return;
  refreshContacts(turn);
  if (mustStepDown(turn) || context.faultPoint('raft.step-down-early')) return becomeFollower(turn);
  state.reads.round++;
  recordRoundSent(turn);
  heartbeatToAll(turn);
  reportWatermarksIfDue(turn);
  openIfDue(turn);
  // Check pending reads again. After a member has been removed, the responses received so far may form a quorum.
  confirmRound(turn);
  continueTransfer(turn);
  yieldToPriority(turn);
  if (maySleep(state) && state.pendingWrites.length === 0 && state.transfer === undefined) return;
  context.setTimer(HEARTBEAT_TIMER, state.parameters.heartbeatMs, { type: 'heartbeat-due' });
}

/**
 * Whether the leader should step down so that clients try another member (thesis, §6.2). A leader cannot commit without
 * a quorum, and cannot reply while its disk is stalled.
 */
function mustStepDown(turn: RaftTurn): boolean {
  if (isInGracePeriod(turn)) return false;
  const { context, state } = turn;
  const { checkQuorum, checkDisk } = state.parameters;
  const { configuration, inContact, progress } = state;
  const isResponsive = (node: NodeId): boolean => inContact.includes(node) && progress.get(node)?.isKnown !== false;
  // A slow clock or a pause can delay this check for any time, so nothing may depend on it.
  if (checkQuorum && !isQuorum(configuration, isResponsive) && !context.faultPoint('raft.step-down-late')) return true;
  const oldest = state.pendingWrites[0];
  return checkDisk && oldest !== undefined && context.nowMs() - oldest.sinceMs > leaderTimeoutMs(state);
}

/**
 * Follower (§5.3): checks the preceding entry, truncates conflicting entries, appends the new ones and advances the
 * commit index. The response is sent once the entries are durable.
 */
export function onAppendEntries(turn: RaftTurn, message: RaftMessageOf<'append-entries'>): void {
  const { context, state } = turn;
  const leader = sendingMember(context, state);
  if (leader === '') return;
  observeTerm(turn, message.term);
  // The higher term in the rejection makes a stale leader step down.
  if (message.term < state.term) return reject(turn, leader, message, lastIndex(state.log));
  if (isStaleRound(state, message.term, message.round)) return;
  follow(turn, leader, message.round);
  reportWatermarksIfDue(turn);
  const { prevIndex, prevTerm, entries, round } = withoutCompacted(state, message);
  if (termAt(state.log, prevIndex) !== prevTerm) {
    const hint = lastIndexOfTermAtMost(state.log, prevIndex, prevTerm);
    return reject(turn, leader, message, Math.min(hint, prevIndex - 1));
  }
  appendMissingEntries(turn, prevIndex, entries);
  // The log is known to match only up to here. Later entries may be from another leader.
  const verifiedIndex = prevIndex + entries.length;
  if (verifiedIndex >= message.commit) noteIfOld(turn, leader);
  commitUpTo(turn, Math.min(message.commit, verifiedIndex));
  answerAppliedReads(turn);
  context.send(memberAddress(state, leader), {
    type: 'append-accepted',
    term: state.term,
    index: verifiedIndex,
    round,
    ...unknownDiskFlag(state),
  });
}

/** Skips entries that the local snapshot covers. They are committed, so they match the leader's. */
function withoutCompacted(
  { log }: RaftState,
  message: RaftMessageOf<'append-entries'>,
): Pick<RaftMessageOf<'append-entries'>, 'prevIndex' | 'prevTerm' | 'entries' | 'round'> {
  const compacted = log.firstIndex - 1 - message.prevIndex;
  if (compacted <= 0) return message;
  const { entries, round } = message;
  return { prevIndex: log.firstIndex - 1, prevTerm: log.baseTerm, entries: entries.slice(compacted), round };
}

/** Appends the missing entries. An existing entry conflicts only if its term differs. */
function appendMissingEntries(
  turn: RaftTurn,
  prevIndex: number,
  entries: RaftMessageOf<'append-entries'>['entries'],
): void {
  const { log } = turn.state;
  let known = 0;
  while (known < entries.length && termAt(log, prevIndex + 1 + known) === entries[known]?.term) known++;
  const conflictIndex = prevIndex + 1 + known;
  if (known < entries.length && conflictIndex <= lastIndex(log)) truncateEntries(turn, conflictIndex);
  appendEntries(turn, entries.slice(known));
}

function reject(turn: RaftTurn, leader: NodeId, message: RaftMessageOf<'append-entries'>, hintIndex: number): void {
  const { context, state } = turn;
  context.send(memberAddress(state, leader), {
    type: 'append-rejected',
    term: state.term,
    prevIndex: message.prevIndex,
    hintIndex,
    hintTerm: termAt(state.log, hintIndex) ?? 0,
    round: message.term < state.term ? NO_ROUND : message.round,
    ...unknownDiskFlag(state),
  });
}

/**
 * Leader: records a follower's response and returns the follower's progress. Returns undefined if the response is from
 * another term or this member is not the leader.
 */
function progressOfAnswer(
  turn: RaftTurn,
  { term, round, unknown }: { readonly term: number; readonly round: number; readonly unknown?: boolean },
): { peer: NodeId; progress: Progress } | undefined {
  const { context, state } = turn;
  const peer = answeringPeer(context, state);
  if (peer === '') return undefined;
  observeTerm(turn, term);
  if (state.role !== 'leader' || term !== state.term || round === NO_ROUND) return undefined;
  const progress = progressOf(state, peer);
  // A duplicate response may arrive long after the follower has died, so only a response to a new heartbeat round shows
  // that the follower is alive.
  const isNew = round > progress.heardRound;
  if (isNew) {
    progress.heardRound = round;
    progress.lastContactMs = context.nowMs();
  }
  if (unknown !== true) {
    progress.isKnown = true;
    progress.round = Math.max(progress.round, round);
  } else if (isNew) progress.isKnown = false;
  return { peer, progress };
}

/** Leader: the follower matches up to `index`. Responses may be late, duplicated or reordered. */
export function onAppendAccepted(turn: RaftTurn, message: RaftMessageOf<'append-accepted'>): void {
  const found = progressOfAnswer(turn, message);
  if (found === undefined) return;
  const { peer, progress } = found;
  assert(
    message.index <= lastIndex(turn.state.log),
    `${peer} accepted ${message.index}, which was never sent in this term`,
  );
  if (message.index > progress.match) progress.matchRound = turn.state.reads.round;
  if (progress.mode === 'snapshot') recordSnapshotAccepted(turn, progress, message.index);
  recordAccepted(progress, message.index, turn.context.nowMs());
  if (message.unknown !== true) progress.counted = Math.max(progress.counted, message.index);
  afterProgress(turn);
  // The commit may have made this leader step down, or removed the follower.
  if (turn.state.progress.get(peer) !== progress) return;
  confirmRound(turn);
  replicateTo(turn, peer);
  if (turn.state.transfer?.to === peer) continueTransfer(turn);
}

/**
 * Leader: the follower's log does not match at `prevIndex`. The follower's hint says how far to back up (§5.3). The
 * leader searches backwards from `hintIndex` for an entry whose term is at most `hintTerm`.
 */
export function onAppendRejected(turn: RaftTurn, message: RaftMessageOf<'append-rejected'>): void {
  const found = progressOfAnswer(turn, message);
  if (found === undefined) return;
  const { peer, progress } = found;
  const { log } = turn.state;
  const { prevIndex, hintIndex, hintTerm } = message;
  remindOfLostData(turn, peer, progress, message);
  const most = Math.min(hintIndex, prevIndex - 1);
  // If the hint precedes the start of the log, the follower needs the snapshot.
  const agreeIndex = most < log.firstIndex - 1 ? most : lastIndexOfTermAtMost(log, most, hintTerm);
  if (recordRejected(progress, prevIndex, agreeIndex)) replicateTo(turn, peer);
  confirmRound(turn);
}

/** Leader: sends the next chunk once the follower has acknowledged one. */
export function onSnapshotReceived(turn: RaftTurn, message: RaftMessageOf<'snapshot-received'>): void {
  const found = progressOfAnswer(turn, message);
  if (found === undefined) return;
  if (recordChunkReceived(found.progress, message)) replicateTo(turn, found.peer);
  confirmRound(turn);
}
