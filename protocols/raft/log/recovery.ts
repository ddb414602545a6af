import type { Durable } from '../../../runtime/actor/actor.js';
import { assert } from '../../../runtime/assert.js';
import { activateConfigurations, replaceConfigurations } from '../configuration/active.js';
import { wholeOf } from '../snapshots/image-in-parts.js';
import { withoutBase } from '../snapshots/log-replacement.js';
import { HARD_STATE_CELL } from './durability.js';
import { recoverIdentity, recoverLoss } from '../identity/identity.js';
import { recoverWatermarks } from '../identity/watermarks.js';
import { isIntact, replicaOf } from '../snapshots/snapshot.js';
import type { StoredSnapshot } from '../snapshots/types.js';
import { appendEntry, lastIndex, lastTerm, resetLog, type LogEntry } from './log.js';
import type { AnyStateMachine } from '../machine.js';
import { observeRaft } from '../observations.js';
import type { RaftParameters } from '../parameters.js';
import { initialState, type RaftState, type RaftTurn } from '../state.js';
import type { NodeId } from '../../../runtime/actor/address.js';
import { membersOf } from '../configuration/configuration.js';

const OBSERVED_ENTRIES_MAX = 128;

/**
 * Recovers the persistent state after a crash (§5.1): term, vote, snapshot and log. The state machine is rebuilt by
 * applying the log again as the commit index becomes known.
 */
export function recoverState(durable: Durable, parameters: RaftParameters, machine: AnyStateMachine): RaftState {
  const hardState = durable.cells.get(HARD_STATE_CELL) as
    | { readonly term: number; readonly votedFor: string }
    | undefined;
  const hasRaftState = hardState !== undefined || durable.snapshot !== undefined;
  // A member that has never been in a term has promised nothing, so a mistake in `members` can still be corrected.
  const members = hasRaftState ? storedFounders(durable) : undefined;
  const state = initialState(members === undefined ? parameters : { ...parameters, members }, machine);
  state.wasRecovered = true;
  state.areFoundersStored = String(storedFounders(durable)) === String(state.parameters.members);
  state.term = hardState?.term ?? 0;
  state.votedFor = hardState?.votedFor ?? '';
  if (durable.snapshot === undefined) {
    assert(
      durable.log.firstIndex === 1,
      `the log starts at ${durable.log.firstIndex}, but there is no snapshot of the earlier entries`,
    );
  } else recoverSnapshot(state, machine, durable.snapshot as unknown as StoredSnapshot, durable.log.firstIndex);
  for (const entry of durable.log.entries) {
    appendEntry(state.log, entry as unknown as LogEntry);
  }
  recoverConfigurations(state);
  const last = lastTerm(state.log);
  assert(
    last <= state.term,
    `the log has an entry of term ${last}, which is higher than the current term ${state.term}`,
  );
  state.durableIndex = lastIndex(state.log);
  recoverIdentity(state.identity, durable.cells, hasRaftState);
  recoverLoss(state, durable.cells);
  recoverWatermarks(state, durable.cells);
  return state;
}

/** Restores the state machine from the snapshot. The log may start slightly before the snapshot's index (§7). */
function recoverSnapshot(state: RaftState, machine: AnyStateMachine, stored: StoredSnapshot, firstIndex: number): void {
  const { head, baseIndex, baseTerm, baseHash } = stored;
  assert(
    firstIndex === baseIndex + 1,
    `the log starts at ${firstIndex}, but the snapshot expects it to start at ${baseIndex + 1}`,
  );
  resetLog(state.log, baseIndex, baseTerm, baseHash);
  const snapshot = withoutBase(stored);
  const replica = replicaOf(machine, snapshot);
  // A snapshot that is stored in several pieces has no hash of its own. The checksum of the storage file detects
  // corruption instead.
  const isWhole = snapshot.parts === undefined ? isIntact(snapshot) : wholeOf(snapshot).size === head.size;
  assert(replica !== undefined && isWhole, 'the snapshot on disk is corrupt');
  Object.assign(state.replica, replica);
  state.snapshot = snapshot;
  state.commit = head.index;
  state.applied = head.index;
}

/** Restores the snapshot's configuration and those in the log after it. */
function recoverConfigurations(state: RaftState): void {
  const { snapshot, log } = state;
  const from = Math.max(log.firstIndex, (snapshot?.head.index ?? 0) + 1);
  if (snapshot !== undefined) {
    const { configurationIndex, configuration } = snapshot.head;
    replaceConfigurations(state, { index: configurationIndex, configuration });
  }
  activateConfigurations(state, from, log.entries.slice(from - log.firstIndex));
}

export function observeRecovery({ context, state }: RaftTurn): void {
  if (!state.wasRecovered) return;
  const { log, term, votedFor } = state;
  const tail = log.entries.slice(-OBSERVED_ENTRIES_MAX);
  observeRaft(context, {
    type: 'raft-recovered',
    term,
    votedFor,
    lastIndex: lastIndex(log),
    terms: tail.map((entry) => entry.term),
    hashes: log.prefixHashes.slice(-OBSERVED_ENTRIES_MAX),
  });
}

/*
 * The initial configuration is not in the log. If a member took it from its parameters at every start, an edited list
 * would give that member another quorum, and the group could elect two leaders.
 */

/** The storage key for the `members` that this member first started with. */
const FOUNDERS_CELL = 'founders';

export function storedFounders({ cells }: Durable): readonly NodeId[] | undefined {
  return cells.get(FOUNDERS_CELL) as readonly NodeId[] | undefined;
}

/** Stores the initial members, or throws if the `given` ones are neither the stored nor the current members. */
export function recordFounders({ context, state }: RaftTurn, given: RaftParameters): void {
  const { members } = state.parameters;
  if (!state.areFoundersStored) context.storage.put(FOUNDERS_CELL, members);
  state.areFoundersStored = true;
  const current = membersOf(state.configuration);
  if (areSame(given.members, members) || areSame(given.members, current)) return;
  throw new RangeError(
    `members: this group was founded by [${members.join(', ')}], but ${state.self} was started with [${given.members.join(', ')}]; ` +
      `set members to [${members.join(', ')}], and change the membership with addMember(), removeMember() or change-configuration`,
  );
}

function areSame(left: readonly NodeId[], right: readonly NodeId[]): boolean {
  return left.length === right.length && left.every((node) => right.includes(node));
}
