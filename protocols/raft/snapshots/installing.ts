import type { NodeId } from '../../../runtime/actor/address.js';
import { assert } from '../../../runtime/assert.js';
import { concatenated } from '../../../runtime/codec/concat-bytes.js';
import { followConfiguration, replaceConfigurations } from '../configuration/active.js';
import { unknownDiskFlag } from '../identity/identity.js';
import { follow, isStaleRound, observeTerm } from '../election/roles.js';
import { recordPendingWrite } from '../log/durability.js';
import { lastIndex, resetLog, termAt } from '../log/log.js';
import { stepsOf } from '../machine-calls.js';
import { NO_ROUND, type RaftMessageOf } from '../messages.js';
import { observeRaft } from '../observations.js';
import { answerAppliedReads } from '../reads/reads.js';
import { commitUpTo } from '../replication/commit.js';
import { memberAddress, sendingMember, type RaftTurn, type Replica } from '../state.js';
import { notifyRestored } from '../status.js';
import { saveSnapshot, withoutBase } from './log-replacement.js';
import { isIntact, replicaOf } from './snapshot.js';
import { abandonBackgroundSnapshot, joinPieces, sessionOfJoined, startJoining } from './background.js';
import type { IncomingSnapshot, Installing, SnapshotHead, StoredSnapshot } from './types.js';

/**
 * Follower (§7, Figure 13): stores the next snapshot chunk and reports how many bytes have been received. That offset
 * also lets a transfer resume after message loss or under another leader. The last chunk installs the snapshot. If that
 * takes several steps, one of the empty chunks that the leader then sends as heartbeats does.
 */
export function onInstallSnapshot(turn: RaftTurn, message: RaftMessageOf<'install-snapshot'>): void {
  const { context, state } = turn;
  const leader = sendingMember(context, state);
  if (leader === '') return;
  observeTerm(turn, message.term);
  const { head, offset, data, round } = message;
  const { term } = state;
  if (message.term < term) {
    // The higher term makes a stale leader step down.
    const refusal = {
      type: 'append-rejected',
      term,
      prevIndex: head.index,
      hintIndex: 0,
      hintTerm: 0,
      round: NO_ROUND,
      ...unknownDiskFlag(turn.state),
    } as const;
    return context.send(memberAddress(state, leader), refusal);
  }
  if (isStaleRound(state, message.term, round)) return;
  follow(turn, leader, round);
  if (hasAlready(turn, head)) return accept(turn, leader, round);
  const incoming = storeChunk(turn, head, offset, data);
  if (incoming === undefined || incoming.received < head.size || isBeingPrepared(turn, head, incoming)) {
    const received = { type: 'snapshot-received', term, session: head.session, offset: incoming?.received ?? 0, round };
    return context.send(memberAddress(state, leader), {
      ...received,
      ...unknownDiskFlag(state),
    } as RaftMessageOf<'snapshot-received'>);
  }
  state.incoming = undefined;
  const stored = incoming.installing?.stored ?? storedAlone(head, concatenated(incoming.pieces));
  const replica = incoming.installing?.replica ?? (isIntact(stored) ? replicaOf(turn.machine, stored) : undefined);
  if (replica === undefined) return;
  install(turn, stored, replica as Replica);
  accept(turn, leader, round);
}

/** The on-disk form of a snapshot that replaces the whole log. */
function storedAlone(head: SnapshotHead, image: Uint8Array): StoredSnapshot {
  return { head, image, baseIndex: head.index, baseTerm: head.term, baseHash: head.prefixHash };
}

const TIMER = 'installing';
const STEP_PAUSE_MS = 1;

/**
 * Starts to prepare a large snapshot in steps, if the machine supports that, and returns true until it is ready. A follower
 * that was silent for seconds could cost the leader its quorum.
 */
function isBeingPrepared(
  { context, state, machine }: RaftTurn,
  head: SnapshotHead,
  incoming: IncomingSnapshot,
): boolean {
  if (stepsOf(machine) === undefined || head.size <= state.parameters.snapshotStepBytes) return false;
  if (incoming.installing === undefined) {
    const pieces = incoming.pieces.splice(0).map((piece) => [piece]);
    incoming.installing = { head, pieces, joining: startJoining(head.size), replica: undefined, stored: undefined };
    context.setTimer(TIMER, STEP_PAUSE_MS, { type: 'snapshot-due' });
  }
  const { stored } = incoming.installing;
  return stored === undefined || context.storage.preparedSnapshot(stored) === 'under-way';
}

