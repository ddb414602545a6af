import type { NodeId } from '../../../runtime/actor/address.js';
import { assert } from '../../../runtime/assert.js';
import { Digest } from '../log/digest.js';
import type { RaftMessageOf } from '../messages.js';
import type { Progress } from '../replication/progress.js';
import { memberAddress, type RaftTurn } from '../state.js';
import { sliceOf, wholeOf } from './image-in-parts.js';
import { sessionOf, UNNAMED } from './snapshot.js';
import type { OutgoingSnapshot } from './types.js';

/** Switches a follower to snapshot mode because it needs compacted entries (§7). */
export function startSendingSnapshot({ state }: RaftTurn, progress: Progress): void {
  const { snapshot } = state;
  assert(snapshot !== undefined, 'a compacted log must have a snapshot');
  progress.mode = 'snapshot';
  progress.probeSent = false;
  progress.sending = { snapshot, bytes: wholeOf(snapshot), offset: 0 };
  progress.inFlight.length = 0;
  progress.bytesInFlight = 0;
}

/**
 * Sends the follower's next snapshot chunk. Called again on each heartbeat until the chunk is acknowledged. Only one
 * chunk is in flight, so that large chunks do not delay other traffic.
 */
export function sendChunk({ context, state }: RaftTurn, peer: NodeId, progress: Progress): void {
  assert(progress.sending !== undefined, `${peer} must have a snapshot in progress`);
  const { snapshotChunkBytes, snapshotStepBytes } = state.parameters;
  if (progress.sending.snapshot.head.session === UNNAMED)
    progress.sending = continueHashing(progress.sending, snapshotStepBytes);
  const { snapshot, bytes, naming } = progress.sending;
  const head = { ...snapshot.head, session: sessionSent(progress.sending) };
  const offset = naming?.at ?? progress.sending.offset;
  const data = sliceOf(bytes, offset, naming === undefined ? snapshotChunkBytes : 0);
  progress.probeSent = true;
  const { term, reads } = state;
  context.send(memberAddress(state, peer), { type: 'install-snapshot', term, head, offset, data, round: reads.round });
}

/**
 * Hashes the next `length` bytes of a snapshot that has no content id (`session`) yet. Hashing a large snapshot in one
 * go would block the leader, so one step runs each time a chunk is due. Until the hash is complete, the follower is
 * sent empty chunks, which serve as heartbeats and which it does not store.
 */
function continueHashing({ snapshot, bytes, naming }: OutgoingSnapshot, length: number): OutgoingSnapshot {
  const { head } = snapshot;
  const digest = naming === undefined ? new Digest() : Digest.resumed(naming.lanes);
  if (naming === undefined) digest.startBytes(head.size);
  const from = naming?.at ?? 0;
  digest.octets(sliceOf(bytes, from, length));
  if (from + length < head.size)
    return { snapshot, bytes, offset: 0, naming: { at: from + length, lanes: digest.lanes } };
  return { snapshot: { ...snapshot, head: { ...head, session: sessionOf(head, digest.value()) } }, bytes, offset: 0 };
}

/**
 * Returns the snapshot id (`session`) to send in a chunk. While the snapshot is being hashed, each empty chunk gets a
 * different id, so that only the response to the latest chunk triggers the next hashing step.
 */
function sessionSent({ snapshot: { head }, naming }: OutgoingSnapshot): string {
  return naming === undefined ? head.session : `${head.index}-${head.term}-unnamed-${naming.at}`;
}

/** Records that the follower has the snapshot up to `offset`. Ignores responses about other snapshots. */
export function recordChunkReceived(progress: Progress, message: RaftMessageOf<'snapshot-received'>): boolean {
  const { sending } = progress;
  if (sending === undefined || sessionSent(sending) !== message.session) return false;
  if (sending.naming === undefined) {
    if (message.offset > sending.snapshot.head.size || message.offset === sending.offset) return false;
    progress.sending = { ...sending, offset: message.offset };
  }
  progress.probeSent = false;
  return true;
}

/**
 * Handles a follower that was receiving a snapshot and now matches the log up to `index`. Resumes normal replication if
 * the log still has the following entries, and otherwise sends the newer snapshot.
 */
export function recordSnapshotAccepted(turn: RaftTurn, progress: Progress, index: number): void {
  const isBehind = index < turn.state.log.firstIndex - 1;
  if (isBehind && index >= (progress.sending?.snapshot.head.index ?? 0)) return startSendingSnapshot(turn, progress);
  if (isBehind) return;
  progress.mode = 'probe';
  progress.sending = undefined;
  progress.probeSent = false;
  progress.next = Math.max(index, progress.match) + 1;
}
