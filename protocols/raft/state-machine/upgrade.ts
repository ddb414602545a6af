import type { NodeId } from '../../../runtime/actor/address.js';
import { plainEqual } from '../../../runtime/schema/plain-value.js';
import { RecordCodec } from '../../../runtime/storage/format/record-codec.js';
import { lastIndex } from '../log/log.js';
import { onPropose } from '../proposals.js';
import { hasCommittedInTerm } from '../replication/commit.js';
import type { RaftState, RaftTurn } from '../state.js';
import type { Signature } from './definition.js';
import { graphInSlices, type Graph } from './graph.js';
import type { MachineReplica, UpgradePart } from './replica.js';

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
  /** Leader: the last log index at which the state of a peer differed from its own, or -1. */
  differedAt: number;
  /** Leader: the state that it is writing into the log in `term`. No command is accepted meanwhile. */
  writing: Writing | undefined;
}

interface Writing {
  readonly term: number;
  /** The slices that have been encoded so far. */
  readonly slices: Uint8Array[];
  /** All slices as one list, once they are complete. */
  bytes: Uint8Array | undefined;
  /** The number of parts that have been appended. */
  parts: number;
}

/** The encoder of each state that is being written. It is kept outside the actor's state, which tools must be able to copy. */
export type Encoders = WeakMap<Writing, Generator<Graph, void>>;

const PART_BYTES_MAX = 512 * 1024;

export function replicaOfMember({ replica }: RaftState): MachineReplica {
  return replica.machine as MachineReplica;
}

function isWritingState(state: RaftState, { writing }: Upgrade): boolean {
  return state.role === 'leader' && writing?.term === state.term;
}

/** Whether this member leads a group that has not agreed on the definition `own` yet. */
export function needsUpgrade(state: RaftState, own: Signature): boolean {
  return state.role === 'leader' && hasCommittedInTerm(state) && !plainEqual(replicaOfMember(state).agreed, own);
}

function needsRepair(state: RaftState, { differedAt }: Upgrade): boolean {
  return state.role === 'leader' && hasCommittedInTerm(state) && differedAt >= replicaOfMember(state).upgradedAt;
}

/** The peers that have not recently confirmed that they run this member's definition. */
export function unconfirmedPeers({ context, state }: RaftTurn, { confirmedMs }: Upgrade): readonly NodeId[] {
  const sinceMs = context.nowMs() - state.parameters.electionTimeoutMs.max;
  return state.peers.filter((peer) => (confirmedMs.get(peer) ?? -Infinity) < sinceMs);
}

/** Whether the leader may replicate its state. It then accepts no commands, so that its log drains. */
export function isUpgradeDue(turn: RaftTurn, upgrade: Upgrade, own: Signature): boolean {
  const { state } = turn;
  if (!needsUpgrade(state, own)) return needsRepair(state, upgrade);
  const isNew = replicaOfMember(state).agreed === null;
  return isNew || isWritingState(state, upgrade) || unconfirmedPeers(turn, upgrade).length === 0;
}

/** Leader: encodes the next slice of its state or appends the next part, once the whole log is applied. */
export function continueUpgrade(turn: RaftTurn, upgrade: Upgrade, own: Signature, encoders: Encoders): void {
  const { context, state } = turn;
  const endIndex = lastIndex(state.log);
  if (state.applied < endIndex) return;
  if (!isWritingState(state, upgrade)) upgrade.writing = { term: state.term, slices: [], bytes: undefined, parts: 0 };
  const writing = upgrade.writing!;
  if (writing.bytes === undefined) return encodeNextSlice(turn, upgrade, writing, encoders);
  const partBytes = Math.min(PART_BYTES_MAX, Math.ceil(state.parameters.maxCommandBytes / 2));
  const end = (writing.parts + 1) * partBytes;
  const bytes = writing.bytes.subarray(end - partBytes, end);
  const command: UpgradePart = { upgrade: own, part: writing.parts, isLast: end >= writing.bytes.length, bytes };
  onPropose(turn, { type: 'propose', requestId: `upgrade-${context.uniqueId()}`, command });
  if (lastIndex(state.log) > endIndex) writing.parts++;
}

/** Encoding a large state in one turn would stop the heartbeats, and every leader that tried would be deposed. */
function encodeNextSlice({ state }: RaftTurn, upgrade: Upgrade, writing: Writing, encoders: Encoders): void {
  const { agreed, data } = replicaOfMember(state);
  if (!encoders.has(writing)) {
    writing.slices.length = 0;
    encoders.set(writing, graphInSlices(agreed === null ? upgrade.first : data, 'state'));
  }
  const { done, value } = encoders.get(writing)!.next();
  if (done === true) writing.bytes = new RecordCodec().encodePlain(writing.slices.splice(0));
  else writing.slices.push(new RecordCodec().encodePlain(value));
}
