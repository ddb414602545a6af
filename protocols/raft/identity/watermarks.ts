import type { NodeId } from '../../../runtime/actor/address.js';
import type { Plain } from '../../../runtime/schema/data.js';
import { plainEqual } from '../../../runtime/schema/plain-value.js';
import { recordPendingWrite } from '../log/durability.js';
import { lastIndex } from '../log/log.js';
import type { RaftMessageOf } from '../messages.js';
import { isDeployed } from '../parameters.js';
import { memberAddress, sendingMember, type RaftState, type RaftTurn } from '../state.js';
import type { Watermark } from './identity-state.js';
import { newId, recordLoss } from './identity.js';

/*
 * A leader recognises a member that runs on a backup only by an append that it rejects. So the members also tell each
 * other how far they have got, store that, and repeat it back. A member's term and its committed entries never go back,
 * so a member that started with less than it reported in an earlier incarnation has lost data.
 */

const CELL = 'watermarks';
/** More than one, because a backup's own reports must not replace the watermark that exposes it. */
const INCARNATIONS_KEPT = 4;
/** A member reports once per election timeout, and a vote can delay that once. An older report may precede a rollback. */
const REPORT_VALID_IN_TIMEOUTS = 3;

export function recoverWatermarks({ identity, term, log }: RaftState, cells: ReadonlyMap<string, Plain>): void {
  const stored = (cells.get(CELL) ?? []) as unknown as readonly [NodeId, readonly Watermark[]][];
  for (const [peer, reported] of stored) identity.watermarks.ofPeers.set(peer, reported);
  identity.watermarks.atStart = { term, index: lastIndex(log) };
}

/** Reports once per election timeout. A backup that is younger than that may go unnoticed. */
export function reportWatermarksIfDue(turn: RaftTurn): void {
  if (turn.context.nowMs() >= turn.state.identity.watermarks.nextAtMs) reportWatermarks(turn);
}

/** Reports to every peer. Call it before a campaign, so that a backup halts before it votes or is elected. */
export function reportWatermarks(turn: RaftTurn): void {
  const { context, state, machine } = turn;
  const { watermarks } = state.identity;
  watermarks.nextAtMs = context.nowMs() + state.parameters.electionTimeoutMs.min;
  // A group with a cluster version reports from version 15. A stored report proves it before the log is applied again.
  const isReporting =
    isDeployed(state.parameters) ||
    watermarks.ofPeers.size > 0 ||
    machine.hasVersion15?.(state.replica.machine) === true;
  if (isReporting) for (const peer of state.peers) reportTo(turn, peer);
}

/** The peers that are down or run release 0.5.0, which reports no watermarks. */
export function unreportedPeers(turn: RaftTurn): NodeId[] {
  return turn.state.peers.filter((peer) => isUnreported(turn, peer));
}

export function isUnreported({ context, state }: RaftTurn, peer: NodeId): boolean {
  const sinceMs = context.nowMs() - REPORT_VALID_IN_TIMEOUTS * state.parameters.electionTimeoutMs.max;
  return (state.identity.watermarks.heardMs.get(peer) ?? -Infinity) < sinceMs && state.peers.includes(peer);
}

/** Call it for a leader whose committed entries this member has. A backup that was put back into a live group lacks some. */
export function noteIfOld(turn: RaftTurn, peer: NodeId): void {
  const { parameters, identity } = turn.state;
  if (isDeployed(parameters)) identity.watermarks.hasSeenOldMember ||= isUnreported(turn, peer);
}

function reportTo({ context, state }: RaftTurn, peer: NodeId): void {
  const { disk, watermarks } = state.identity;
  watermarks.incarnation ||= newId(context, 'incarnation');
  const own: Watermark = { disk, incarnation: watermarks.incarnation, term: state.term, index: state.commit };
  const report = { type: 'watermarks', own, yours: watermarks.ofPeers.get(peer) ?? [] } as const;
  context.send(
    memberAddress(state, peer),
    watermarks.hasSeenOldMember ? { ...report, hasSeenOldMember: true } : report,
  );
}

export function onWatermarks(turn: RaftTurn, { own, yours, hasSeenOldMember }: RaftMessageOf<'watermarks'>): void {
  const { context, state } = turn;
  const { atStart, incarnation, ofPeers, heardMs } = state.identity.watermarks;
  const earlier = yours.filter((mark) => mark.disk === state.identity.disk && mark.incarnation !== incarnation);
  const lost = earlier.find(({ term, index }) => term > atStart.term || index > atStart.index);
  if (lost !== undefined)
    return recordLoss(
      turn,
      `it had reached term ${lost.term} and log entry ${lost.index}, but started with term ${atStart.term} and entry ${atStart.index}`,
    );

  const peer = sendingMember(context, state);
  if (!state.peers.includes(peer)) return;
  heardMs.set(peer, context.nowMs());
  if (hasSeenOldMember === true) state.identity.watermarks.hasSeenOldMember = true;
  const known = ofPeers.get(peer) ?? [];
  const last = known.find((mark) => mark.incarnation === own.incarnation);
  const isOld = last !== undefined && (plainEqual(last, own) || last.term > own.term || last.index > own.index);
  if (isOld) return;
  // The peer has just started. It must learn immediately whether it has lost data, and that this member does not run 0.5.0.
  if (last === undefined && (known.length > 0 || isDeployed(state.parameters))) reportTo(turn, peer);
  ofPeers.set(peer, [...known.filter((mark) => mark !== last), own].slice(-INCARNATIONS_KEPT));
  const ofMembers = [...ofPeers].filter(([node]) => state.peers.includes(node));
  context.storage.put(CELL, ofMembers);
  recordPendingWrite(turn);
}
