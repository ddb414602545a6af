import { assert, AssertionFailure } from '../../../runtime/assert.js';
import {
  configurationIndex,
  followConfiguration,
  forgetConfigurations,
  activateConfigurations,
} from '../configuration/active.js';
import { appendEntry, lastIndex, prefixHashAt, requestBytesAt, truncateFrom, type LogEntry } from './log.js';
import { observeRaft } from '../observations.js';
import type { RaftTurn } from '../state.js';
import { resumeHeartbeats } from '../status.js';

/** The storage key that holds `currentTerm` and `votedFor` (Figure 2, "persistent state on all servers"). */
export const HARD_STATE_CELL = 'hard-state';

/**
 * Writes the term and vote. The runtime holds back the current handler's outgoing messages until the write is durable
 * (output commit).
 */
export function saveHardState({ context, state }: RaftTurn): void {
  context.storage.put(HARD_STATE_CELL, { term: state.term, votedFor: state.votedFor });
}

/** Appends entries to the log, in memory and on disk, in one atomic record. */
export function appendEntries(turn: RaftTurn, entries: readonly LogEntry[]): void {
  const { context, state } = turn;
  if (entries.length === 0) return;
  const fromIndex = lastIndex(state.log) + 1;
  const hashes: number[] = [];
  for (const entry of entries) {
    const index = appendEntry(state.log, entry);
    const stored = context.storage.append({ ...entry });
    if (stored !== index) throw new AssertionFailure(`the log on disk is at ${stored}, the one in memory at ${index}`);
    hashes.push(prefixHashAt(state.log, index));
    if (state.role === 'leader') state.uncommittedBytes += requestBytesAt(state.log, index);
  }
  recordPendingWrite(turn);
  observeRaft(context, { type: 'raft-appended', fromIndex, terms: entries.map((entry) => entry.term), hashes });
  if (activateConfigurations(state, fromIndex, entries)) followConfiguration(turn);
}

/**
 * Adds the current handler's disk write to `pendingWrites`. When the write completes, `advanceDurableIndex` raises
 * `durableIndex` to the last log index recorded here. Until then, the runtime holds back outgoing messages.
 */
export function recordPendingWrite(turn: RaftTurn): void {
  const { context, state } = turn;
  // The heartbeat timer detects a stalled disk.
  if (state.parameters.checkDisk) resumeHeartbeats(turn);
  const lsn = context.storage.pendingLsn();
  state.pendingWrites.push({ lsn, index: lastIndex(state.log), sinceMs: context.nowMs() });
}

/**
 * Removes the entries from `fromIndex` on because they conflict with the leader's log (§5.3). Also removes them from
 * the list of pending disk writes. Otherwise an old write could complete and mark the replacement entries as durable.
 */
export function truncateEntries(turn: RaftTurn, fromIndex: number): void {
  const { context, state } = turn;
  assert(state.role !== 'leader', 'a leader must never truncate its own log');
  assert(
    fromIndex > state.commit,
    `entry ${fromIndex} is committed (commit index ${state.commit}) and must not be removed`,
  );
  truncateFrom(state.log, fromIndex);
  context.storage.truncate(fromIndex);
  state.durableIndex = Math.min(state.durableIndex, fromIndex - 1);
  while ((state.pendingWrites.at(-1)?.index ?? 0) >= fromIndex) {
    const pending = state.pendingWrites.pop();
    const before = state.pendingWrites.at(-1)?.index ?? state.durableIndex;
    // This write also contains entries before `fromIndex`, so keep tracking the write for those entries.
    if (pending !== undefined && before < fromIndex - 1) {
      state.pendingWrites.push({ ...pending, index: fromIndex - 1 });
      break;
    }
  }
  observeRaft(context, { type: 'raft-truncated', fromIndex });
  if (forgetConfigurations(state, fromIndex)) followConfiguration(turn);
  assert(configurationIndex(state) < fromIndex, 'the active configuration must be in the log');
}

/** Records the writes that became durable. Returns true if the durable index advanced. */
export function advanceDurableIndex({ state }: RaftTurn, lsn: number): boolean {
  const before = state.durableIndex;
  let done = 0;
  for (const { lsn: needed, index } of state.pendingWrites) {
    if (needed > lsn) break;
    state.durableIndex = index;
    done++;
  }
  if (done > 0) state.pendingWrites.splice(0, done);
  assert(state.durableIndex >= before, 'the durable index must not decrease');
  if (!(state.durableIndex <= lastIndex(state.log)))
    throw new AssertionFailure(`durable up to ${state.durableIndex}, beyond the end of the log`);
  return state.durableIndex > before;
}
