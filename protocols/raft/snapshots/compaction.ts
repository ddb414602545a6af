import { assert } from '../../../runtime/assert.js';
import { prefixHashAt, termAt } from '../log/log.js';
import { stepsOf } from '../machine-calls.js';
import type { RaftState, RaftTurn } from '../state.js';
import { makeSnapshot, unlessPostponed } from './snapshot.js';
import { firstToKeep, replaceLog, storedAt } from './log-replacement.js';
import { estimatedStateBytes, isFull } from './state-size.js';
import { startBackgroundSnapshot } from './background.js';

/**
 * Takes a snapshot once enough entries have been applied (§7) and compacts the log, keeping a tail for slightly lagging
 * followers. Only durable entries are dropped. The snapshot and the compaction are written in one record.
 */
export function compactWhenDue(turn: RaftTurn): void {
  const { context, state } = turn;
  const { applied } = state;
  state.fullSinceMs = isFull(state) && state.taking === undefined ? (state.fullSinceMs ?? context.nowMs()) : null;
  if (state.taking !== undefined || !isDue(turn) || state.durableIndex < applied) return;
  takeSnapshot(turn);
}

/** Takes a snapshot at the applied index. A large one is written in the background, unless the actor is stopping. */
export function takeSnapshot(turn: RaftTurn, { inOneTurn = false } = {}): void {
  const { state } = turn;
  const { applied } = state;
  const { index, configuration } = configurationAt(state, applied);
  const term = termAt(state.log, applied);
  assert(term !== undefined, `the applied entry ${applied} must be in the log`);
  const prefixHash = prefixHashAt(state.log, applied);
  state.appliedBytes = 0;
  state.fullSinceMs = null;
  const head = { index: applied, term, prefixHash, configurationIndex: index, configuration };
  if (!inOneTurn && isLarge(turn)) return startBackgroundSnapshot(turn, head);
  const snapshot = unlessPostponed(turn, head, () => makeSnapshot(turn.machine, state.replica, head));
  if (snapshot === undefined) return;
  // The simulator's standard faults use this point, so that a slightly lagging follower already needs the snapshot.
  const keepEntries = turn.context.faultPoint('raft.keep-no-entries') ? 0 : state.parameters.keepEntries;
  replaceLog(turn, snapshot, storedAt(state.log, snapshot, firstToKeep(turn, applied, keepEntries) - 1));
}

function isLarge({ state, machine }: RaftTurn): boolean {
  if (estimatedStateBytes(state) > state.parameters.snapshotStepBytes) return true;
  return stepsOf(machine)?.isSmall(state.replica.machine) === false;
}

/**
 * Above this snapshot size, a member takes snapshots less often. It waits until the log has grown by a fraction of the
 * last snapshot's size. Otherwise the member would spend most of its time on snapshots. The cost is a longer replay at
 * startup.
 */
const LARGE_BYTES = 4 * 1024 * 1024;
const GROWTH_PER_SIZE = 1 / 2;
/**
 * Snapshots are taken more often once the state reaches this fraction of its size limit, because only a snapshot
 * measures the real size.
 */
const NEARLY_FULL = 0.9;
const GROWTH_PER_SIZE_WHEN_FULL = 1 / 32;
/**
 * While the state is at its size limit, a snapshot is taken at this interval to measure the size again. The log barely
 * grows in that situation, yet one small entry may have deleted most of the state.
 */
const SNAPSHOT_WHEN_FULL_EVERY_MS = 60_000;

/** A log of this size triggers a snapshot even if it has few entries. */
const LONG_LOG_BYTES = 32 * 1024 * 1024;

function isDue({ context, state }: RaftTurn): boolean {
  const { parameters, applied, snapshot, nextSnapshotIndex } = state;
  const since = applied - (snapshot?.head.index ?? 0);
  const size = snapshot?.head.size ?? 0;
  const isNearlyFull = estimatedStateBytes(state) >= NEARLY_FULL * parameters.maxStateBytes;
  const growth = isNearlyFull ? GROWTH_PER_SIZE_WHEN_FULL : GROWTH_PER_SIZE;
  // Count only the bytes applied since the last snapshot, because a new snapshot would not remove unapplied entries or
  // those kept for lagging followers.
  const grownBytes = state.appliedBytes;
  const isWorthwhile = size < LARGE_BYTES || grownBytes >= size * growth;
  const isLong = since >= parameters.compactAfterEntries || (since > 0 && grownBytes >= LONG_LOG_BYTES);
  if (isLong && isWorthwhile && applied >= nextSnapshotIndex) return true;
  if (since > 0 && state.fullSinceMs !== null && context.nowMs() - state.fullSinceMs >= SNAPSHOT_WHEN_FULL_EVERY_MS)
    return true;
  return since > 0 && context.faultPoint('raft.compact-early');
}

function configurationAt(state: RaftState, index: number): RaftState['configurations'][number] {
  const placed = state.configurations.findLast((candidate) => candidate.index <= index);
  assert(placed !== undefined, `a configuration must be active at ${index}`);
  return placed;
}
