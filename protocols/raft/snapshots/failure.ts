import { warn } from '../../../runtime/actor/warn.js';
import { messageOfThrown } from '../../../runtime/schema/to-plain.js';
import { isOwnMachine } from '../machine-calls.js';
import { observeRaft } from '../observations.js';
import type { RaftTurn } from '../state.js';
import type { SnapshotHead } from './types.js';

/** Gives up a snapshot. The log is kept, so nothing is lost, and the member tries again later. */
export function failSnapshot(
  { context, state }: RaftTurn,
  { index, size }: Pick<SnapshotHead, 'index' | 'size'>,
  reason: string,
): void {
  state.taking = undefined;
  state.nextSnapshotIndex = state.applied + state.parameters.compactAfterEntries;
  observeRaft(context, { type: 'raft-snapshot-failed', index, size });
  warn(context, reason, `a snapshot failed, so the log is kept and grows until one succeeds: ${reason}`);
}

/** Calls `read`, which reads the state for the snapshot at `index`. If it throws, fails the snapshot. */
export function unlessUnstorable<T>(turn: RaftTurn, index: number, read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (isOwnMachine(turn.machine)) throw error;
    failSnapshot(turn, { index, size: 0 }, messageOfThrown(error));
    return undefined;
  }
}
