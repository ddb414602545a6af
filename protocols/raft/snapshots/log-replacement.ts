import { assert } from '../../../runtime/assert.js';
import { recordPendingWrite } from '../log/durability.js';
import { compactTo, lastIndex, prefixHashAt, termAt, type RaftLog } from '../log/log.js';
import { observeRaft } from '../observations.js';
import type { RaftState, RaftTurn } from '../state.js';
import type { Snapshot, StoredSnapshot } from './types.js';

/** Replaces the log up to `stored.baseIndex` with the snapshot, in memory and in one record on disk. */
export function replaceLog(turn: RaftTurn, snapshot: Snapshot, stored: StoredSnapshot): void {
  const { context, state } = turn;
  const { index } = snapshot.head;
  state.snapshot = snapshot;
  compactTo(state.log, stored.baseIndex);
  dropConfigurations(state, index);
  saveSnapshot(turn, stored);
  recordPendingWrite(turn);
  observeRaft(context, { type: 'raft-compacted', index, firstIndex: state.log.firstIndex });
  const { maxStateBytes } = state.parameters;
  const { size } = snapshot.head;
  if (size > maxStateBytes * WARNED_FROM) observeRaft(context, { type: 'raft-state-large', size, maxStateBytes });
}

/** Returns the on-disk form of a snapshot, for a log that continues after `baseIndex`. */
export function storedAt(log: RaftLog, snapshot: Snapshot, baseIndex: number): StoredSnapshot {
  const base = { baseIndex, baseTerm: termAt(log, baseIndex) ?? 0, baseHash: prefixHashAt(log, baseIndex) };
  // In V8, a spread followed by new fields creates new hidden classes on every call.
  return Object.assign({}, snapshot, base);
}

export function withoutBase({ head, image, parts, partsAt = 0 }: StoredSnapshot): Snapshot {
  return parts === undefined ? { head, image } : { head, image, parts, partsAt };
}

export function firstToKeep(turn: RaftTurn, index: number, keepEntries = turn.state.parameters.keepEntries): number {
  const { log, peers, obsoleteIndex = 0 } = turn.state;
  const bytesMax = peers.length === 0 ? BEHIND_BYTES_MAX_ALONE : BEHIND_BYTES_MAX;
  const keptAfter = Math.max(index - keepEntries, lowestIndexWithin(log, bytesMax, index), obsoleteIndex);
  return Math.max(log.firstIndex, Math.min(keptAfter, sendingFrom(turn)) + 1);
}

/**
 * Caps the size of the entries that are kept for lagging followers. Otherwise 2,000 entries of a megabyte each could
 * use more memory than the state itself.
 */
const BEHIND_BYTES_MAX = 32 * 1024 * 1024;
/**
 * A lower cap on retained entries for a single-member group. Such a group has no lagging followers, and each storage
 * checkpoint copies the retained entries.
 */
const BEHIND_BYTES_MAX_ALONE = 4 * 1024 * 1024;

/** The member warns once the state reaches this fraction of `maxStateBytes`, so that an operator has time to react. */
const WARNED_FROM = 0.7;

/** The maximum log size retained for a follower that is receiving a snapshot. */
const KEPT_BYTES_MAX = 256 * 1024 * 1024;

/**
 * A follower that is receiving a snapshot will need the log entries after it. Returns the index after which the log
 * must be kept for such followers. Returns Infinity if no reachable follower is receiving a snapshot. At most
 * `KEPT_BYTES_MAX` is kept, or `maxSnapshotBytes` if that is lower. A stuck follower therefore cannot make the log grow
 * forever.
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

/**
 * Finds how many entries fit into `maxBytes`, counting backwards from `endIndex`. Returns the index just before the
 * first entry that fits.
 */
function lowestIndexWithin({ firstIndex, sizes }: RaftLog, maxBytes: number, endIndex: number): number {
  let count = endIndex - firstIndex + 1;
  for (let bytes = 0; count > 0; count--) {
    bytes += sizes[count - 1] ?? 0;
    if (bytes > maxBytes) break;
  }
  return firstIndex + count - 1;
}

/**
 * Drops old configurations, keeping the one that is active at `index` and all later ones. `index` is committed, so the
 * dropped configurations cannot become active again.
 */
function dropConfigurations({ configurations }: RaftState, index: number): void {
  const kept = configurations.findLastIndex((placed) => placed.index <= index);
  configurations.splice(0, kept);
}

/** Writes the snapshot and the new start of the log in one record. */
export function saveSnapshot({ context, state }: RaftTurn, stored: StoredSnapshot): void {
  assert(stored.baseIndex === state.log.firstIndex - 1, "the snapshot's base index must precede the first log entry");
  context.storage.snapshot(stored);
  context.storage.compact(stored.baseIndex);
}