/** Runs the next step of preparing a received snapshot. */
export function continueInstalling(turn: RaftTurn): void {
  const { context, state } = turn;
  const installing = state.incoming?.installing;
  if (context.sender !== context.self || installing === undefined) return;
  // A new leader may have sent the entries instead.
  const isWanted = installing.head.index > state.commit && prepareStep(turn, installing);
  const pauseMs = installing.stored === undefined ? STEP_PAUSE_MS : state.parameters.heartbeatMs;
  if (isWanted) context.setTimer(TIMER, pauseMs, { type: 'snapshot-due' });
  else state.incoming = undefined;
}

/** Returns false if the snapshot's bytes are wrong. */
function prepareStep(turn: RaftTurn, installing: Installing): boolean {
  const { context, machine } = turn;
  const { head, pieces, joining, replica, stored } = installing;
  const steps = stepsOf(machine);
  if (replica === undefined) {
    if (!joinPieces({ pieces, shared: undefined }, joining)) return true;
    if (sessionOfJoined(head, joining) !== head.session) return false;
    installing.replica = replicaOf(machine, { head, image: joining.image }, steps?.startRestoring);
    return installing.replica !== undefined;
  }
  if (stored === undefined && steps?.continueRestoring(replica.machine)) {
    // Storage prepares one snapshot at a time.
    abandonBackgroundSnapshot(turn);
    installing.stored = storedAlone(head, joining.image);
    context.storage.prepareSnapshot(installing.stored);
  }
  return true;
}

/**
 * Whether the log already covers the snapshot. If so, the log entries after the snapshot are kept (Figure 13, rule 6).
 */
function hasAlready(turn: RaftTurn, { index, term }: SnapshotHead): boolean {
  const { state } = turn;
  if (index > state.commit && termAt(state.log, index) === term) commitUpTo(turn, index);
  answerAppliedReads(turn);
  return index <= state.commit;
}

/** Acknowledges up to the commit index, since committed entries always match the leader's. */
function accept({ context, state }: RaftTurn, leader: NodeId, round: number): void {
  const { term, commit } = state;
  const accepted = { type: 'append-accepted', term, index: commit, round, ...unknownDiskFlag(state) } as const;
  context.send(memberAddress(state, leader), accepted);
}

function storeChunk(
  { state }: RaftTurn,
  head: SnapshotHead,
  offset: number,
  data: Uint8Array,
): IncomingSnapshot | undefined {
  if (head.size > state.parameters.maxSnapshotBytes) return undefined;
  if (state.incoming?.session !== head.session) {
    if (offset !== 0) return undefined;
    state.incoming = { session: head.session, pieces: [], received: 0 };
  }
  const { incoming } = state;
  if (offset === incoming.received && incoming.installing === undefined && offset + data.length <= head.size) {
    incoming.pieces.push(data);
    incoming.received += data.length;
  }
  return incoming;
}

/** Replaces the state machine, log and configuration with the snapshot. */
function install(turn: RaftTurn, stored: StoredSnapshot, replica: Replica): void {
  const { context, state } = turn;
  const snapshot = withoutBase(stored);
  assert(state.role === 'follower', `a ${state.role} must not install a snapshot`);
  const { index, term, prefixHash, configurationIndex, configuration } = snapshot.head;
  // Only the committed entries are known to match the leader's log.
  state.durableIndex = Math.min(state.durableIndex, state.commit);
  if (lastIndex(state.log) > index) context.storage.truncate(index + 1);
  resetLog(state.log, index, term, prefixHash);
  abandonBackgroundSnapshot(turn);
  Object.assign(state.replica, replica);
  state.commit = index;
  state.applied = index;
  state.snapshot = snapshot;
  saveSnapshot(turn, stored);
  state.pendingWrites.length = 0;
  recordPendingWrite(turn);
  replaceConfigurations(state, { index: configurationIndex, configuration });
  observeRaft(context, {
    type: 'raft-snapshot-installed',
    index,
    entryTerm: term,
    hash: prefixHash,
    stateHash: replica.stateHash,
    lastIndex: lastIndex(state.log),
  });
  followConfiguration(turn);
  notifyRestored(turn);
  answerAppliedReads(turn);
}
