import type { Durable } from '../../../runtime/actor/actor.js';
import type { NodeId } from '../../../runtime/actor/address.js';
import { plainEqual } from '../../../runtime/schema/plain-value.js';
import { t } from '../../../runtime/schema/schema.js';
import { recordLoss } from '../identity/identity.js';
import { recordPendingWrite } from '../log/durability.js';
import { lastIndex } from '../log/log.js';
import { sendingMember, type RaftState, type RaftTurn } from '../state.js';
import { replicaOfMember } from './upgrade.js';

/*
 * A leader recognises a member that runs on a backup only by an append that it rejects. So the members also tell each
 * other how far they have got, store that, and repeat it back. A member's term and its committed entries never go back,
 * so a member that started with less than it reported in an earlier incarnation has lost data.
 */

/** A member's term and commit index. The message that reports them leaves only once both are on its disk. */
type Watermark = {
  readonly disk: string;
  /** A random id of the incarnation. Its number would repeat on a backup. */
  readonly incarnation: string;
  readonly term: number;
  readonly index: number;
};

export const watermarkType = t.object({ disk: t.string, incarnation: t.string, term: t.int, index: t.int });

export interface Watermarks {
  /** What this member's disk held when it started. */
  readonly atStart: Pick<Watermark, 'term' | 'index'>;
  incarnation: string;
  /** For each peer, the highest watermarks of its last incarnations. */
  readonly ofPeers: Map<NodeId, readonly Watermark[]>;
  isStored: boolean;
  nextAtMs: number;
}

const CELL = 'watermarks';
/** More than one, because a backup's own reports must not replace the watermark that exposes it. */
const INCARNATIONS_KEPT = 4;
const DRAWN_MAX = 0x7fff_ffff;

export function recoverWatermarks(state: RaftState, durable: Durable | undefined): Watermarks {
  const stored = (durable?.cells.get(CELL) ?? []) as unknown as readonly [NodeId, readonly Watermark[]][];
  const atStart = { term: state.term, index: lastIndex(state.log) };
  return { atStart, incarnation: '', ofPeers: new Map(stored), isStored: true, nextAtMs: 0 };
}

/** Reports twice per election timeout, so that a backup usually halts before it can vote. */
export function reportWatermarks(turn: RaftTurn, watermarks: Watermarks): void {
  const { context, state } = turn;
  if (!replicaOfMember(state).hasVersion15 || context.nowMs() < watermarks.nextAtMs) return;
  watermarks.nextAtMs = context.nowMs() + state.parameters.electionTimeoutMs.min / 2;
  // Random numbers can repeat in simulation.
  watermarks.incarnation ||= `${Math.floor(context.wallMs())}-${context.random('incarnation').between(0, DRAWN_MAX)}`;
  const { incarnation, ofPeers } = watermarks;
  const own: Watermark = { disk: state.identity.disk, incarnation, term: state.term, index: state.commit };
  for (const peer of state.peers)
    context.send(`${peer}/${state.actorPath}`, { type: 'watermarks', own, yours: ofPeers.get(peer) ?? [] });
  if (watermarks.isStored) return;
  watermarks.isStored = true;
  context.storage.put(
    CELL,
    state.peers.map((peer) => [peer, ofPeers.get(peer) ?? []]),
  );
  recordPendingWrite(turn);
}

export function onWatermarks(
  turn: RaftTurn,
  watermarks: Watermarks,
  own: Watermark,
  yours: readonly Watermark[],
): void {
  const { context, state } = turn;
  const peer = sendingMember(context, state);
  const { atStart, ofPeers } = watermarks;
  for (const { disk, incarnation, term, index } of yours) {
    const isEarlier = disk === state.identity.disk && incarnation !== watermarks.incarnation;
    if (isEarlier && (term > atStart.term || index > atStart.index))
      return recordLoss(
        turn,
        `it had reached term ${term} and log entry ${index}, but started with term ${atStart.term} and entry ${atStart.index}`,
      );
  }
  const known = ofPeers.get(peer) ?? [];
  const last = known.find(({ incarnation }) => incarnation === own.incarnation);
  const isOld = last !== undefined && (plainEqual(last, own) || last.term > own.term || last.index > own.index);
  if (isOld || !state.peers.includes(peer)) return;
  ofPeers.set(peer, [...known.filter((other) => other !== last), own].slice(-INCARNATIONS_KEPT));
  watermarks.isStored = false;
}
