import type { NodeId } from '../../../runtime/actor/address.js';
import { RecordCodec } from '../../../runtime/storage/format/record-codec.js';
import { lastIndex } from '../log/log.js';
import { onPropose } from '../proposals.js';
import { hasCommittedInTerm } from '../replication/commit.js';
import type { RaftState, RaftTurn } from '../state.js';
import type { Signature } from './definition.js';
import type { UpgradePart } from './applying.js';
import { encodeSlices } from './encoded-slices.js';
import { toGraph } from './graph.js';
import type { MachineReplica } from './replica.js';
import { isComplete, startSlices, type SliceWriter } from './slice-writer.js';

/*
 * A member with new code migrates its last snapshot, and replays the rest of its log with the new commands. Members take
 * snapshots at different indexes, so their results can differ. Once all members run the same definition, the leader
 * therefore writes its own state into the log, and every member adopts it. A new group gets its first state in the same
 * way, and so does a group whose members were found to differ.
 */

/** The volatile state of an upgrade. */
export interface Upgrade {
  /** The result of `init`, until the group has a state. */
  first: unknown;
  /** Leader: when each peer last confirmed that it runs the same definition. */
  readonly confirmedMs: Map<NodeId, number>;
  /** When each peer last announced that it understands version 15. */
  readonly announcedMs: Map<NodeId, number>;
  /** Leader: the last log index at which the state of a peer differed from its own, or -1. */
  differedAt: number;
  /** Leader: the state that it is writing into the log in `term`. No command is accepted meanwhile. */
  writing: Writing | undefined;
}

interface Writing {
  readonly term: number;
  /** Set until the whole state is encoded. */
  writer: SliceWriter | undefined;
  /** The parts that have been encoded so far, and how many of them have been appended. */
  readonly parts: Pick<UpgradePart, 'bytes' | 'endsSlice'>[];
  appendedCount: number;
}

const PART_BYTES_MAX = 512 * 1024;
/** How many slices the leader encodes, or how many parts it appends, in one turn. More would delay its heartbeats. */
const STEP_COUNT = 8;

export function replicaOfMember({ replica }: RaftState): MachineReplica {
  return replica.machine as MachineReplica;
}

function isWritingState(state: RaftState, { writing }: Upgrade): boolean {
  return state.role === 'leader' && writing?.term === state.term;
}

/** Whether this member leads a group that has not agreed on this member's definition yet. */
export function needsUpgrade(state: RaftState): boolean {
  return state.role === 'leader' && hasCommittedInTerm(state) && !replicaOfMember(state).runsAgreed;
}

export function needsRepair(state: RaftState, { differedAt }: Upgrade): boolean {
  return state.role === 'leader' && hasCommittedInTerm(state) && differedAt >= replicaOfMember(state).upgradedAt;
}

/** Whether the log still has entries from before the last upgrade, and no snapshot has been started to drop them. */
export function hasEntriesBeforeUpgrade(state: RaftState): boolean {
  return replicaOfMember(state).upgradedAt > Math.max(state.obsoleteIndex ?? 0, state.log.firstIndex - 1);
}

/** The peers that have no recent time in `confirmedMs`. */
export function unconfirmedPeers(
  { context, state }: RaftTurn,
  confirmedMs: ReadonlyMap<NodeId, number>,
): readonly NodeId[] {
  const sinceMs = context.nowMs() - state.parameters.electionTimeoutMs.max;
  return state.peers.filter((peer) => (confirmedMs.get(peer) ?? -Infinity) < sinceMs);
}

/** Whether the leader may replicate its state. It then accepts no commands, so that its log drains. */
export function isUpgradeDue(turn: RaftTurn, upgrade: Upgrade): boolean {
  const { state } = turn;
  if (!needsUpgrade(state)) return needsRepair(state, upgrade);
  const { agreed, hasVersion15 } = replicaOfMember(state);
  if (agreed === null || isWritingState(state, upgrade)) return true;
  return hasVersion15 && unconfirmedPeers(turn, upgrade.confirmedMs).length === 0;
}

/** Leader: encodes the next slices of its state or appends the next parts, once the whole log is applied. */
export function continueUpgrade(turn: RaftTurn, upgrade: Upgrade, own: Signature): void {
  const { context, state } = turn;
  if (state.applied < lastIndex(state.log)) return;
  if (upgrade.writing?.term !== state.term) upgrade.writing = startWriting(state, upgrade);
  const { writing } = upgrade;
  const { writer, parts } = writing;
  if (writer !== undefined) {
    for (const slice of encodeSlices(writer, STEP_COUNT)) {
      const pieces = split(state, slice);
      for (const [place, bytes] of pieces.entries()) parts.push({ bytes, endsSlice: place === pieces.length - 1 });
    }
    if (isComplete(writer)) writing.writer = undefined;
    return;
  }
  for (const encoded of parts.slice(writing.appendedCount, writing.appendedCount + STEP_COUNT)) {
    const [part, endIndex] = [writing.appendedCount, lastIndex(state.log)];
    const command: UpgradePart = { upgrade: own, part, isLast: part === parts.length - 1, ...encoded };
    onPropose(turn, { type: 'propose', requestId: `upgrade-${context.uniqueId()}`, command });
    if (lastIndex(state.log) === endIndex) return;
    writing.appendedCount++;
  }
}

function startWriting(state: RaftState, { first }: Upgrade): Writing {
  const { agreed, data, hasVersion15 } = replicaOfMember(state);
  const writing = { term: state.term, writer: undefined, parts: [], appendedCount: 0 };
  if (hasVersion15) return { ...writing, writer: startSlices(agreed === null ? first : data, 'state') };
  // A founder may run release 0.5.0.
  const codec = new RecordCodec();
  const encoded = codec.encodePlain([codec.encodePlain(toGraph(first, 'state'))]);
  return { ...writing, parts: split(state, encoded).map((bytes) => ({ bytes })) };
}

function split({ parameters }: RaftState, bytes: Uint8Array): Uint8Array[] {
  const partBytes = Math.min(PART_BYTES_MAX, Math.ceil(parameters.maxCommandBytes / 2));
  const length = Math.ceil(bytes.length / partBytes);
  return Array.from({ length }, (_, place) => bytes.subarray(place * partBytes, (place + 1) * partBytes));
}
