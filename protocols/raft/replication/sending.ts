import type { NodeId } from '../../../runtime/actor/address.js';
import { AssertionFailure } from '../../../runtime/assert.js';
import { isQuorum } from '../configuration/configuration.js';
import { lastIndex, termAt, type LogEntry } from '../log/log.js';
import { memberAddress, type RaftState, type RaftTurn } from '../state.js';
import { startSendingSnapshot, sendChunk } from '../snapshots/sending.js';
import { hasRoom, isAnswerNear, recordSent, type Progress } from './progress.js';

export function progressOf(state: RaftState, peer: NodeId): Progress {
  const progress = state.progress.get(peer);
  if (progress === undefined) throw new AssertionFailure(`the leader has no progress for ${peer}`);
  return progress;
}

/** Sends each follower its missing entries, up to the pipeline limits. */
export function replicateToAll(turn: RaftTurn): void {
  for (const peer of turn.state.peers) replicateTo(turn, peer);
}

export function replicateTo(turn: RaftTurn, peer: NodeId): void {
  const { log, parameters } = turn.state;
  const progress = progressOf(turn.state, peer);
  if (progress.mode !== 'snapshot' && progress.next < log.firstIndex) startSendingSnapshot(turn, progress);
  if (progress.mode === 'snapshot') {
    if (!progress.probeSent) sendChunk(turn, peer, progress);
    return;
  }
  while (progress.next <= lastIndex(log) && hasRoom(progress, parameters) && !awaitsMore(turn, progress)) {
    sendEntries(turn, peer, progress, true);
  }
}

/**
 * Whether to hold back a partial batch because a response is due soon. At the latest, the batch is sent with the next
 * heartbeat.
 */
function awaitsMore({ context, state }: RaftTurn, progress: Progress): boolean {
  const { log, parameters } = state;
  if (!isAnswerNear(progress, parameters.batchWithinMs, context.nowMs())) return false;
  const from = progress.next - log.firstIndex;
  const until = batchEnd(state, from);
  return until === log.entries.length && until - from < parameters.maxEntriesPerAppend;
}

/**
 * Sends one append to each follower. The append carries the follower's missing entries if the pipeline has room, and is
 * empty otherwise. Its `prevIndex` is the last entry sent, so a follower that missed an earlier append rejects this
 * one. A lost probe is resent.
 */
export function heartbeatToAll(turn: RaftTurn): void {
  for (const peer of turn.state.peers) {
    const progress = progressOf(turn.state, peer);
    progress.probeSent = false;
    if (progress.mode !== 'snapshot' && progress.next < turn.state.log.firstIndex) startSendingSnapshot(turn, progress);
    if (progress.mode === 'snapshot') sendChunk(turn, peer, progress);
    else sendEntries(turn, peer, progress, hasRoom(progress, turn.state.parameters));
  }
}

/** Sends the commit index to up-to-date followers, but only once the whole log is committed. */
export function announceCommit(turn: RaftTurn): void {
  const { parameters, commit, log, peers } = turn.state;
  if (!parameters.announceCommit || commit < lastIndex(log)) return;
  for (const peer of peers) {
    const progress = progressOf(turn.state, peer);
    if (progress.mode === 'replicate' && progress.next > commit) sendEntries(turn, peer, progress, false);
  }
}

const WHEN_DURABLE = Object.freeze({});
const IMMEDIATELY = Object.freeze({ beforeDurable: true });

function sendEntries({ context, state }: RaftTurn, peer: NodeId, progress: Progress, withEntries: boolean): void {
  const { log } = state;
  const prevIndex = progress.next - 1;
  if (!(progress.match <= prevIndex))
    throw new AssertionFailure(`${peer}: next ${progress.next} must exceed match ${progress.match}`);
  const prevTerm = termAt(log, prevIndex);
  if (prevTerm === undefined) throw new AssertionFailure(`${peer}: the preceding entry ${prevIndex} is not in the log`);
  const from = progress.next - log.firstIndex;
  let until = withEntries ? batchEnd(state, from) : from;
  if (until > from + 1 && context.faultPoint('raft.batch-of-one')) until = from + 1;
  const entries: readonly LogEntry[] = log.entries.slice(from, until);
  const { term, commit, reads } = state;
  // It is safe to send entries before they are durable locally, because the leader counts itself only up to
  // `durableIndex` (thesis, §10.2.1). The leader's term was durable before any peer voted for it, so the same member
  // cannot lead that term again after a crash. The exception is a member that is a quorum by itself, which can become
  // leader before its term is durable. After a crash such a member could lead the same term with different entries, so
  // it must wait for its disk before sending.
  const electsItself = isQuorum(state.configuration, (member) => member === state.self);
  context.send(
    memberAddress(state, peer),
    { type: 'append-entries', term, prevIndex, prevTerm, entries, commit, round: reads.round },
    electsItself ? WHEN_DURABLE : IMMEDIATELY,
  );
  recordSent(progress, entries.length, bytesBetween(log.sizes, from, until), context.nowMs());
}

/** Returns the end of a batch that starts at array position `from`, within the limits of one append. */
function batchEnd({ log, parameters }: RaftState, from: number): number {
  const most = Math.min(log.entries.length, from + parameters.maxEntriesPerAppend);
  let bytes = 0;
  let until = from;
  while (until < most) {
    bytes += log.sizes[until] ?? 0;
    if (bytes > parameters.maxBytesPerAppend && until > from) break;
    until++;
  }
  return until;
}

function bytesBetween(sizes: readonly number[], from: number, until: number): number {
  let bytes = 0;
  for (let i = from; i < until; i++) bytes += sizes[i] ?? 0;
  return bytes;
}
