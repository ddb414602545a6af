import { assert } from '../../../runtime/assert.js';
import { noteWrite } from '../log/durability.js';
import { compactTo, lastIndex, prefixHashAt, termAt, type RaftLog } from '../log/log.js';
import { observeRaft } from '../observations.js';
import type { RaftState, RaftTurn } from '../state.js';
import type { Snapshot, StoredSnapshot } from './types.js';

/** The snapshot takes the place of the log up to where `stored` says that it begins: in memory, and on disk by one record. */
export function replaceLog(turn: RaftTurn, snapshot: Snapshot, stored: StoredSnapshot): void {
  const { context, state } = turn;
  const { index } = snapshot.head;
  state.snapshot = snapshot;
  compactTo(state.log, stored.baseIndex);
  dropConfigurations(state, index);
  saveSnapshot(turn, stored);
  noteWrite(turn);
  observeRaft(context, { type: 'raft-compacted', index, firstIndex: state.log.firstIndex });
  const { maxStateBytes } = state.parameters;
  const { size } = snapshot.head;
  if (size > maxStateBytes * WARNED_FROM) observeRaft(context, { type: 'raft-state-large', size, maxStateBytes });
}

/** A snapshot as it is on disk, where the log goes on after the entry `baseIndex`. */
export function storedAt(log: RaftLog, snapshot: Snapshot, baseIndex: number): StoredSnapshot {
  return { ...snapshot, baseIndex, baseTerm: termAt(log, baseIndex) ?? 0, baseHash: prefixHashAt(log, baseIndex) };
}

export function withoutBase({ head, image, parts, partsAt = 0 }: StoredSnapshot): Snapshot {
  return parts === undefined ? { head, image } : { head, image, parts, partsAt };
}

/** The first entry of the log that stays beside a snapshot up to `index`. */
export function firstToKeep(turn: RaftTurn, index: number): number {
  const { log, parameters, peers } = turn.state;
  const bytesMax = peers.length === 0 ? BEHIND_BYTES_MAX_ALONE : BEHIND_BYTES_MAX;
  const keptAfter = Math.max(index - parameters.keepEntries, lowestIndexWithin(log, bytesMax, index));
  return Math.max(log.firstIndex, Math.min(keptAfter, sendingFrom(turn)) + 1);
}

/** Of large entries fewer than `keepEntries` are kept: 2,000 of a megabyte each would outweigh any state. */
const BEHIND_BYTES_MAX = 32 * 1024 * 1024;
/** Nobody is behind a member that is alone, and each checkpoint of its node copies what it keeps. */
const BEHIND_BYTES_MAX_ALONE = 4 * 1024 * 1024;

/** Whoever looks after the group has time to do something when its state has come to so much of what it may. */
const WARNED_FROM = 0.7;

/** More of the log is not kept for a follower that is being sent a snapshot. */
const KEPT_BYTES_MAX = 256 * 1024 * 1024;

/**
 * The lowest index up to which a follower that is heard is being sent a snapshot: it will want what follows. Where that has grown large, it is
 * better sent the next one; and one that never takes its own must not make the log grow for ever.
 */
function sendingFrom({ context, state }: RaftTurn): number {
  const { electionTimeoutMs, maxSnapshotBytes } = state.parameters;
  const sinceMs = context.nowMs() - electionTimeoutMs.max;
  let lowest = Infinity;
  for (const { sending, lastContactMs } of state.progress.values()) {
    if (sending !== undefined && lastContactMs >= sinceMs) lowest = Math.min(lowest, sending.snapshot.head.index);
  }
  if (lowest === Infinity) return lowest;
  return Math.max(
    lowest,
    lowestIndexWithin(state.log, Math.min(maxSnapshotBytes, KEPT_BYTES_MAX), lastIndex(state.log)),
  );
}

/** The lowest index after which the log up to `endIndex` has no more than `maxBytes`. */
function lowestIndexWithin({ firstIndex, sizes }: RaftLog, maxBytes: number, endIndex: number): number {
  let count = endIndex - firstIndex + 1;
  for (let bytes = 0; count > 0; count--) {
    bytes += sizes[count - 1] ?? 0;
    if (bytes > maxBytes) break;
  }
  return firstIndex + count - 1;
}

/** What came before the configuration at `index` can never be in force again: entries up to there are committed. */
function dropConfigurations({ configurations }: RaftState, index: number): void {
  const kept = configurations.findLastIndex((placed) => placed.index <= index);
  configurations.splice(0, kept);
}

/** Writes the snapshot together with where the log begins, in one record. */
export function saveSnapshot({ context, state }: RaftTurn, stored: StoredSnapshot): void {
  assert(stored.baseIndex === state.log.firstIndex - 1, 'a snapshot is stored with where the log begins');
  context.storage.snapshot(stored);
  context.storage.compact(stored.baseIndex);
}
