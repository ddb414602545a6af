import { assert } from '../../../runtime/assert.js';
import { prefixHashAt, termAt } from '../log/log.js';
import type { RaftState, RaftTurn } from '../state.js';
import { firstToKeep, replaceLog, storedAt } from './log-replacement.js';
import { makeSnapshot } from './snapshot.js';
import { estimatedStateBytes, isFull } from './state-size.js';
import { beginTaking } from './taking.js';

/**
 * Takes a snapshot when enough has been applied since the last (§7), and drops the log before it but for the last entries, for followers
 * that are a little behind. Only what is durable is dropped; snapshot, and the end of what it stands for, are one record.
 */
export function compactWhenDue(turn: RaftTurn): void {
  const { context, state } = turn;
  const { applied } = state;
  state.fullSinceMs = isFull(state) && state.taking === undefined ? (state.fullSinceMs ?? context.nowMs()) : null;
  if (state.taking !== undefined || !isDue(turn) || state.durableIndex < applied) return;
  const { index, configuration } = configurationAt(state, applied);
  const term = termAt(state.log, applied);
  assert(term !== undefined, `the log has the entry ${applied} that was applied`);
  const prefixHash = prefixHashAt(state.log, applied);
  state.appliedBytes = 0;
  state.fullSinceMs = null;
  const head = { index: applied, term, prefixHash, configurationIndex: index, configuration };
  if (estimatedStateBytes(state) > state.parameters.snapshotStepBytes) return beginTaking(turn, head);
  const snapshot = makeSnapshot(turn.machine, state.replica, head);
  replaceLog(turn, snapshot, storedAt(state.log, snapshot, firstToKeep(turn, applied) - 1));
}

/** Where a snapshot is larger, the next is taken when the log has grown by a good part of it: otherwise most of the work would be snapshots. A start replays that log. */
const LARGE_BYTES = 4 * 1024 * 1024;
const GROWTH_PER_SIZE = 1 / 2;
/** Only the next one shows whether a state that seems nearly full has room. */
const NEARLY_FULL = 0.9;
const GROWTH_PER_SIZE_WHEN_FULL = 1 / 32;
/** The log of a full state hardly grows, and a few bytes of it may have removed most of that state. */
const WEIGH_FULL_EVERY_MS = 60_000;

/** A log of large entries is put into a snapshot before there are many of them. */
const LONG_LOG_BYTES = 32 * 1024 * 1024;

function isDue({ context, state }: RaftTurn): boolean {
  const { parameters, applied, snapshot, nextSnapshotIndex } = state;
  const since = applied - (snapshot?.head.index ?? 0);
  const size = snapshot?.head.size ?? 0;
  const isNearlyFull = estimatedStateBytes(state) >= NEARLY_FULL * parameters.maxStateBytes;
  const growth = isNearlyFull ? GROWTH_PER_SIZE_WHEN_FULL : GROWTH_PER_SIZE;
  // What is not applied yet, or kept for followers, would be there after the next snapshot as well.
  const grownBytes = state.appliedBytes;
  const isWorthwhile = size < LARGE_BYTES || grownBytes >= size * growth;
  const isLong = since >= parameters.compactAfterEntries || (since > 0 && grownBytes >= LONG_LOG_BYTES);
  if (isLong && isWorthwhile && applied >= nextSnapshotIndex) return true;
  if (since > 0 && state.fullSinceMs !== null && context.nowMs() - state.fullSinceMs >= WEIGH_FULL_EVERY_MS)
    return true;
  return since > 0 && context.faultPoint('raft.compact-early');
}

function configurationAt(state: RaftState, index: number): RaftState['configurations'][number] {
  const placed = state.configurations.findLast((candidate) => candidate.index <= index);
  assert(placed !== undefined, `some configuration is in force at ${index}`);
  return placed;
}
